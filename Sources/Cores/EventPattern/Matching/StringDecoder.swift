import EventModel

/// Decodes the escapes of strings.
enum StringDecoder {
    /// Replaces the content of `output` by the decoded text of `[start, end)`.
    static func decode(_ start: BytePointer, _ end: BytePointer, into output: inout ScratchBuffer<UInt8>) {
        output.count = 0
        output.reserve(end - start)
        output.count = JSONStrings.decode(
            UnsafeBufferPointer(start: start, count: end - start),
            into: UnsafeMutableBufferPointer(start: output.base, count: end - start)
        )
    }
}
