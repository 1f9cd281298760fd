import SansIO

/// The ARN of a retained bus or of a subscriber, and the classic ARNs that correspond to it.
struct RetainedName {
    let isBus: Bool
    let account: String
    let name: String
    /// `arn:PARTITION:events:REGION:`
    private let start: String

    /// Nil for any other text.
    init?(_ text: String) {
        guard Self.isOne(text.utf8.span), let parts = PolicyARN.parts(of: Array(text.utf8), variables: false) else {
            return nil
        }
        let path: [ArraySlice<UInt8>] = parts[5].split(separator: UInt8(ascii: "/"))
        guard path.count > 1, parts[2].elementsEqual("events".utf8) else { return nil }
        isBus = path[0].elementsEqual("event-busv2".utf8)
        account = String(decoding: parts[4], as: UTF8.self)
        name = String(decoding: path[1], as: UTF8.self)
        start = String(decoding: text.utf8.prefix(parts[4].startIndex), as: UTF8.self)
    }

    /// Whether a text may be such an ARN. It allocates nothing, because guardrails ask it about every value of every request.
    static func isOne(_ text: Span<UInt8>) -> Bool {
        guard text.count > 24, text[0] == UInt8(ascii: "a"), text[3] == UInt8(ascii: ":") else { return false }
        var colons: Int = 0
        for index in text.indices where text[index] == UInt8(ascii: ":") {
            colons += 1
            guard colons == 5 else { continue }
            let rest: Span<UInt8> = text.extracting(index + 1..<text.count)
            return Bytes.hasPrefix(rest, busType.span) || Bytes.hasPrefix(rest, subscriberType.span)
        }
        return false
    }

    private static let busType: [UInt8] = Array("event-busv2/".utf8)
    private static let subscriberType: [UInt8] = Array("subscriber/".utf8)

    /// A classic bus in the same account and region.
    func bus(_ name: String) -> String { "\(start)\(account):event-bus/\(name)" }

    /// A rule in the same account and region.
    func rule(_ name: String, on bus: String) -> String {
        "\(start)\(account):rule/" + (bus == "default" ? name : "\(bus)/\(name)")
    }
}
