import EventModel
import SansIO

/// The classic rule that would do what a subscriber does, for a request that stores or uses the subscriber.
package struct SubscriberRule: Sendable {
    /// Groups of condition keys that a call on a rule has.
    package struct Facts: OptionSet, Sendable {
        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }

        package static let requestTags = Self(rawValue: 1)
        package static let resourceTags = Self(rawValue: 2)
        package static let pattern = Self(rawValue: 4)
        package static let target = Self(rawValue: 8)
        package static let all: Self = [.requestTags, .resourceTags, .pattern, .target]

        private static let prefixes: [(prefix: String, group: Self)] = [
            ("aws:requesttag/", .requestTags), ("aws:tagkeys", .requestTags), ("aws:resourcetag/", .resourceTags),
            ("events:source", .pattern), ("events:detail", .pattern), ("events:targetarn", .target),
        ]

        /// The groups of the keys that occur in a text, which is a key or a value with variables.
        init(in text: String) {
            let lowered: [UInt8] = Bytes.lowercasedASCII(text)
            self = Self(Self.prefixes.filter { lowered.firstRange(of: $0.prefix.utf8) != nil }.map(\.group))
        }

        /// The groups on which a statement depends.
        init(of statement: PolicyStatement) {
            let values: [String] = statement.resources.values + statement.conditions.flatMap(\.values)
            let texts: [String] = statement.conditions.map(\.key) + values.filter { $0.contains("$") }
            self = Self(texts.map { Self(in: $0) })
        }
    }

    /// The ARN of the retained bus.
    let bus: String
    /// The name of the subscriber, or `*`.
    let name: String
    /// The account of the subscriber.
    let creator: AccountID
    /// The classic actions that would have the same effect as the request.
    let actions: [String]
    private(set) var keys: [(key: String, values: [String])] = []
    /// A statement that depends on another group does not apply to this request.
    private(set) var known: Facts = []

    package init(named name: String, of creator: AccountID, on bus: String, actions: [String]) {
        self.name = name
        self.creator = creator
        self.bus = bus
        self.actions = actions
    }

    /// The same with all the keys that it has of some groups.
    package func knowing(_ facts: Facts, _ values: [(key: String, values: [String])]) -> SubscriberRule {
        var rule: SubscriberRule = self
        rule.known.formUnion(facts)
        rule.keys += values
        return rule
    }
}

extension SubscriberRule: Equatable {
    /// Compares texts as bytes.
    package static func == (left: SubscriberRule, right: SubscriberRule) -> Bool {
        left.creator == right.creator && left.known == right.known && left.texts == right.texts
    }

    private var texts: [[TextKey]] {
        let lists: [[String]] = [[bus, name], actions] + keys.map { [$0.key] + $0.values }
        return lists.map { list in list.map { TextKey($0) } }
    }
}
