import StorePorts

/// What a check or a repair of a store has found.
public struct RepairReport: Sendable, Equatable {
    /// What one queue, retry queue or archive has lost.
    public struct Loss: Sendable, Equatable {
        /// Whose items they were. Target zero stands for events that waited for their first attempt.
        public var place: StorePlace
        /// The name in the catalog; nil if the catalog has no such entry.
        public var name: String?
        /// The messages, deliveries or events that are known to be lost.
        public var lost: UInt64
        /// Those that remain.
        public var kept: UInt64
    }

    /// The corrupt files; empty for an intact store.
    public var findings: [Corruption] = []
    /// The losses that could be counted.
    public var losses: [Loss] = []
    /// A sentence for each loss that cannot be counted or attributed.
    public var uncountedLosses: [String] = []
    /// Whether records of deletions may be lost, so that some items are delivered again.
    public var mayRedeliver: Bool = false

    /// The report for an operator.
    public var lines: [String] {
        var lines = findings.map { "Corrupt: \($0.file): \($0.detail)" }
        lines += losses.map { "Lost: \($0.text)" } + uncountedLosses.map { "Lost: \($0)" }
        if !findings.isEmpty, losses.isEmpty, uncountedLosses.isEmpty {
            lines.append("No message or event is missing.")
        }
        if mayRedeliver { lines.append("Some messages and events that were already processed may be delivered again.") }
        return lines
    }
}

extension RepairReport.Loss {
    fileprivate var text: String {
        let (items, unnamed): (String, String) =
            switch place {
            case .queue(let number):
                (lost == 1 ? "message" : "messages", "queue number \(number), whose definition is lost")
            case .target(0): (lost == 1 ? "event" : "events", "the backlog of first attempts")
            case .target(let number):
                (lost == 1 ? "delivery" : "deliveries", "target number \(number), whose definition is lost")
            case .archive(let number):
                (lost == 1 ? "event" : "events", "archive number \(number), whose definition is lost")
            case .configuration: ("entries", "the configuration")
            }
        return "\(lost) \(items) of \(name ?? unnamed) (\(kept) remain)"
    }
}

/// What a repair needs to know about the catalog, whose entries the store cannot decode.
public protocol RepairCatalog {
    /// Looks up what it needs to decode the other entries. Returns lost entries that it can restore.
    mutating func prepare(reading read: (String) throws(StoreError) -> ConfigurationEntry?) throws(StoreError)
        -> [ConfigurationEntry]
    /// Gets each readable configuration entry.
    mutating func add(_ entry: ConfigurationEntry) throws(StoreError)
    /// The name of a queue, target or archive; nil if no entry defines it.
    func name(of place: StorePlace) -> String?
    /// The group of a message whose state is lost.
    func group(of content: [UInt8], key: MessageKey, in queue: UInt64) -> MessageGroup?
}
