/// Access key ids that encode their account, so that a gateway can route a request without knowing the key.
///
/// An id has 20 characters, like those of AWS: the prefix of its kind, the marker `9`, the account in 8 digits of base 32
/// (RFC 4648 §6), and 7 random digits. Ids that earlier releases generated contain no `9`, so none is mistaken for one of these.
///
/// The account is a routing hint. Anyone can write an id; only a verified signature proves the account.
public enum AccessKeyID {
    /// The kinds of keys, with their prefixes.
    public enum Kind: String, CaseIterable, Sendable {
        /// A key of an account's root or of a user.
        case longTerm = "AKIA"
        /// The key of temporary credentials.
        case session = "ASIA"
    }

    private static let alphabet: [UInt8] = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".utf8)
    private static let marker: UInt8 = UInt8(ascii: "9")
    private static let length: Int = 20
    private static let accountDigits: Int = 8

    /// Generates an id. It has only 35 random bits, so code that stores keys by id must check that the id is unused.
    public static func make(
        _ kind: Kind,
        account: AccountID,
        using generator: inout some RandomNumberGenerator
    ) -> String {
        var bytes = Array(kind.rawValue.utf8) + [marker]
        bytes += digits(of: account.number, count: accountDigits)
        bytes += digits(of: generator.next(), count: length - bytes.count)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The account that an id encodes; nil for an id of any other form.
    public static func account(of id: some StringProtocol) -> AccountID? {
        let bytes = id.utf8
        guard bytes.count == length, Kind.allCases.contains(where: { bytes.starts(with: $0.rawValue.utf8) }),
            bytes.dropFirst(4).first == marker
        else { return nil }
        var number: UInt64 = 0
        for (index, byte) in bytes.dropFirst(5).enumerated() {
            guard let digit = value(of: byte) else { return nil }
            if index < accountDigits { number = number << 5 | UInt64(digit) }
        }
        return AccountID(number: number)
    }

    private static func digits(of number: UInt64, count: Int) -> [UInt8] {
        (0..<count).reversed().map { alphabet[Int((number >> UInt64(5 * $0)) & 31)] }
    }

    private static func value(of digit: UInt8) -> UInt8? {
        switch digit {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"): digit - UInt8(ascii: "A")
        case UInt8(ascii: "2")...UInt8(ascii: "7"): digit - UInt8(ascii: "2") + 26
        default: nil
        }
    }
}
