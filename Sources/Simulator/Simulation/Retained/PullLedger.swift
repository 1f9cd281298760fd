import Queues
import SansIO

/// What the consumers of one pull queue have asked and were told. It holds the responses to the rules of SQS.
///
/// Calls overlap, and a response can be late or lost. So a rule applies only where the order of two calls is certain.
final class PullLedger {
    /// When a call began or ended.
    struct Moment {
        /// Orders the moments of one ledger.
        let step: Int
        let time: Duration
        /// Changes with each crash of a cell that may host the queue.
        let life: Int
    }

    struct Receive {
        let start: Moment
        let limit: Int
        let timeout: Duration
    }

    /// A message in a response.
    struct Arrival {
        let id: MessageID
        let event: Int
        let group: Int
        let sequence: UInt64
        let count: UInt32
    }

    /// What a message had when it was last received or changed.
    private struct Hiding {
        var count: UInt32 = 0
        var until: Duration = .zero
    }

    private enum Deletion {
        case notAsked
        /// Its outcome is unknown, until a receive that has begun after this step has the message.
        case possible(step: Int)
        /// A receive that has ended after this step must not have the message if `isFinal`, and otherwise one that has begun after it.
        case acknowledged(step: Int, isFinal: Bool)
    }

    private struct Message {
        let first: Arrival
        let firstStep: Int
        var seen: Moment
        var latest: Hiding = .init()
        /// What a crash cannot undo. The store does not wait for the disk when it hides a row.
        var durable: Hiding = .init()
        var deletion: Deletion = .notAsked
        var openDeletions: Int = 0
        var openChanges: Int = 0
        /// The earliest end that a change of visibility has asked for since the last receive, and the last step of such a change.
        var changed: (until: Duration, step: Int)?
        /// Whether a rewind or a restore may have replaced it.
        var isLoose: Bool = false

        func hiding(at moment: Moment) -> Hiding { moment.life == seen.life ? latest : durable }

        func isHidden(at moment: Moment) -> Bool { moment.time + PullLedger.drift < hiding(at: moment).until }
    }

    /// What the clocks of machines gain within a visibility timeout.
    private static let drift: Duration = .milliseconds(100)

    private let isOrdered: Bool
    private var step: Int = 0
    private var messages: [MessageID: Message] = [:]
    /// The messages whose deletion is not acknowledged, in the order of their first arrival.
    private var open: [MessageID] = []
    private var sequences: [Int: UInt64] = [:]
    /// How many messages each event has had.
    private(set) var copies: [Int: Int] = [:]
    /// The events that were received, until a consumer tries to delete them.
    private(set) var undeleted: Set<Int> = []
    /// The most messages that receives have taken without a response.
    private var unseen: Int = 0
    private var groupSteps: [Int: Int] = [:]
    /// The last step of a rewind or a restore; the highest number while a rewind is under way.
    private var renewedAt: Int = 0
    private var restoredAt: Int = 0
    /// The messages that arrived before the first step must not be in a receive that begins after the second.
    private var replaced: (before: Int, after: Int) = (0, 0)
    private var found: [String] = []

    init(isOrdered: Bool) { self.isOrdered = isOrdered }

    /// The most messages that consumers have received and not deleted.
    var mostReceived: Int { open.count + unseen }

    func moment(at time: Duration, life: Int) -> Moment {
        step += 1
        return Moment(step: step, time: time, life: life)
    }

    func takeViolations() -> [String] {
        defer { found = [] }
        return found
    }

    /// Whether no rewind or restore has overlapped a call that began then.
    func isUndisturbed(since start: Moment) -> Bool { renewedAt < start.step }

    func isKnown(_ id: MessageID) -> Bool { messages[id] != nil }

    func willReceive(limit: Int, timeout: Duration, at start: Moment) -> Receive {
        unseen += limit
        return Receive(start: start, limit: limit, timeout: timeout)
    }

    /// Checks a response. `mayBeRow` tells whether an event may have become a row before its first receive, and `isReplaced` whether a
    /// rewind replaces its message.
    func received(
        _ batch: [Arrival],
        by receive: Receive,
        at end: Moment,
        mayBeRow: (Arrival) -> Bool,
        isReplaced: (Int) -> Bool
    ) {
        unseen -= receive.limit
        if batch.count > receive.limit { found.append("got \(batch.count) messages instead of \(receive.limit)") }
        if isOrdered, isUndisturbed(since: receive.start) { checkGroups(of: batch, receive, at: end) }
        for arrival in batch {
            groupSteps[arrival.group] = end.step
            if sequences.updateValue(arrival.sequence, forKey: arrival.event) ?? arrival.sequence != arrival.sequence {
                found.append("got event \(arrival.event) with another sequence number")
            }
            var message: Message = messages[arrival.id] ?? add(arrival, at: end)
            if message.firstStep < replaced.before, replaced.after < receive.start.step, isReplaced(arrival.event) {
                found.append("got event \(arrival.event) in a message from before its rewind")
            }
            if let fault = fault(of: arrival, message, receive, at: end) {
                found.append("got event \(arrival.event) \(fault)")
            }
            // The response of a later receive may have come first.
            guard message.seen.step < receive.start.step || arrival.count > message.hiding(at: end).count else {
                continue
            }
            message.latest = Hiding(count: arrival.count, until: receive.start.time + receive.timeout)
            if let changed = message.changed, message.openChanges > 0 || changed.step > receive.start.step {
                message.latest.until = min(message.latest.until, changed.until)
            } else {
                message.changed = nil
            }
            if arrival.count == 1, !mayBeRow(arrival) { message.durable = message.latest }
            message.seen = end
            message.isLoose = !isUndisturbed(since: receive.start)
            if case .possible(let step) = message.deletion, step < receive.start.step { message.deletion = .notAsked }
            if case .notAsked = message.deletion { undeleted.insert(arrival.event) }
            messages[arrival.id] = message
        }
    }

    private func add(_ arrival: Arrival, at moment: Moment) -> Message {
        copies[arrival.event, default: 0] += 1
        open.append(arrival.id)
        return Message(first: arrival, firstStep: moment.step, seen: moment)
    }

    private func fault(of arrival: Arrival, _ message: Message, _ receive: Receive, at end: Moment) -> String? {
        if message.first.event != arrival.event { return "with the ID of event \(message.first.event)" }
        if case .acknowledged(let step, let isFinal) = message.deletion, isFinal || step < receive.start.step {
            return "after its deletion"
        }
        let known: UInt32 = message.hiding(at: end).count
        if arrival.count == known || arrival.count < known && message.seen.step < receive.start.step {
            return "with the receive count \(arrival.count) after \(known)"
        }
        return arrival.count > known && message.isHidden(at: end) ? "within its visibility timeout" : nil
    }

    private func checkGroups(of batch: [Arrival], _ receive: Receive, at end: Moment) {
        let ids: Set<MessageID> = Set(batch.map(\.id))
        var last: [Int: Arrival] = [:]
        for arrival in batch {
            if let before = last.updateValue(arrival, forKey: arrival.group), before.event >= arrival.event,
                renewedAt == 0
            {
                found.append("got event \(arrival.event) behind event \(before.event) of its group")
            }
        }
        let mayBeOutdated: Bool = end.time + Self.drift >= receive.start.time + receive.timeout
        for id in open where !ids.contains(id) {
            guard let other = messages[id], !other.isLoose, case .notAsked = other.deletion, other.openDeletions == 0,
                let arrival = last[other.first.group],
                !mayBeOutdated || groupSteps[arrival.group, default: 0] < receive.start.step
            else { continue }
            // As in SQS, a message may be received again while later ones of its batch are in flight.
            if other.isHidden(at: end), other.first.event < arrival.event || arrival.count == 1 {
                found.append("got event \(arrival.event) while event \(other.first.event) of its group was in flight")
            } else if other.first.event < arrival.event, other.firstStep > renewedAt {
                found.append("got event \(arrival.event) before event \(other.first.event) of its group was deleted")
            }
        }
    }

    func willDelete(_ id: MessageID) { messages[id]?.openDeletions += 1 }

    /// `isAcknowledged` is false if the receipt was refused, and nil if the outcome is unknown. `received` is when the receive began.
    func deleted(_ id: MessageID, isAcknowledged: Bool?, received: Moment, at end: Moment) {
        guard var message = messages[id] else { return }
        defer { messages[id] = message }
        message.openDeletions -= 1
        guard isAcknowledged != false else { return }
        undeleted.remove(message.first.event)
        if case .acknowledged = message.deletion { return }
        guard isAcknowledged == true, restoredAt < received.step else {
            message.deletion = .possible(step: end.step)
            return
        }
        message.deletion = .acknowledged(step: end.step, isFinal: message.isHidden(at: end))
        open.removeAll { $0 == id }
    }

    func willChangeVisibility(of id: MessageID, to timeout: Duration, at start: Moment) {
        guard var message = messages[id] else { return }
        let until: Duration = start.time + timeout
        message.openChanges += 1
        message.changed = (min(until, message.changed?.until ?? until), start.step)
        message.latest.until = min(message.latest.until, until)
        message.durable.until = min(message.durable.until, until)
        messages[id] = message
    }

    func changedVisibility(of id: MessageID, to timeout: Duration, isDone: Bool, from start: Moment, to end: Moment) {
        guard var message = messages[id] else { return }
        message.openChanges -= 1
        // If the message was hidden throughout, no receive can have set another time.
        if isDone, message.openChanges == 0, message.changed?.step == start.step, message.seen.step < start.step,
            message.isHidden(at: end)
        {
            message.latest.until = start.time + timeout
        }
        message.changed?.step = end.step
        messages[id] = message
    }

    /// Before a rewind is asked for. Returns what to call with whether it is known to have succeeded.
    func willRewind() -> (Bool) -> Void {
        step += 1
        let start: Int = step
        renewedAt = .max
        loosen()
        return { [self] hasSucceeded in
            step += 1
            renewedAt = step
            if hasSucceeded { replaced = (start, step) }
        }
    }

    /// After the restore of a cell that has the queue or the bus.
    func restored(hasQueue: Bool) {
        step += 1
        renewedAt = max(renewedAt, step)
        restoredAt = step
        loosen()
        guard hasQueue else { return }
        open = messages.sorted {
            ($0.value.firstStep, $0.value.first.event) < ($1.value.firstStep, $1.value.first.event)
        }
        .map(\.key)
        for id in open {
            messages[id]?.latest = Hiding()
            messages[id]?.durable = Hiding()
            messages[id]?.deletion = .possible(step: step)
        }
    }

    private func loosen() {
        for id in open { messages[id]?.isLoose = true }
    }
}
