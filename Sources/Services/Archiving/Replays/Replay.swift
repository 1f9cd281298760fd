import Authorization
import EventModel
import Router
import SansIO
import StorePorts

/// A replay: the events that an archive has of a period come to a bus again (spec: patterns §7.4).
public struct Replay: Sendable, Equatable {
    /// The states of a replay.
    public enum State: String, Sendable, CaseIterable {
        /// Nothing was read yet.
        case starting = "STARTING"
        /// Events are replayed.
        case running = "RUNNING"
        /// Somebody has cancelled it, and it is about to end.
        case cancelling = "CANCELLING"
        /// The end of the period was reached.
        case completed = "COMPLETED"
        /// Somebody has cancelled it.
        case cancelled = "CANCELLED"
        /// It could not go on.
        case failed = "FAILED"

        /// Whether it counts for the number of replays that an account may have at a time, and can be cancelled.
        public var isActive: Bool { self == .starting || self == .running }
        /// Whether nothing happens any more.
        public var isOver: Bool { !isActive && self != .cancelling }
    }

    /// What the caller asked for.
    public let request: ReplayRequest
    /// The number of the archive; a later archive of the same name has another one.
    public internal(set) var archive: UInt64
    /// When the replay was created.
    public let created: Timestamp
    /// Makes the ids of the replayed events.
    let seed: UInt64
    /// How far the replay is.
    public internal(set) var state = State.starting
    /// Why it is in this state.
    public internal(set) var reason: String?
    /// When it ended.
    public internal(set) var ended: Timestamp?
    /// The last minute that was read, in minutes since the Unix epoch.
    var lastMinute: Int64?
    /// Behind which place of the archive the replay goes on.
    var cursor: ArchiveCursor?
    /// What has become of the events so far.
    public internal(set) var counts = ReplayCounts()

    /// The minutes of which the archive has events; nil as long as nobody knows.
    var extent: ClosedRange<Int64>?

    /// Why the replay is in its state, and whether events are missing; nil when there is nothing to tell.
    public var stateReason: String? {
        guard counts.damaged > 0 else { return reason }
        let damage = "Events are missing, because the archive is corrupt. The node's log names their minutes."
        return reason.map { "\(damage) \($0)" } ?? damage
    }

    /// The part of the period that was read, in percent.
    public var percent: Int {
        if state == .completed { return 100 }
        guard let lastMinute, let extent else { return 0 }
        let first = max(extent.lowerBound, request.from.minute)
        let last = min(extent.upperBound, request.before.minute)
        return Int(min(99, max(0, (lastMinute - first) * 100 / max(1, last - first + 1))))
    }

    /// The start of the last minute that was read; nil until then.
    public var lastReplayed: Timestamp? { lastMinute.map { Timestamp(milliseconds: $0 * 60_000) } }
}

/// What has become of the events of a replay.
public struct ReplayCounts: Sendable, Equatable {
    /// Events that came to the bus.
    public var events = 0
    /// Events that a policy refused or that could not be read.
    public var refused = 0
    /// Damaged places of the archive; the log names their minutes.
    public var damaged = 0
    /// Why an event was refused last.
    var refusal: String?
    /// In a dry run, how many events each rule matches.
    public internal(set) var byRule: [String: Int] = [:]
    /// In a dry run, how many events each target would get, by the key of its revision.
    var byTarget: [UInt64: Int] = [:]

    /// Creates counts of zero.
    public init() {}
}

/// What somebody asks for who starts a replay.
public struct ReplayRequest: Sendable, Equatable {
    /// The archive.
    public var archive: ArchiveAddress
    /// The first second of the period.
    public var from: Timestamp
    /// The first second behind the period.
    public var before: Timestamp
    /// The bus that gets the events.
    public var bus: BusAddress
    /// The ARNs of the rules that get the events; empty for all.
    public var rules: [String] = []
    /// The owner's description.
    public var description: String?
    /// Chooses events of the archive; nil for all. EventBridge has nothing like it.
    public var pattern: String?
    /// The most events per second; nil for as many as the node has room for. EventBridge has nothing like it.
    public var rate: Int?
    /// Whether the events are only counted by rule and target. EventBridge has nothing like it.
    public var isDryRun = false
    /// Who has started the replay, if a Deny may keep it from putting some of the events.
    package var initiator: Initiator?

    /// Creates a request for all events of a period.
    public init(archive: ArchiveAddress, from: Timestamp, before: Timestamp, bus: BusAddress) {
        self.archive = archive
        self.from = from
        self.before = before
        self.bus = bus
    }

    /// The bus as the initiator's check sees it. The policy of another account's bus is asked only about the archive's account.
    package func destination(in resources: ResourceResolver) -> PolicyResource {
        let resource: PolicyResource = resources.bus(bus).resource
        return bus.account == archive.account ? resource : resource.forIdentityPolicies(of: archive.account)
    }

    /// The names of the rules that get the events; nil for all rules of the bus.
    var ruleNames: Set<String>? {
        guard !rules.isEmpty else { return nil }
        let names = rules.compactMap { arn -> String? in
            let name = arn.split(separator: "/").last.map(String.init) ?? ""
            return bus.ruleARN(name) == arn ? name : nil
        }
        return Set(names)
    }
}
