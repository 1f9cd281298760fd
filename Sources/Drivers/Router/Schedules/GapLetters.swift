import Accounting
import Delivery
import EventModel
import Letters
import Queues
import SansIO
import Scheduler
import StorePorts

/// Keeps a letter for each gap of a schedule and each of its targets.
///
/// The letter is that of the gap's last occurrence, so a redrive runs that one. It skips the dead-letter queue, because no delivery
/// has failed.
final class GapLetters {
    /// Letters for one queue, with the places of their gaps.
    private struct Write {
        let queue: QueueKey
        var letters: [QueueDelivery] = []
        var places: [Int] = []
        var bytes: Int = 0
    }

    private let missed: [MissedOccurrences]
    private let intake: BusIntake
    private let targets: TargetDispatcher
    private var context: RouterContext { intake.context }
    private var areDone: [Bool]
    private var writes: [Write] = []
    /// The latest write to each queue.
    private var latest: [QueueKey: Int] = [:]
    private var bytes: Int = 0

    private static let writeBytes: Int = 1 << 20

    init(_ missed: [MissedOccurrences], intake: BusIntake, targets: TargetDispatcher) {
        self.missed = missed
        self.intake = intake
        self.targets = targets
        areDone = missed.map { _ in true }
    }

    /// Completes with whether each gap is done with.
    func keep(completion: @escaping ([Bool]) -> Void) {
        context.clock.inPieces(Array(missed.indices)[...], for: .node, of: 64) { [self] place in
            areDone[place] = add(place)
        } then: { [self] in
            // One more than the writes, so that the completion never runs inside the call.
            var open: Int = writes.count + 1
            let end: () -> Void = { [self] in
                open -= 1
                if open == 0 { completion(areDone) }
            }
            for write in writes { perform(write, then: end) }
            _ = context.clock.schedule(after: .zero, for: .node, end)
        }
    }

    /// Returns false if the gap has to wait. Otherwise its letters count for their account until they are written.
    private func add(_ place: Int) -> Bool {
        let account: AccountID = missed[place].last.address.account
        guard targets.keptLetters.isEnabled(for: account) else { return true }
        guard context.isServing, !context.isDraining, !context.isPaused(account), intake.hasRoom(beside: bytes) else {
            return false
        }
        let letters: [(queue: QueueKey, letter: QueueDelivery)] = letters(of: missed[place])
        let usage: AccountUsage = context.ledger[account]
        guard usage.excess(storing: letters.reduce(0) { $0 + $1.letter.payload.count }) == nil else { return false }
        for (queue, letter) in letters {
            if latest[queue].map({ writes[$0].bytes >= Self.writeBytes }) ?? true {
                latest[queue] = writes.count
                writes.append(Write(queue: queue))
            }
            guard let index = latest[queue] else { preconditionFailure("the queue has a write") }
            writes[index].letters.append(letter)
            writes[index].places.append(place)
            writes[index].bytes += letter.payload.count
            bytes += letter.payload.count
            usage.store(letter.payload.count)
        }
        return true
    }

    private func perform(_ write: Write, then: @escaping () -> Void) {
        let number: Int = context.writes.begin()
        targets.keptLetters.keep(write.letters, in: write.queue) { [self] result in
            context.writes.end(number)
            context.ledger[write.queue.account].store(-write.bytes)
            if case .failure(let error) = result {
                context.warn("schedules wait until their missed occurrences can be kept", ["reason": error.message])
                for place in write.places { areDone[place] = false }
            }
            then()
        }
    }

    private func letters(of missed: MissedOccurrences) -> [(queue: QueueKey, letter: QueueDelivery)] {
        let occurrence: Occurrence = missed.last
        let receivers: [RuleTarget] = receivers(of: occurrence).filter {
            context.keys.source(of: $0)?.fault?.isFinal != true
        }
        guard !receivers.isEmpty else { return [] }
        let input: String? = occurrence.schedule.members["Target"]?.object?["Input"]?.string
        let event: [UInt8] =
            occurrence.address.isRule
            ? occurrence.event(after: StoredEvent.head(traceHeader: ""), standingFor: missed.gap)
            : StoredOccurrence(occurrence).encoded(payload: occurrence.payload(input: input))
        let failure: DeliveryFailure = .permanent(ScheduleGap.code, missed.gap.text)
        return receivers.map { target in
            let ref: DeliveryRef = DeliveryRef(event: context.store.nextSequence(), target: target.revision.target.key)
            let attempt: DeliveryAttempt = DeliveryAttempt(unstored: event, ref: ref, at: context.clock.now)
            var letter: QueueDelivery = LetterForm(target: target, dispatcher: targets)
                .keptMessage(of: DeadLetter(unattempted: attempt, failure: failure), after: nil)
            letter.attributes += missed.gap.attributes
            return (targets.keptPartition(of: target), letter)
        }
    }

    /// Empty for a rule that is gone, disabled, or has another schedule now.
    private func receivers(of occurrence: Occurrence) -> [RuleTarget] {
        let bus: BusAddress = BusAddress(occurrence.address)
        if occurrence.address.isRule {
            return occurrence.rule(in: context.catalog.state)?.targets.compactMap { targets.ruleTarget($0.key) } ?? []
        }
        guard let definition = occurrence.deliveryFields else { return [] }
        let target: Target = Target(
            key: 0,
            id: "schedule",
            arn: definition["Arn"]?.string ?? "",
            definition: definition
        )
        let rule: String = TargetRevision.rule(ofGroup: occurrence.address.group)
        let revision: TargetRevision = TargetRevision(bus: bus, rule: rule, target: target)
        return [RuleTarget(revision, events: targets.kinds.events(of: bus.account))]
    }
}

extension ScheduleGap {
    fileprivate var text: String {
        let (from, until) = (CivilTime(first).iso8601, CivilTime(last).iso8601)
        guard count > 1 else { return "1 occurrence was missed, at \(from). A redrive runs it." }
        return
            "\(isCut ? "More than " : "")\(count) occurrences were missed, from \(from) to \(until). A redrive runs the last one."
    }

    fileprivate var attributes: [(name: String, value: String)] {
        [
            ("MISSED_FROM", CivilTime(first).iso8601), ("MISSED_UNTIL", CivilTime(last).iso8601),
            ("MISSED_COUNT", "\(count)"),
        ]
    }
}
