/// Base64 with padding (RFC 4648).
public enum Base64 {
    /// The text of `bytes`.
    public static func encode(_ bytes: [UInt8]) -> String {
        String(unsafeUninitializedCapacity: (bytes.count + 2) / 3 * 4) { text in
            var count = 0
            for start in stride(from: 0, to: bytes.count, by: 3) {
                let present = min(3, bytes.count - start)
                var group: UInt32 = 0
                for offset in 0..<3 { group = group << 8 | (offset < present ? UInt32(bytes[start + offset]) : 0) }
                for place in 0..<4 {
                    let value = UInt8(truncatingIfNeeded: group >> UInt32(18 - 6 * place) & 0x3F)
                    text[count + place] = place <= present ? digit(value) : UInt8(ascii: "=")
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
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count / 4 * 3)
        var padding = 0
        var group: UInt32 = 0
        for index in 0..<text.count {
            let byte = text[index]
            if byte == UInt8(ascii: "="), index >= text.count - 2 {
                padding += 1
                group <<= 6
            } else {
                guard padding == 0, let value = value(byte) else { return nil }
                group = group << 6 | value
            }
            guard index % 4 == 3 else { continue }
            bytes.append(UInt8(truncatingIfNeeded: group >> 16))
            if padding < 2 { bytes.append(UInt8(truncatingIfNeeded: group >> 8)) }
            if padding < 1 { bytes.append(UInt8(truncatingIfNeeded: group)) }
            guard allowsStrayBits || group & (1 << UInt32(8 * padding) - 1) == 0 else { return nil }
            group = 0
        }
        return bytes
    }

    private static func digit(_ value: UInt8) -> UInt8 {
        switch value {
        case 0..<26: value + 0x41
        case 26..<52: value - 26 + 0x61
        case 52..<62: value - 52 + 0x30
        case 62: UInt8(ascii: "+")
        default: UInt8(ascii: "/")
        }
    }

    private static func value(_ digit: UInt8) -> UInt32? {
        switch digit {
        case 0x41...0x5A: UInt32(digit - 0x41)
        case 0x61...0x7A: UInt32(digit - 0x61 + 26)
        case 0x30...0x39: UInt32(digit - 0x30 + 52)
        case UInt8(ascii: "+"): 62
        case UInt8(ascii: "/"): 63
        default: nil
        }
    }
}
