import Accounting
import Authorization
import Delivery
import EventModel
import KeyManagement
import SansIO
import Scheduler
import StorePorts

/// Makes the occurrences of one call of ``EventRouter/run(_:completion:)`` durable.
///
/// The occurrence of a rule is an event on the default bus. That of a schedule is a delivery for the schedule's target.
final class OccurrenceRun {
    /// A delivery on its way into the intake journal.
    private struct Entry {
        /// The place of the occurrence in the call.
        var index: Int
        var record: IntakeRecord
        var bus: BusAddress
        var key: UInt64
    }

    private let occurrences: [Occurrence]
    private var outcomes: [OccurrenceOutcome]
    private let intake: BusIntake
    private let targets: TargetDispatcher
    private let ruleSchedules: RuleSchedules
    private let scheduledTargets: ScheduledTargets
    private var context: RouterContext { intake.context }
    private let held = HeldDeliveries()
    /// The writes that are under way, and one more until all have begun.
    private var open = 1
    private let completion: (_ outcomes: [OccurrenceOutcome], _ release: @escaping () -> Void) -> Void
    /// The most bytes of one write, unless a single payload is longer.
    private static let writeBytes = 1 << 20

    init(
        _ occurrences: [Occurrence],
        intake: BusIntake,
        targets: TargetDispatcher,
        ruleSchedules: RuleSchedules,
        scheduledTargets: ScheduledTargets,
        completion: @escaping (_ outcomes: [OccurrenceOutcome], _ release: @escaping () -> Void) -> Void
    ) {
        self.occurrences = occurrences
        self.intake = intake
        self.targets = targets
        self.ruleSchedules = ruleSchedules
        self.scheduledTargets = scheduledTargets
        self.completion = completion
        outcomes = occurrences.map { _ in .taken }
    }

    func start() {
        var ofRules: [Int] = []
        var ofSchedules: [Int] = []
        for (index, occurrence) in occurrences.enumerated() {
            if let reason = reasonToWait(occurrence) {
                outcomes[index] = .later(reason)
            } else if occurrence.address.isRule {
                ofRules.append(index)
            } else {
                ofSchedules.append(index)
            }
        }
        if !ofRules.isEmpty { putEvents(ofRules) }
        if !ofSchedules.isEmpty { findTargets(ofSchedules) }
        // Never inside the call, so that the driver need not expect it there.
        _ = context.clock.schedule(after: .zero, for: .node) { [self] in end() }
    }

    private func end() {
        open -= 1
        guard open == 0 else { return }
        for (occurrence, outcome) in zip(occurrences, outcomes) {
            guard case .refused(let reason) = outcome else { continue }
            context.notice(.scheduleRefused(schedule: occurrence.address.arn, reason: reason))
        }
        completion(outcomes) { [held] in held.release() }
    }

    private func reasonToWait(_ occurrence: Occurrence) -> String? {
        if !context.isServing { return "the node is starting or stopping" }
        if context.isDraining { return "the node is draining" }
        if context.isPaused(occurrence.address.account) { return "the account is moving, or another cell hosts it" }
        return intake.hasRoom() ? nil : "too much is being written now"
    }

    /// Puts the events of scheduled rules to their buses (spec: patterns §8.4).
    private func putEvents(_ indices: [Int]) {
        var batch = IntakeBatch(now: context.clock.now, capacity: indices.count)
        var taken: [Int] = []
        for index in indices {
            let occurrence = occurrences[index]
            let verdict = context.clock.turns.run(for: .account(occurrence.address.account), as: "schedules") {
                put(occurrence, into: &batch)
            }
            switch verdict {
            case .taken: taken.append(index)
            case .unmatched, .duplicate: break
            case .refused(let refusal): outcomes[index] = Self.outcome(of: refusal)
            }
        }
        guard !taken.isEmpty else { return }
        open += 1
        intake.append(batch, held: held) { [self] result in
            if case .failure(let error) = result { fail(taken, error) }
            end()
        }
    }

    private func put(_ occurrence: Occurrence, into batch: inout IntakeBatch) -> IntakeVerdict {
        let address = occurrence.address
        let bus = BusAddress(address)
        guard let rule = occurrence.rule(in: context.catalog.state) else {
            // The driver was not told of a change, because the node ended before.
            ruleSchedules.note([address])
            return .refused(.unknownBus)
        }
        let sender = EventSender(
            subject: .service(name: ServicePrincipal.events, sourceARN: address.arn, sourceAccount: address.account),
            name: address.arn,
            isRule: true,
            isRoot: false,
            origin: .service(sourceARN: address.arn, account: address.account)
        )
        let path = IntakePath(to: bus, by: sender)
        path.scheduledTargets = rule.targets.map(\.key)
        // The account has asked for the event itself.
        path.asksPolicies = false
        path.isFromNode = true
        path.isRedrive = occurrence.isRedrive
        let head = StoredEvent.head(traceHeader: "")
        let event = ArrivingEvent(bytes: occurrence.event(after: head), start: head.count, id: occurrence.eventID)
        return intake.take(event, by: path, into: &batch)
    }

    private static func outcome(of refusal: IntakeRefusal) -> OccurrenceOutcome {
        switch refusal {
        case .unknownBus: .refused("the rule is gone, disabled, or has another schedule now")
        case .key(let fault): .refused(fault.detail)
        case .tooComplex: .refused(IntakeRefusal.complexityReason)
        case .unreadable: .refused("the event cannot be read back")
        case .denied(let failure), .loop(let failure): .refused(failure.message.withoutQuotes)
        case .queueFull(let target): .later("the queue for \(target) is full")
        case .overQuota(let excess): .later(excess.description)
        case .notHosted, .pending, .underWay, .later: .later("the account is moving, or another cell hosts it")
        }
    }

    /// Finds the target revisions of schedules, and creates those that are missing.
    private func findTargets(_ indices: [Int]) {
        var found: [(index: Int, input: String?)] = []
        var wanted: [(target: ScheduledTarget, definition: JSONObject)] = []
        for index in indices {
            let address = occurrences[index].address
            guard let definition = occurrences[index].deliveryFields else {
                outcomes[index] = .refused("the schedule has no target")
                continue
            }
            let key = ScheduleKey(occurrences[index])
            if let fault = key.flatMap({ context.keys.fault(of: $0.arn) }), fault.isFinal {
                outcomes[index] = .refused(fault.message)
                continue
            }
            found.append((index, occurrences[index].schedule.members["Target"]?.object?["Input"]?.string))
            let rule = TargetRevision.rule(ofGroup: address.group)
            wanted.append((ScheduledTarget(bus: BusAddress(address), rule: rule, definition: definition), definition))
        }
        guard !found.isEmpty else { return }
        open += 1
        scheduledTargets.use(wanted) { [self] result in
            switch result {
            case .failure(let error): fail(found.map(\.index), error)
            case .success(let keys): store(found, keys)
            }
            end()
        }
    }

    /// Writes the deliveries whose account has room for them.
    private func store(_ found: [(index: Int, input: String?)], _ keys: [UInt64?]) {
        let now = context.clock.now
        var part: [Entry] = []
        var bytes = 0
        for ((index, input), key) in zip(found, keys) {
            guard let key else {
                outcomes[index] = .later("the account is moving")
                continue
            }
            let occurrence = occurrences[index]
            let event = StoredOccurrence(occurrence).encoded(payload: occurrence.payload(input: input))
            if let reason = reasonToWait(event.count, key, occurrence, beside: bytes) {
                outcomes[index] = .later(reason)
                scheduledTargets.release(key)
                continue
            }
            if bytes > 0, bytes + event.count > Self.writeBytes {
                append(part, bytes)
                (part, bytes) = ([], 0)
            }
            let record = IntakeRecord(acceptedAt: now, event: event, targets: [key])
            part.append(Entry(index: index, record: record, bus: BusAddress(occurrence.address), key: key))
            bytes += event.count
        }
        if !part.isEmpty { append(part, bytes) }
    }

    /// Why a delivery cannot be written now. If it can, it counts for its account until ``finish(_:_:_:_:)``.
    private func reasonToWait(_ size: Int, _ key: UInt64, _ occurrence: Occurrence, beside bytes: Int) -> String? {
        guard intake.hasRoom(beside: bytes) else { return "too much is being written now" }
        if let full = targets.fullTarget(among: [key]) { return "the queue for \(full) is full" }
        let usage = context.ledger[occurrence.address.account]
        if let excess = usage.excess(storing: occurrence.isRedrive ? 0 : size) ?? usage.excess(writing: size) {
            return excess.description
        }
        usage.store(size)
        usage.write(size)
        return nil
    }

    private func append(_ entries: [Entry], _ bytes: Int) {
        let records = entries.map(\.record)
        context.appending.add(records, bytes: bytes, byTarget: targets.refusesNew)
        let write = context.writes.begin()
        open += 1
        context.store.append(records, settling: []) { [self] result in
            switch result {
            case .failure(let error)
            where error.code == .full && entries.allSatisfy({ occurrences[$0.index].isRedrive }):
                return targets.delivery.enqueue(records) { [self] result in
                    switch result {
                    case .failure(let error): fail(entries.map(\.index), error)
                    case .success: for entry in entries { context.books[entry.bus, default: BusBook()].created += 1 }
                    }
                    Self.finish(entries, bytes, write, targets, scheduledTargets)
                    end()
                }
            case .failure(let error):
                context.notice(.storeFailed(error))
                fail(entries.map(\.index), error)
                Self.finish(entries, bytes, write, targets, scheduledTargets)
            case .success(let sequences):
                for entry in entries { context.books[entry.bus, default: BusBook()].created += 1 }
                // Not `self`, which refers to what is held.
                held.hold { [targets, scheduledTargets] in
                    targets.delivery.accept(records, sequences)
                    Self.finish(entries, bytes, write, targets, scheduledTargets)
                }
            }
            end()
        }
    }

    /// Ends what counts while deliveries are written and held.
    private static func finish(
        _ entries: [Entry],
        _ bytes: Int,
        _ write: Int,
        _ targets: TargetDispatcher,
        _ scheduledTargets: ScheduledTargets
    ) {
        let context = targets.context
        context.appending.remove(bytes: bytes)
        if targets.refusesNew { context.appending.removeSizes(of: entries.map(\.record)) }
        for entry in entries {
            let usage = context.ledger[entry.bus.account]
            usage.store(-entry.record.event.count)
            usage.write(-entry.record.event.count)
            scheduledTargets.release(entry.key)
        }
        context.writes.end(write)
    }

    private func fail(_ indices: [Int], _ error: StoreError) {
        for index in indices {
            outcomes[index] = error.code == .tooLarge ? .refused(error.reason) : .later(error.reason)
        }
    }
}
