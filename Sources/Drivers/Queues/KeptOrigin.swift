import EventModel
import SansIO

/// The origin of the letters in a kept queue. It names the queue, and decides who may read it and which key encrypts it.
package enum KeptOrigin: Hashable, Sendable {
    /// The rules and the MQTT sources of a bus.
    case bus(String)
    /// The schedules of a group that have the KMS key with this id, or none.
    case scheduleGroup(String, keyID: String?)
    /// The asynchronous invocations of a function.
    case function(String)
    /// The subscribers of retained buses that have had this name.
    case subscriber(String)
    /// The messages that have expired in a queue of SQS. They have its key and its permissions, and go with it.
    case queue(String)

    /// No queue of SQS has a colon in its name.
    private static let prefix: String = "kept:"

    /// Nil for the name of any other queue.
    package init?(queueName: String) {
        guard queueName.hasBytePrefix(Self.prefix) else { return nil }
        let parts: [String] = Self.split(queueName.utf8.dropFirst(Self.prefix.utf8.count))
        guard parts.count == 2, !parts[1].isEmpty else { return nil }
        switch parts[0] {
        case "bus": self = .bus(String(Substring(parts[1].utf8.prefix { !":@".utf8.contains($0) })))
        case "function": self = .function(parts[1])
        case "subscriber": self = .subscriber(parts[1])
        case "queue": self = .queue(parts[1])
        case "schedule-group":
            let path: [String] = Self.split(parts[1].utf8[...])
            self = .scheduleGroup(path[0], keyID: path.dropFirst().first)
        default: return nil
        }
    }

    private static func split(_ text: Substring.UTF8View) -> [String] {
        text.split(separator: UInt8(ascii: "/"), maxSplits: 1, omittingEmptySubsequences: false)
            .map { String(Substring($0)) }
    }

    package var queueName: String {
        switch self {
        case .bus(let name): "\(Self.prefix)bus/\(name)"
        case .function(let name): "\(Self.prefix)function/\(name)"
        case .subscriber(let name): "\(Self.prefix)subscriber/\(name)"
        case .queue(let name): "\(Self.prefix)queue/\(name)"
        case .scheduleGroup(let name, nil): "\(Self.prefix)schedule-group/\(name)"
        case .scheduleGroup(let name, let keyID?): "\(Self.prefix)schedule-group/\(name)/\(keyID)"
        }
    }
}

extension QueueKey {
    package init(keeping origin: KeptOrigin, region: String, account: AccountID) {
        self.init(region: region, account: account, name: origin.queueName)
    }

    /// Nil unless this is a kept queue.
    package var keptOrigin: KeptOrigin? { KeptOrigin(queueName: name) }

    package var isKept: Bool { keptOrigin != nil }

    /// Where the expired messages of this queue of SQS are kept.
    package var keptQueue: QueueKey { named(KeptOrigin.queue(name).queueName) }

    /// The queue of SQS whose expired messages this kept queue has; nil for any other queue.
    package var expiredFrom: QueueKey? { if case .queue(let name)? = keptOrigin { named(name) } else { nil } }

    /// The name for the letters of a deleted bus, once they no longer share its key binding.
    package func detached(number: UInt64) -> QueueKey { named("\(name):\(number)") }

    /// The partition of a bus's kept queue for the letters to another account. Clients see only the whole queue.
    package func partition(for receiver: AccountID) -> QueueKey {
        assert(isKept && self.receiver == nil, "\(self) has no partitions")
        return named("\(name)@\(receiver)")
    }

    /// The account whose letters a partition has; nil for any other queue.
    package var receiver: AccountID? {
        guard let mark = name.utf8.lastIndex(of: UInt8(ascii: "@")), case .bus? = keptOrigin else { return nil }
        return AccountID(String(Substring(name.utf8[mark...].dropFirst())))
    }

    /// The kept queue of a partition; any other queue itself.
    package var whole: QueueKey {
        receiver == nil ? self : named(String(Substring(name.utf8.prefix { $0 != UInt8(ascii: "@") })))
    }

    private func named(_ name: String) -> QueueKey { QueueKey(region: region, account: account, name: name) }
}
