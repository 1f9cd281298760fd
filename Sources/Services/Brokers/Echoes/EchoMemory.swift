import EventModel
import MQTT
import SansIO
import ServiceKit

/// Recognizes the messages that destinations have published when they arrive at a source.
///
/// A source keeps its entry in ``subscribers`` up to date, and calls ``trail(of:at:)`` once for each message.
/// It ignores the message if the trail ``MessageTrail/isEcho(on:)`` its bus, and otherwise stores the trail with the event.
///
/// MQTT 5 carries the trail in a user property. If either end uses 3.1.1, a hash of topic and payload is remembered instead.
package final class EchoMemory {
    package struct Subscriber {
        let url: BrokerURL
        let version: MQTTVersion
        let filters: [String]

        package init(url: BrokerURL, version: MQTTVersion, filters: [String]) {
            (self.url, self.version, self.filters) = (url, version, filters)
        }
    }

    /// A message that one source will receive.
    struct Key: Hashable {
        let source: ResourceKey
        let hash: Int
    }

    private struct Entry {
        let trail: MessageTrail
        let publisher: AccountID
        /// A broker may send a message once for each filter that matches.
        let copies: Int

        var bytes: Int { 192 + trail.bytes }
    }

    private struct Generation {
        var entries: [Key: [Entry]] = [:]
        var bytes: [AccountID: Int] = [:]

        mutating func take(_ key: Key) -> Entry? {
            guard let entry = entries[key]?.popLast() else { return nil }
            if entries[key]?.isEmpty == true { entries[key] = nil }
            bytes[entry.publisher, default: 0] -= entry.bytes
            return entry
        }
    }

    /// An entry lasts for one to two of these.
    static let period: Duration = .seconds(150)
    /// For each publishing account. Further messages are not remembered: evicting the oldest would drop those that arrive next.
    static let maximumBytes: Int = 4 << 20
    private static let copyWindow: Duration = .seconds(2)

    /// The sources of this node.
    package var subscribers: [ResourceKey: Subscriber] = [:] {
        didSet { byBroker = nil }
    }
    private var byBroker: [BrokerURL: [(key: ResourceKey, value: Subscriber)]]?
    private var recent: Generation = Generation()
    private var older: Generation = Generation()
    /// The last echo of each source, while further copies of it may follow.
    private var copies: [ResourceKey: (hash: Int, trail: MessageTrail, count: Int, end: Timestamp)] = [:]
    private var isAging: Bool = false
    private let clock: any ClockPort
    private let isGranted: (BrokerURL, AccountID) -> Bool

    /// `isGranted` tells whether the operator has granted a broker to an account.
    package init(clock: any ClockPort, isGranted: @escaping (BrokerURL, AccountID) -> Bool) {
        (self.clock, self.isGranted) = (clock, isGranted)
    }

    /// The trail of a message that a source has received.
    package func trail(of message: MQTTMessage, at source: ResourceKey) -> MessageTrail {
        if let trail = MessageTrail(of: message) { return trail }
        guard !recent.entries.isEmpty || !older.entries.isEmpty || !copies.isEmpty else { return MessageTrail() }
        let (key, now) = (Key(source: source, hash: Self.hash(message)), clock.now)
        let last = copies.removeValue(forKey: source).flatMap { $0.hash == key.hash && now < $0.end ? $0 : nil }
        let entry = older.take(key) ?? recent.take(key)
        guard let trail = entry?.trail ?? last?.trail else { return MessageTrail() }
        let count = (last?.count ?? 0) + (entry?.copies ?? 0) - 1
        if count > 0 { copies[source] = (key.hash, trail, count, now + Self.copyWindow) }
        return trail
    }

    /// Remembers a message for the sources that will receive it without its trail.
    func expect(_ message: MQTTMessage, trail: MessageTrail, at url: BrokerURL, from publisher: AccountID) -> [Key] {
        guard !trail.isEmpty else { return [] }
        var keys: [Key] = []
        for (source, subscriber) in subscribers(at: url) where message.properties.isEmpty || subscriber.version != .v5 {
            // A 3.1.1 broker acknowledges even what it forbids, so a stranger at a public one could hide another account's messages.
            guard source.account == publisher || isGranted(url, publisher) else { continue }
            let copies = subscriber.filters.count { MQTTTopic.filter($0, matches: message.topic) }
            let entry = Entry(trail: trail, publisher: publisher, copies: copies)
            let used = recent.bytes[publisher, default: 0] + older.bytes[publisher, default: 0]
            guard entry.copies > 0, used + entry.bytes <= Self.maximumBytes else { continue }
            let key = Key(source: source, hash: keys.first?.hash ?? Self.hash(message))
            recent.entries[key, default: []].append(entry)
            recent.bytes[publisher, default: 0] += entry.bytes
            keys.append(key)
        }
        if !keys.isEmpty { age() }
        return keys
    }

    /// Forgets a message that the broker did not take, so that an equal one from a device is not mistaken for it.
    func withdraw(_ keys: [Key]) {
        for key in keys { _ = recent.take(key) ?? older.take(key) }
    }

    private func subscribers(at url: BrokerURL) -> [(key: ResourceKey, value: Subscriber)] {
        if byBroker == nil {
            byBroker = Dictionary(grouping: subscribers.sorted { $0.key.text < $1.key.text }, by: \.value.url)
        }
        return byBroker?[url] ?? []
    }

    private func age() {
        guard !isAging else { return }
        isAging = true
        _ = clock.schedule(after: Self.period) { [weak self] in
            guard let self else { return }
            (older, recent, isAging) = (recent, Generation(), false)
            copies = copies.filter { [now = clock.now] in now < $0.value.end }
            if !older.entries.isEmpty || !copies.isEmpty { age() }
        }
    }

    /// A keyed hash, so that nobody can construct a message that collides with another.
    private static func hash(_ message: MQTTMessage) -> Int {
        var (hasher, topic) = (Hasher(), message.topic)
        hasher.combine(message.payload.count)
        topic.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
        message.payload.withUnsafeBytes { hasher.combine(bytes: $0) }
        return hasher.finalize()
    }
}
