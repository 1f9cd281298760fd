import EventModel

/// An IP address in a pattern or an event (spec: patterns §2.7).
public enum IPAddress: Hashable, Sendable {
    /// Four bytes.
    case v4(UInt32)
    /// Sixteen bytes.
    case v6(UInt128)

    /// Parses a text; nil if it is not an address.
    public init?(_ text: [UInt8]) {
        self.init(text.span, 0, text.count)
    }

    init?(_ text: Span<UInt8>, _ start: Int, _ end: Int) {
        guard end - start >= 2 else { return nil }
        switch Self.shape(text, start, end) {
        case .v4:
            guard let address = Self.parseV4(text, start, end) else { return nil }
            self = .v4(address)
        case .v6:
            guard let address = IPAddressText.v6(text, start..<end) else { return nil }
            self = .v6(address)
        case nil:
            return nil
        }
    }

    enum Shape {
        case v4
        case v6
    }

    /// The kind of address that a text resembles: four groups of digits, or hexadecimal digits with at least one colon.
    static func shape(_ text: Span<UInt8>, _ start: Int, _ end: Int) -> Shape? {
        var dots = 0
        var colons = 0
        var letters = 0
        var run = 0
        for index in start..<end {
            switch text[index] {
            case UInt8(ascii: "0")...UInt8(ascii: "9"):
                run += 1
            case UInt8(ascii: "."):
                guard run > 0 else { return nil }
                dots += 1
                run = 0
            case UInt8(ascii: ":"):
                colons += 1
            case UInt8(ascii: "a")...UInt8(ascii: "f"), UInt8(ascii: "A")...UInt8(ascii: "F"):
                letters += 1
            default:
                return nil
            }
        }
        if dots == 3, colons == 0, letters == 0, run > 0 { return .v4 }
        return colons > 0 && dots == 0 ? .v6 : nil
    }

    /// Parses decimal numbers up to 255. Leading zeros are allowed and do not mean octal numbers.
    private static func parseV4(_ text: Span<UInt8>, _ start: Int, _ end: Int) -> UInt32? {
        var address: UInt32 = 0
        var part: UInt32 = 0
        for index in start..<end {
            if text[index] == UInt8(ascii: ".") {
                address = address << 8 | part
                part = 0
            } else {
                part = part * 10 + UInt32(text[index] - 0x30)
                guard part <= 255 else { return nil }
            }
        }
        return address << 8 | part
    }
}

/// The addresses of a CIDR block (spec: patterns §2.12).
public struct AddressBlock: Hashable, Sendable {
    /// The first address.
    public let first: IPAddress
    /// The last address, of the same family.
    public let last: IPAddress
    /// The operand in its original form.
    public let text: [UInt8]

    /// Parses `address/bits`.
    init(_ text: [UInt8]) throws(PatternError) {
        self.text = text
        var parts = text.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        while let last = parts.last, last.isEmpty { parts.removeLast() }
        guard parts.count == 2 else { throw PatternError("Malformed CIDR, one '/' required") }
        guard let bits = Int32(String(decoding: parts[1], as: UTF8.self)) else {
            throw PatternError("Malformed CIDR, mask bits must be an integer")
        }
        guard bits >= 0 else { throw PatternError("Malformed CIDR, mask bits must not be negative") }
        let address = Array(parts[0])
        switch IPAddress(address) {
        case .v4(let base)?:
            guard bits < 32 else { throw PatternError("IPv4 mask bits must be < 32") }
            let hosts = UInt32.max >> UInt32(bits)
            first = .v4(base & ~hosts)
            last = .v4(base | hosts)
        case .v6(let base)?:
            guard bits < 128 else { throw PatternError("IPv6 mask bits must be < 128") }
            let hosts = UInt128.max >> UInt128(bits)
            first = .v6(base & ~hosts)
            last = .v6(base | hosts)
        case nil:
            let shown = String(decoding: address, as: UTF8.self)
            let hasShape = IPAddress.shape(address.span, 0, address.count) != nil
            throw PatternError((hasShape ? "Invalid IP address: " : "Nonstandard IP address: ") + shown)
        }
    }

    /// False for an address of the other family.
    func contains(_ address: IPAddress) -> Bool {
        switch (first, last, address) {
        case (.v4(let low), .v4(let high), .v4(let value)): value >= low && value <= high
        case (.v6(let low), .v6(let high), .v6(let value)): value >= low && value <= high
        default: false
        }
    }
}
