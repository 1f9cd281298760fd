/// Rules for names and values of header fields, for both protocol versions. They are public so that other modules can inline them.
public enum HeaderRules {
    /// True for a non-empty token (RFC 9110 §5.6.2).
    package static func isUsableName(_ name: String) -> Bool {
        let bytes = name.utf8.span
        for index in bytes.indices where !isTokenByte(bytes[index]) { return false }
        return !bytes.isEmpty
    }

    /// True for a byte of a token.
    @inlinable
    public static func isTokenByte(_ byte: UInt8) -> Bool {
        // One bit for each ASCII byte: digits and !#$%&'*+-. below 64, letters and ^_`|~ above.
        let word: UInt64 = byte < 64 ? 0x03FF_6CFA_0000_0000 : byte < 128 ? 0x57FF_FFFF_C7FF_FFFE : 0
        return word >> UInt64(byte & 63) & 1 == 1
    }

    /// True for fields that only the transport may set: connection management and framing.
    package static func isConnectionSpecific(_ name: String) -> Bool {
        switch name.utf8.count {
        case 7: return equals(name, "upgrade")
        case 10: return equals(name, "connection") || equals(name, "keep-alive")
        case 14: return equals(name, "content-length")
        case 16: return equals(name, "proxy-connection")
        case 17: return equals(name, "transfer-encoding")
        default: return false
        }
    }

    /// True when `name` equals `lowercase`, ignoring the case of ASCII letters.
    package static func equals(_ name: String, _ lowercase: StaticString) -> Bool {
        guard name.utf8.count == lowercase.utf8CodeUnitCount else { return false }
        let bytes = name.utf8.span
        for index in bytes.indices where lower(bytes[index]) != lowercase.utf8Start[index] { return false }
        return true
    }

    /// True when two authorities name the same host and port; a default port may be left out (RFC 9110 §4.2.3).
    static func isSameHost(_ left: String, _ right: String) -> Bool {
        withoutDefaultPort(left).elementsEqual(withoutDefaultPort(right)) { lower($0) == lower($1) }
    }

    private static func withoutDefaultPort(_ authority: String) -> Substring.UTF8View {
        for suffix in [":443", ":80"] where authority.hasSuffix(suffix) {
            return authority.dropLast(suffix.utf8.count).utf8
        }
        return authority[...].utf8
    }

    /// The byte; an ASCII capital becomes its small letter.
    @inlinable
    public static func lower(_ byte: UInt8) -> UInt8 {
        byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z") ? byte | 0x20 : byte
    }
}
