/// Creates identifiers in the form of a UUID of version 4.
public enum EventID {
    /// A new identifier: `8-4-4-4-12` lower-case hexadecimal digits with version and variant bits (RFC 9562).
    public static func make(using generator: inout some RandomNumberGenerator) -> String {
        let (high, low) = bits(using: &generator)
        return text(high: high, low: low)
    }

    /// The two halves of a new identifier, big-endian.
    public static func bits(using generator: inout some RandomNumberGenerator) -> (high: UInt64, low: UInt64) {
        let high = generator.next() & 0xFFFF_FFFF_FFFF_0FFF | 0x4000
        let low = generator.next() & 0x3FFF_FFFF_FFFF_FFFF | 0x8000_0000_0000_0000
        return (high, low)
    }

    /// The text form of an identifier.
    public static func text(high: UInt64, low: UInt64) -> String {
        String(unsafeUninitializedCapacity: 36) { buffer in
            let text = UnsafeMutableRawBufferPointer(buffer)
            let (middle, rear) = (digits(high), digits(low >> 32))
            text.storeBytes(of: digits(high >> 32).bigEndian, toByteOffset: 0, as: UInt64.self)
            text[8] = UInt8(ascii: "-")
            text.storeBytes(of: UInt32(middle >> 32).bigEndian, toByteOffset: 9, as: UInt32.self)
            text[13] = UInt8(ascii: "-")
            text.storeBytes(of: UInt32(truncatingIfNeeded: middle).bigEndian, toByteOffset: 14, as: UInt32.self)
            text[18] = UInt8(ascii: "-")
            text.storeBytes(of: UInt32(rear >> 32).bigEndian, toByteOffset: 19, as: UInt32.self)
            text[23] = UInt8(ascii: "-")
            text.storeBytes(of: UInt32(truncatingIfNeeded: rear).bigEndian, toByteOffset: 24, as: UInt32.self)
            text.storeBytes(of: digits(low).bigEndian, toByteOffset: 28, as: UInt64.self)
            return 36
        }
    }

    /// The eight hexadecimal digits of the low half of a number, with the first digit in the highest byte.
    private static func digits(_ number: UInt64) -> UInt64 {
        // Each nibble moves into its own byte. From ten on it becomes a letter, whose code is 39 higher.
        var nibbles = number & 0xFFFF_FFFF
        nibbles = (nibbles << 16 | nibbles) & 0x0000_FFFF_0000_FFFF
        nibbles = (nibbles << 8 | nibbles) & 0x00FF_00FF_00FF_00FF
        nibbles = (nibbles << 4 | nibbles) & 0x0F0F_0F0F_0F0F_0F0F
        let isLetter = (nibbles &+ 0x0606_0606_0606_0606) >> 4 & 0x0101_0101_0101_0101
        return nibbles &+ 0x3030_3030_3030_3030 &+ isLetter &* 0x27
    }
}
