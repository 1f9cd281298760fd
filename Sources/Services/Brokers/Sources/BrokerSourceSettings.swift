import EventModel
import MQTT
import SansIO

/// What an MQTT source subscribes to, and what becomes of the messages.
package struct BrokerSourceSettings: Sendable {
    package struct Invalid: Error, Equatable {
        package let message: String

        fileprivate init(_ message: String) { self.message = message }
    }

    static let maximumTopics: Int = 32
    static let maximumTopicBytes: Int = 1_024
    private static let maximumNameBytes: Int = 256
    private static let names: [String] = [
        "Topics", "Sources", "DetailType", "DeadLetterQueue", "TrimNul", "MinimumSessionSeconds",
    ]

    /// The settings as they were given, which is also their stored form.
    package let object: JSONObject
    package let topics: [String]
    /// The fields `source` and `detail-type` of all its events.
    package let source: String
    package let detailType: String
    /// The name of a standard queue in the account and region of the source.
    package let deadLetterQueue: String?
    /// Whether NUL bytes at the end of a JSON or text payload are removed.
    let trimsNUL: Bool
    /// A broker that keeps the session at least so long is no problem. Without it, every limit is one.
    let minimumSessionSeconds: Int?
    /// Two filters that overlap only if the broker is NATS.
    let overlapAtNATS: MQTTDialect.Overlap?

    /// Validates the settings of the source with this name.
    package init(_ object: JSONObject, name: String) throws(Invalid) {
        try Self.requireKnown(object.members.map(\.key))
        self.object = object
        topics = try Self.topics(in: object["Topics"])
        let sources = object["Sources"].map { $0.array ?? [] } ?? [.string("mqtt.\(name)")]
        guard sources.count == 1, let source = Self.shortText(sources[0]) else {
            throw Invalid("Sources must list one event source of at most \(Self.maximumNameBytes) bytes.")
        }
        guard !source.utf8.starts(with: "aws.".utf8) else {
            throw Invalid("Only the kinds aws and s3 deliver events of \(source).")
        }
        guard let detailType = Self.shortText(object["DetailType"] ?? "MQTT Message") else {
            throw Invalid("DetailType must be a text of 1 to \(Self.maximumNameBytes) bytes.")
        }
        (self.source, self.detailType) = (source, detailType)
        deadLetterQueue = try object["DeadLetterQueue"].map(Self.queueName)
        guard let trimsNUL = (object["TrimNul"] ?? false).bool else { throw Invalid("TrimNul must be true or false.") }
        self.trimsNUL = trimsNUL
        minimumSessionSeconds = try object["MinimumSessionSeconds"].map(Self.sessionSeconds)
        let hasWildcards: Bool = topics.contains { TextKey(MQTTDialect.nats.standardFilter($0)) != TextKey($0) }
        overlapAtNATS = hasWildcards ? MQTTDialect.nats.overlap(among: topics) : nil
    }

    /// Why a broker of this dialect cannot have the filters; nil if it can.
    package func problem(at dialect: MQTTDialect) -> String? {
        guard dialect == .rabbitmq || dialect == .nats, let overlap = dialect.overlap(among: topics) else { return nil }
        return "The topic filters \(overlap.first) and \(overlap.second) overlap in the dialect \(dialect.rawValue). "
            + "A topic may match only one filter."
    }

    /// The settings after an update. They are not validated yet.
    package func object(with changes: JSONObject, resetting resets: [String]) throws(Invalid) -> JSONObject {
        try Self.requireKnown(resets + changes.members.map(\.key))
        guard !resets.contains("Topics") else {
            throw Invalid(
                "Topics has no default, so it cannot be reset. Give the filters that replace the present ones."
            )
        }
        var result = object
        for name in Self.names {
            let isReset = resets.contains(name)
            guard !isReset || changes[name] == nil else { throw Invalid("\(name) is both set and reset.") }
            result[name] = isReset ? nil : changes[name] ?? object[name]
        }
        return result
    }

    private static func requireKnown(_ given: [String]) throws(Invalid) {
        guard let name = given.first(where: { !names.contains($0) }) else { return }
        throw Invalid("A source of the kind mqtt has no setting \(name.prefix(64)).")
    }

    private static func topics(in value: JSONValue?) throws(Invalid) -> [String] {
        let values = value?.array ?? []
        guard (1...maximumTopics).contains(values.count) else {
            throw Invalid("Topics must list 1 to \(maximumTopics) topic filters, such as shop/+/freezer/#.")
        }
        var topics: [String] = []
        for (number, value) in zip(1..., values) {
            guard let topic = value.string, topic.utf8.count <= maximumTopicBytes else {
                throw Invalid("Topic filter \(number) must be a text of at most \(maximumTopicBytes) bytes.")
            }
            if let problem = MQTTTopic.problem(ofFilter: topic) { throw Invalid("Topic filter \(number) \(problem).") }
            // Brokers send a message once, or once for each filter that matches. Copies would multiply events and loops.
            if let earlier = topics.first(where: { MQTTTopic.filter($0, overlaps: topic) }) {
                throw Invalid("The topic filters \(earlier) and \(topic) overlap. A topic may match only one filter.")
            }
            topics.append(topic)
        }
        return topics
    }

    private static func shortText(_ value: JSONValue) -> String? {
        value.string.flatMap { (1...maximumNameBytes).contains($0.utf8.count) ? $0 : nil }
    }

    private static func sessionSeconds(_ value: JSONValue) throws(Invalid) -> Int {
        guard let seconds = value.integer, (1...Int(UInt32.max)).contains(seconds) else {
            throw Invalid("MinimumSessionSeconds must be a whole number from 1 to \(UInt32.max).")
        }
        return seconds
    }

    private static func queueName(_ value: JSONValue) throws(Invalid) -> String {
        guard let name = value.string, (1...80).contains(name.utf8.count),
            name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") })
        else {
            throw Invalid("DeadLetterQueue must be the name of a standard queue in the source's account and region.")
        }
        return name
    }
}

extension [String] {
    /// Compares bytes, as a broker does. `==` would equate different spellings of one character.
    func hasSameBytes(as other: [String]) -> Bool { elementsEqual(other) { $0.utf8.elementsEqual($1.utf8) } }
}
