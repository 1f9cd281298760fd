import Queues
import SansIO
import StorePorts

/// The messages of a pull queue that were received once, and are neither deleted nor rows.
final class ReceivedEvents {
    final class Entry {
        enum State {
            /// Only its receipt has survived a crash, until the event is read again.
            case restored
            case held(PulledEvent)
            /// The write of its row is under way.
            case moving(PulledEvent)
            case gone
        }

        let key: MessageKey
        let sequence: UInt64
        let receivedAt: Timestamp
        fileprivate(set) var hiddenUntil: Timestamp
        /// When it becomes a row.
        fileprivate(set) var dueAt: Timestamp
        fileprivate(set) var state: State

        fileprivate init(key: MessageKey, sequence: UInt64, receivedAt: Timestamp, hiddenUntil: Timestamp, state: State)
        {
            self.key = key
            self.sequence = sequence
            self.receivedAt = receivedAt
            self.hiddenUntil = hiddenUntil
            self.state = state
            dueAt = min(hiddenUntil, receivedAt + ReceivedEvents.longestStay)
        }

        var event: PulledEvent? {
            switch state {
            case .held(let event), .moving(let event): event
            case .restored, .gone: nil
            }
        }

        var isHeld: Bool { if case .held = state { true } else { false } }
        var isMoving: Bool { if case .moving = state { true } else { false } }
    }

    /// A message that takes longer becomes a row, so that it holds neither memory nor the log.
    private static let longestStay: Duration = .seconds(60)
    private static let mostEvents: Int = 8_192
    private static let mostBytes: Int = 16 << 20

    /// In the order of their receives.
    private(set) var entries: [Entry] = []
    private(set) var bytes: Int = 0
    /// No entry that is held is due before this time.
    private(set) var nextDue: Timestamp = .distantFuture
    /// The highest sequence that was received in this run and epoch.
    private(set) var highest: UInt64 = 0
    private var byKey: [MessageKey: Entry] = [:]
    /// By their sequences.
    private var restored: [UInt64: Entry] = [:]
    /// Nil after a change.
    private var knownStored: [StoredReceipt]?
    private let locks: GroupLocks

    init(restoring progress: Progress, locks: GroupLocks) {
        self.locks = locks
        for receipt in progress.receipts {
            for (key, sequence) in receipt.messages where !progress.contains(sequence) && restored[sequence] == nil {
                let entry = Entry(
                    key: key,
                    sequence: sequence,
                    receivedAt: receipt.time,
                    hiddenUntil: receipt.hiddenUntil,
                    state: .restored
                )
                insert(entry)
                restored[sequence] = entry
            }
        }
    }

    subscript(key: MessageKey) -> Entry? { byKey[key] }

    var count: Int { entries.count }
    var hasRestored: Bool { !restored.isEmpty }
    /// Whether any could become a row, or is about to.
    var hasEvents: Bool { entries.count > restored.count }
    var isFull: Bool { entries.count >= Self.mostEvents || bytes >= Self.mostBytes }

    var stored: [StoredReceipt] {
        if let knownStored { return knownStored }
        var receipts: [StoredReceipt] = []
        for entry in entries {
            if receipts.last?.time != entry.receivedAt || receipts.last?.hiddenUntil != entry.hiddenUntil
                || receipts.last?.target != entry.key.minor
            {
                receipts.append(
                    StoredReceipt(time: entry.receivedAt, hiddenUntil: entry.hiddenUntil, target: entry.key.minor)
                )
            }
            receipts[receipts.count - 1].add(entry.sequence, ref: entry.key.major)
        }
        knownStored = receipts
        return receipts
    }

    func add(_ event: PulledEvent, at now: Timestamp, hiddenUntil: Timestamp) {
        let entry = Entry(
            key: MessageKey(event.delivery.ref),
            sequence: event.sequence,
            receivedAt: now,
            hiddenUntil: hiddenUntil,
            state: .restored
        )
        insert(entry)
        hold(event, in: entry)
    }

    /// Gives a restored receipt its event. Returns false if the event has none.
    func complete(with event: PulledEvent) -> Bool {
        guard !restored.isEmpty, let entry = restored.removeValue(forKey: event.sequence) else { return false }
        hold(event, in: entry)
        return true
    }

    private func insert(_ entry: Entry) {
        entries.append(entry)
        byKey[entry.key] = entry
        highest = max(highest, entry.sequence)
        knownStored = nil
    }

    private func hold(_ event: PulledEvent, in entry: Entry) {
        entry.state = .held(event)
        bytes += event.bytes
        nextDue = min(nextDue, entry.dueAt)
        locks.hold(event.group)
    }

    func hide(_ entry: Entry, until time: Timestamp) {
        entry.hiddenUntil = time
        entry.dueAt = min(time, entry.receivedAt + Self.longestStay)
        if entry.isHeld { nextDue = min(nextDue, entry.dueAt) }
        knownStored = nil
    }

    /// Makes the entries due that were received up to a time.
    func hurry(receivedUntil time: Timestamp = .distantFuture) {
        for entry in entries where entry.isHeld && entry.receivedAt <= time {
            entry.dueAt = .zero
            nextDue = .zero
        }
    }

    /// The entries that are held and due.
    func due(at now: Timestamp) -> [Entry] {
        guard nextDue <= now else { return [] }
        let held: [Entry] = entries.filter { $0.isHeld }
        nextDue = held.reduce(.distantFuture) { min($0, $1.dueAt) }
        return held.filter { $0.dueAt <= now }
    }

    func setMoving(_ isMoving: Bool, _ moved: [Entry]) {
        for entry in moved {
            guard let event = entry.event else { preconditionFailure("only an event that is in memory becomes a row") }
            entry.state = isMoving ? .moving(event) : .held(event)
            if !isMoving { nextDue = min(nextDue, entry.dueAt) }
        }
    }

    func remove(_ removed: [Entry], areRows: Bool = false) {
        guard !removed.isEmpty else { return }
        for entry in removed {
            if let event = entry.event {
                bytes -= event.bytes
                locks.release(event.group, mayHaveRows: areRows)
            }
            if case .restored = entry.state { restored[entry.sequence] = nil }
            entry.state = .gone
            byKey[entry.key] = nil
        }
        entries.removeAll { if case .gone = $0.state { true } else { false } }
        knownStored = nil
    }

    /// Forgets restored receipts whose events will not be read again.
    func removeRestored(where isPassed: (UInt64) -> Bool) {
        guard hasRestored else { return }
        remove(entries.filter { $0.event == nil && isPassed($0.sequence) })
    }

    /// Begins with other sequences, after a rewind or a restore of the bus.
    func reset() {
        assert(!hasEvents, "the window is empty")
        remove(entries)
        highest = 0
    }
}
