/// Base64 with padding (RFC 4648).
public enum Base64 {
    private static let digits: [UInt8] = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    /// The value of each byte; 255 if it is no digit. Tables avoid branches that random bytes make unpredictable.
    private static let values: [UInt8] = (0...255).map { UInt8(digits.firstIndex(of: $0) ?? 255) }

    /// The text of `bytes`.
    public static func encode(_ bytes: [UInt8]) -> String { bytes.withUnsafeBytes { encode($0) } }

    /// The same for bytes that are in no array.
    package static func encode(_ bytes: UnsafeRawBufferPointer) -> String {
        String(unsafeUninitializedCapacity: (bytes.count + 2) / 3 * 4) { text in
            digits.withUnsafeBufferPointer { digits in
                var (read, written): (Int, Int) = (0, 0)
                @inline(__always) func write(_ first: UInt8, _ second: UInt8, _ third: UInt8) {
                    let group = Int(first) << 16 | Int(second) << 8 | Int(third)
                    text[written] = digits[group >> 18]
                    text[written &+ 1] = digits[group >> 12 & 0x3F]
                    text[written &+ 2] = digits[group >> 6 & 0x3F]
                    text[written &+ 3] = digits[group & 0x3F]
                    (read, written) = (read &+ 3, written &+ 4)
                }
                for _ in 0..<(bytes.count / 3) { write(bytes[read], bytes[read &+ 1], bytes[read &+ 2]) }
                let rest = bytes.count - read
                guard rest > 0 else { return written }
                write(bytes[read], rest == 2 ? bytes[read + 1] : 0, 0)
                if rest == 1 { text[written - 2] = UInt8(ascii: "=") }
                text[written - 1] = UInt8(ascii: "=")
                return written
            }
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
        var bytes = [UInt8](zeros: count * 3 / 4)
        let isValid = bytes.withUnsafeMutableBufferPointer { bytes in
            text.withUnsafeBufferPointer {
                decode(UnsafeBufferPointer(rebasing: $0[..<count]), into: bytes, allowsStrayBits: allowsStrayBits)
            }
        }
        return isValid ? bytes : nil
    }

    /// Parses digits without their padding. The last group has two to four of them.
    private static func decode(
        _ text: UnsafeBufferPointer<UInt8>,
        into bytes: UnsafeMutableBufferPointer<UInt8>,
        allowsStrayBits: Bool
    ) -> Bool {
        values.withUnsafeBufferPointer { values in
            var (read, written, seen): (Int, Int, UInt32) = (0, 0, 0)
            @inline(__always) func value(_ offset: Int) -> UInt32 {
                let value = UInt32(values[Int(text[read &+ offset])])
                seen |= value
                return value
            }
            for _ in 0..<(text.count / 4) {
                let group = value(0) << 18 | value(1) << 12 | value(2) << 6 | value(3)
                bytes[written] = UInt8(truncatingIfNeeded: group >> 16)
                bytes[written &+ 1] = UInt8(truncatingIfNeeded: group >> 8)
                bytes[written &+ 2] = UInt8(truncatingIfNeeded: group)
                (read, written) = (read &+ 4, written &+ 3)
            }
            let rest = text.count - read
            guard rest > 0 else { return seen < 64 }
            let group = value(0) << 18 | value(1) << 12 | (rest == 3 ? value(2) << 6 : 0)
            bytes[written] = UInt8(truncatingIfNeeded: group >> 16)
            if rest == 3 { bytes[written + 1] = UInt8(truncatingIfNeeded: group >> 8) }
            return seen < 64 && (allowsStrayBits || group & (rest == 3 ? 0xFF : 0xFFFF) == 0)
        }
    }
}
