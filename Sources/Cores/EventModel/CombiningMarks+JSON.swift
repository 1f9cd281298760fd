import SansIO

extension CombiningMarks {
    /// Also counts marks that are written as JSON escapes. The text need not be JSON.
    package static func exceedLimit(inJSON text: Span<UInt8>) -> Bool {
        guard text.count > safeBytes else { return false }
        if exceedLimit(in: text) { return true }
        guard text.end(at: UInt8(ascii: "\\"), in: text.indices) < text.count else { return false }
        let decoded: [UInt8] = text.withUnsafeBufferPointer { source in
            [UInt8](unsafeUninitializedCapacity: source.count) { buffer, count in
                count = JSONStrings.decode(source, into: buffer)
            }
        }
        return exceedLimit(in: decoded.span)
    }
}
