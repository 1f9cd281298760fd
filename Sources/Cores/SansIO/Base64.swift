/// Base64 with padding (RFC 4648).
public enum Base64 {
    private static let digits: [UInt8] = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    /// The value of each byte; 255 if it is no digit. Tables avoid branches that random bytes make unpredictable.
    private static let values: [UInt8] = (0...255).map { UInt8(digits.firstIndex(of: $0) ?? 255) }

    /// The text of `bytes`.
    public static func encode(_ bytes: [UInt8]) -> String {
        String(unsafeUninitializedCapacity: (bytes.count + 2) / 3 * 4) { text in
            let digits = digits
            var count = 0
            for start in stride(from: 0, to: bytes.count, by: 3) {
                let present = min(3, bytes.count - start)
                var group: UInt32 = 0
                for offset in 0..<3 { group = group << 8 | (offset < present ? UInt32(bytes[start + offset]) : 0) }
                for place in 0..<4 {
                    let value = UInt8(truncatingIfNeeded: group >> UInt32(18 - 6 * place) & 0x3F)
                    text[count + place] = place <= present ? digits[Int(value)] : UInt8(ascii: "=")
                }
                count += 4
            }
            return count
        }
    }

    /// Parses a text.
    ///
    /// - Parameters:
    ///   - text: the digits with their padding.
    ///   - allowsStrayBits: whether the unused bits of the last digit may be set. Encoders never set them.
    /// - Returns: the bytes; nil if the text is not base64.
    public static func decode(_ text: Span<UInt8>, allowsStrayBits: Bool = false) -> [UInt8]? {
        guard text.count % 4 == 0 else { return nil }
        var count = text.count
        while count > max(0, text.count - 2), text[count - 1] == UInt8(ascii: "=") { count -= 1 }
        var bytes = [UInt8](repeating: 0, count: count * 3 / 4)
        var output = bytes.mutableSpan
        var (bits, bitCount, written): (UInt32, Int, Int) = (0, 0, 0)
        let values = values
        for index in 0..<count {
            let value = values[Int(text[index])]
            guard value < 64 else { return nil }
            bits = bits << 6 | UInt32(value)
            bitCount += 6
            guard bitCount >= 8 else { continue }
            bitCount -= 8
            output[written] = UInt8(truncatingIfNeeded: bits &>> bitCount)
            written += 1
        }
        return allowsStrayBits || bits & (1 << bitCount - 1) == 0 ? bytes : nil
    }

}
