import EventModel

/// A key of `uplink` that a template can set, and the values that the edge's configuration accepts for it.
package struct LinkRule: Sendable {
    package let key: String
    let expectation: String
    let accepts: @Sendable (JSONValue) -> Bool

    package static let all: [LinkRule] = [
        LinkRule(key: "seeds", expectation: "a list of different HOST:PORT") { value in
            let seeds = value.array?.compactMap(\.string).filter(isEndpoint) ?? []
            return !seeds.isEmpty && Set(seeds).count == value.array?.count
        },
        LinkRule(key: "metered", expectation: "true or false") { $0.bool != nil },
        LinkRule("bytesPerSecond", 100...1_000_000_000),
        LinkRule("retentionHours", 1...8_760),
        LinkRule("queueEvents", 1...1_000_000_000),
        LinkRule("queueMegabytes", 1...1_000_000_000),
        LinkRule("drainEventsPerSecond", 1...1_000_000),
        LinkRule("whenFull", ["refuseNew", "dropOldest", "dropNewest"]),
        LinkRule("compression", ["auto", "always", "never"]),
    ]

    private static func isEndpoint(_ text: String) -> Bool {
        guard let colon = text.lastIndex(of: ":"), UInt16(text[colon...].dropFirst()) ?? 0 > 0 else { return false }
        let isBracketed = text.hasPrefix("[") && text[..<colon].hasSuffix("]")
        let host = isBracketed ? text[..<colon].dropFirst().dropLast() : text[..<colon]
        return !host.isEmpty
            && host.allSatisfy { $0.isASCII && !$0.isWhitespace && $0 != "/" && (isBracketed || $0 != ":") }
    }
}

extension LinkRule {
    private init(_ key: String, _ range: ClosedRange<Int>) {
        self.init(key: key, expectation: "a whole number from \(range.lowerBound) to \(range.upperBound)") {
            Int($0.text).map(range.contains) ?? false
        }
    }

    private init(_ key: String, _ choices: [String]) {
        self.init(key: key, expectation: "one of \(choices.joined(separator: ", "))") {
            $0.string.map(choices.contains) ?? false
        }
    }
}
