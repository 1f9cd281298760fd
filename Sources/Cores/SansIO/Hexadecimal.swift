/// Hexadecimal digits. Output is in lower case; input may be in both cases.
public enum Hexadecimal {
    /// The digit of a value below 16.
    @inlinable
    public static func digit(_ value: UInt8) -> UInt8 {
        value &+ (value < 10 ? 0x30 : 0x57)
    }

    /// The value of a digit, or nil.
    @inlinable
    public static func value(_ digit: UInt8) -> UInt8? {
        switch digit {
        case 0x30...0x39: digit - 0x30
        case 0x41...0x46: digit - 0x37
        case 0x61...0x66: digit - 0x57
        default: nil
        }
    }

    /// Two digits for each byte.
    @inlinable
    public static func text(_ bytes: some Collection<UInt8>) -> String {
        String(unsafeUninitializedCapacity: 2 * bytes.count) { digits in
            var count = 0
            for byte in bytes {
                digits[count] = digit(byte >> 4)
                digits[count &+ 1] = digit(byte & 15)
                count &+= 2
            }
            return count
        }
    }

    /// All digits of a number, leading zeros included.
    public static func text(_ number: some FixedWidthInteger) -> String {
        withUnsafeBytes(of: number.bigEndian) { text($0) }
    }

    /// Parses two digits for each byte; nil for any other text.
    public static func bytes(_ text: some StringProtocol) -> [UInt8]? {
        var bytes: [UInt8] = []
        var high: UInt8?
        for digit in text.utf8 {
            guard let value = value(digit) else { return nil }
            if let first = high {
                bytes.append(first << 4 | value)
                high = nil
            } else {
                high = value
            }
        }
        return high == nil ? bytes : nil
    }
}
