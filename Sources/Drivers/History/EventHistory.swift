import Accounting
import Arrivals
import Delivery
import EventModel
import EventPattern
import Queues
import RetainedModel
import RuleCatalog
import SansIO
import StorePorts

/// Writes down what becomes of each event, for `busbar explain`.
///
/// This costs an event little: facts are a few bytes in memory, and a thread of the node compresses and writes whole blocks of them.
/// It belongs to the shard of the router.
public final class EventHistory {
    private let port: any HistoryPort
    private let clock: any ClockPort
    private let memory: MemoryLedger
    private let events = HistoryWriter()
    private let troubles = HistoryWriter()
    private var timer: TimerToken?
    /// The excerpt of the event that was matched last.
    package var latest = EventExcerpt()
    /// The last failure of targets that fail, also of deliveries that wait because of the others.
    package private(set) var failures: [UInt64: LastFailure] = [:]

    package struct LastFailure {
        package var code: String
        package var message: QuotingText
        package var at: Timestamp
        package var isNodeProblem: Bool
    }

    /// Facts wait in memory for at most so long.
    private static let delay = Duration.seconds(1)
    /// The most targets whose last failure is known.
    private static let maximumFailures = 1_000

    /// Creates a history.
    public init(_ port: any HistoryPort, clock: any ClockPort, memory: MemoryLedger) {
        self.memory = memory
        self.port = port
        self.clock = clock
    }

    /// Gives all facts to the port.
    public func flush() {
        if let timer { clock.cancel(timer) }
        timer = nil
        if !events.isEmpty { port.add(events.take(), to: .events) }
        if !troubles.isEmpty { port.add(troubles.take(), to: .troubles) }
    }

    /// A block with room for the next fact.
    @inline(__always) private func room(in writer: HistoryWriter, for part: HistoryPart) {
        if writer.isFull { port.add(writer.take(), to: part) }
        if writer.isEmpty { begin(writer) }
    }

    private func begin(_ writer: HistoryWriter) {
        let now = clock.now
        writer.begin(now: now, wall: clock.wallTime(of: now))
        guard timer == nil else { return }
        timer = clock.schedule(after: Self.delay, for: .node) { [self] in
            timer = nil
            flush()
        }
    }

    /// Finds the facts that answer a question, in the order in which they were written.
    package func find(
        _ question: HistoryQuestion,
        in part: HistoryPart,
        for owner: WorkOwner,
        completion: @escaping ([HistoryFact], HistoryFindings) -> Void
    ) {
        // All that an account may hold, because the size of the findings is not known before the search.
        let bytes: Int = memory.limits[.searches] / 2
        guard let account = owner.account else { return search(question, in: part, bytes: bytes, nil, completion) }
        memory[account].reserve(bytes, for: .searches) { [weak self] reserved in
            self?.search(question, in: part, bytes: bytes, reserved, completion)
        }
    }

    /// Reads blocks, the newest first. Their memory counts for the account until `completion` calls its second argument.
    package func read(
        _ scan: HistoryScan,
        for account: AccountID,
        completion: @escaping (HistoryPage, _ release: @escaping () -> Void) -> Void
    ) {
        // Each member of a cell may send as much as the scan asks for.
        let bytes: Int = min(memory.limits[.searches] / 2, 8 * (scan.bytes + HistoryWriter.blockBytes))
        memory[account].reserve(bytes, for: .searches) { [weak self] reserved in
            guard let self else { return }
            flush()
            port.read(scan, within: ReadReservation(bytes: bytes, in: reserved)) { page in
                reserved.resize(to: page.blocks.reduce(0) { $0 + $1.bytes.count })
                completion(page) { reserved.resize(to: 0) }
            }
        }
    }

    private func search(
        _ question: HistoryQuestion,
        in part: HistoryPart,
        bytes: Int,
        _ reserved: MemoryReservation?,
        _ completion: @escaping ([HistoryFact], HistoryFindings) -> Void
    ) {
        let reservation: ReadReservation = reserved.map { ReadReservation(bytes: bytes, in: $0) } ?? .node(bytes: bytes)
        flush()
        port.find(question.keys, in: part, within: reservation) { [clock] findings in
            reserved?.resize(to: findings.blocks.reduce(0) { $0 + $1.count })
            var rest = findings
            rest.blocks = []
            var facts: [HistoryFact] = []
            clock.inPieces(findings.blocks[...], for: reservation.owner, of: 1) { block in
                facts += question.facts(in: block)
            } then: {
                reserved?.resize(to: 0)
                completion(facts, rest)
            }
        }
    }
}

/// Events on their way into a bus.
extension EventHistory {
    /// Notes that a bus has taken in an event. `isLikeLast` says that the event before came by the same path at the same time, and has
    /// the same targets.
    package func note(
        _ event: NotedEvents.Event,
        by path: IntakePath,
        at time: Timestamp,
        sequence: UInt64,
        targets: [UInt64],
        isLikeLast: Bool
    ) {
        let block = events.block
        room(in: events, for: .events)
        let isLikeLast = isLikeLast && events.block == block
        var (bus, sender) = (0, 0)
        if !isLikeLast { (bus, sender) = (events.number(of: path.bus), events.number(of: path.sender.name)) }
        events.begin(.event)
        events.put(fixed: event.fingerprint)
        events.put(isLikeLast ? HistoryFact.Event.isLikeLast : 0)
        if !isLikeLast {
            events.put(time)
            events.put(UInt64(bus))
            events.put(UInt64(sender))
            // Whoever has more targets finds the others by their attempts.
            let shown = targets.prefix(512)
            events.put(UInt64(shown.count))
            for target in shown { events.put(target) }
        }
        if !targets.isEmpty {
            events.put(signed: Int64(bitPattern: sequence &- events.lastSequence))
            events.lastSequence = sequence
        }
        events.put(rest: event.excerpt)
        events.end()
    }

    /// Notes that a bus has taken in the event that was matched last, and that no rule matches it.
    package func note(_ event: ArrivingEvent, by path: IntakePath, at time: Timestamp) {
        let fingerprint = HistoryKey.fingerprint(of: event.bytes, from: event.start)
        latest.text.withUnsafeBytes { excerpt in
            let event = NotedEvents.Event(fingerprint: fingerprint, excerpt: excerpt)
            note(event, by: path, at: time, sequence: 0, targets: [], isLikeLast: false)
        }
    }

    /// Notes that a subscriber has read events of a retained bus. It stands in the place of the bus, so that only its own account
    /// sees their stories. Nothing of an event is recorded.
    package func note(
        read attempts: [DeliveryAttempt],
        _ documents: [RetainedDocument?],
        by subscriber: String,
        from bus: String
    ) {
        var names: (block: Int, place: Int, sender: Int) = (-1, 0, 0)
        for index in attempts.indices where attempts[index].source == .log {
            guard let id = documents[index]?[.eventID] else { continue }
            let ref: DeliveryRef = attempts[index].ref
            room(in: events, for: .events)
            if names.block != events.block {
                names = (events.block, events.number(of: subscriber), events.number(of: bus))
            }
            events.begin(.event)
            events.put(fixed: HistoryKey.fingerprint(id))
            events.put(0)
            events.put(attempts[index].acceptedAt)
            events.put(UInt64(names.place))
            events.put(UInt64(names.sender))
            events.put(1)
            events.put(ref.target)
            events.put(signed: Int64(bitPattern: ref.event &- events.lastSequence))
            events.lastSequence = ref.event
            events.put(rest: UnsafeRawBufferPointer(start: nil, count: 0))
            events.end()
        }
    }

    /// Notes which id an event from another region has here. `former` is the number of the id that it had there.
    package func note(newID id: String, of former: UInt64, by path: IntakePath, at time: Timestamp) {
        room(in: events, for: .events)
        let (bus, sender) = (events.number(of: path.bus), events.number(of: path.sender.name))
        events.begin(.renamed)
        events.put(fixed: former)
        events.put(time)
        events.put(UInt64(bus))
        events.put(UInt64(sender))
        events.put(text: id)
        events.end()
    }

    package func note(_ reason: HistoryFact.Refusal.Reason, _ event: ArrivingEvent, by path: IntakePath) {
        let text = event.bytes[event.start...]
        let fingerprint = HistoryKey.fingerprint(of: event.bytes, from: event.start)
        note(reason, text, fingerprint, bus: path.bus, sender: path.sender.name)
    }

    /// Notes that an event did not get into a bus of this cell.
    package func note(
        _ reason: HistoryFact.Refusal.Reason,
        _ event: ArraySlice<UInt8>,
        _ fingerprint: UInt64,
        bus: String,
        sender: String
    ) {
        // There can be many of the others, which must not displace the records of failures.
        let part: HistoryPart = reason == .unknownBus ? .troubles : .events
        let writer = part == .events ? events : troubles
        room(in: writer, for: part)
        let (bus, sender) = (writer.number(of: bus), writer.number(of: sender))
        writer.begin(.refused)
        writer.put(fixed: fingerprint)
        writer.put(clock.now)
        writer.put(UInt64(bus))
        writer.put(UInt64(sender))
        writer.put(UInt64(reason.rawValue))
        var excerpt = EventExcerpt()
        excerpt.write(beginningOf: event)
        excerpt.text.withUnsafeBytes { writer.put(rest: $0) }
        writer.end()
    }

    /// Notes the former state of rules that are about to change.
    package func note(_ deltas: [CatalogDelta], before state: CatalogState) {
        for case .rule(let address, let name, _) in deltas {
            let former = (try? state.existingRule(name, on: address)).map { CatalogCoding.encode($0).bytes } ?? []
            room(in: troubles, for: .troubles)
            let bus = troubles.number(of: address.arn)
            troubles.begin(.ruleChanged)
            troubles.put(fixed: HistoryKey.fingerprint(address.arn))
            troubles.put(UInt64(bus))
            troubles.put(text: name)
            troubles.put(clock.now)
            // A longer rule reads as one that is not known.
            if former.count < HistoryWriter.factBytes - 1_024 {
                former.withUnsafeBytes { troubles.put(rest: $0) }
            } else {
                troubles.put(rest: UnsafeRawBufferPointer(start: nil, count: 0))
            }
            troubles.end()
        }
    }
}

/// Deliveries.
extension EventHistory {
    /// Notes the outcomes of attempts that began at the same time.
    package func note(
        _ results: [DeliveryResult],
        of attempts: [DeliveryAttempt],
        to place: () -> String,
        began: Timestamp
    ) {
        guard let target = attempts.first?.ref.target else { return }
        let now = clock.now
        var delivered = Delivered(
            target: target,
            began: began,
            milliseconds: UInt64(max(0, (now - began).milliseconds))
        )
        for result in results {
            // Not a copy, because most results need only two numbers.
            var attempt: DeliveryAttempt { attempts[result.index] }
            switch result.outcome {
            case .settled, .delivered:
                if attempts[result.index].attempts == 0 {
                    note(attempts[result.index].ref.event, in: &delivered, place)
                } else {
                    note(attempt, nil, place, began: began, now: now)
                }
            case .discarded:
                let reason = "there is no such bus, and strictCompatibility is set"
                note(.discarded, attempt, place, reason: reason, failure: "", at: now)
            case .failed(let failure):
                if failures[target] != nil || failures.count < Self.maximumFailures {
                    failures[target] = LastFailure(
                        code: failure.code,
                        message: failure.message,
                        at: clock.wall,
                        isNodeProblem: failure.isNodeProblem
                    )
                }
                // What this side had no room to attempt waits on, however often that happens.
                if !failure.isOwn { note(attempt, failure, place, began: began, now: now) }
            }
        }
        if delivered.isOpen { events.end() }
        if delivered.count > 0, !failures.isEmpty { failures[target] = nil }
    }

    /// Records deliveries that a target has taken without an attempt.
    package func note(gathered sequences: ArraySlice<UInt64>, by target: UInt64, place: () -> String) {
        var delivered = Delivered(target: target, began: clock.now, milliseconds: 0)
        for sequence in sequences { note(sequence, in: &delivered, place) }
        if delivered.isOpen { events.end() }
    }

    private struct Delivered {
        var target: UInt64
        var began: Timestamp
        var milliseconds: UInt64
        var isOpen = false
        var last: UInt64 = 0
        var count = 0
    }

    /// Notes a first attempt that succeeded, together with others of its batch.
    @inline(__always)
    private func note(_ sequence: UInt64, in delivered: inout Delivered, _ place: () -> String) {
        if delivered.isOpen, !events.hasRoom {
            events.end()
            delivered.isOpen = false
        }
        if !delivered.isOpen {
            room(in: events, for: .events)
            let number = events.number(ofTarget: delivered.target, place)
            events.begin(.delivered)
            events.put(UInt64(number))
            events.put(delivered.began)
            events.put(delivered.milliseconds)
            delivered.isOpen = true
            delivered.last = 0
        }
        events.put(signed: Int64(bitPattern: sequence &- delivered.last))
        delivered.last = sequence
        delivered.count += 1
    }

    /// Notes an attempt that failed, or that succeeded after others.
    private func note(
        _ attempt: DeliveryAttempt,
        _ failure: DeliveryFailure?,
        _ place: () -> String,
        began: Timestamp,
        now: Timestamp
    ) {
        room(in: troubles, for: .troubles)
        let target = troubles.number(ofTarget: attempt.ref.target, place)
        let code = troubles.number(of: failure?.code ?? "")
        let message = troubles.number(of: failure.map { String($0.message.exposed(for: .record).prefix(512)) } ?? "")
        troubles.begin(.failed)
        begin(attempt, target)
        troubles.put(began)
        troubles.put(UInt64(max(0, (now - began).milliseconds)))
        troubles.put(UInt64(attempt.attempts) + 1)
        troubles.put(UInt64(code))
        troubles.put(UInt64(message))
        troubles.end()
    }

    private func begin(_ attempt: DeliveryAttempt, _ target: Int) {
        let start = StoredEvent.Head(of: attempt.event)?.end ?? attempt.event.count
        troubles.put(fixed: HistoryKey.fingerprint(of: attempt.event, from: start))
        troubles.put(attempt.ref.event)
        troubles.put(UInt64(target))
        troubles.put(attempt.acceptedAt)
    }

    /// Notes when a delivery that failed is attempted again.
    package func note(_ ref: DeliveryRef, postponedUntil due: Timestamp) {
        room(in: troubles, for: .troubles)
        troubles.begin(.postponed)
        troubles.put(ref.event)
        troubles.put(ref.target)
        troubles.put(due)
        troubles.end()
    }

    /// Notes what became of deliveries that are given up.
    package func note(
        _ outcomes: [DeadLetterOutcome],
        of letters: [DeadLetter],
        to queue: String?,
        keptIn keptQueue: String?,
        _ place: () -> String
    ) {
        let now = clock.now
        for (letter, outcome) in zip(letters, outcomes) {
            let failure = "\(letter.failure.code): \(letter.failure.message.exposed(for: .record).prefix(400))"
            switch outcome {
            case .settled: note(.deadLettered, letter.attempt, place, reason: queue ?? "", failure: failure, at: now)
            case .kept(let reason):
                let text: String = queue == nil ? failure : "\(failure) (\(reason.prefix(400)))"
                note(.deadLettered, letter.attempt, place, reason: keptQueue ?? "", failure: text, at: now)
            case .noQueue, .refused:
                note(.dropped, letter.attempt, place, reason: outcome.reasonForDrop ?? "", failure: failure, at: now)
            case .retryLater, .keepLater: break
            }
        }
    }

    private func note(
        _ kind: HistoryFact.End.Kind,
        _ attempt: DeliveryAttempt,
        _ place: () -> String,
        reason: String,
        failure: String,
        at now: Timestamp
    ) {
        room(in: troubles, for: .troubles)
        let target = troubles.number(ofTarget: attempt.ref.target, place)
        let (reason, failure) = (troubles.number(of: reason), troubles.number(of: failure))
        troubles.begin(.ended)
        begin(attempt, target)
        troubles.put(now)
        troubles.put(UInt64(kind.rawValue))
        troubles.put(UInt64(reason))
        troubles.put(UInt64(failure))
        troubles.end()
    }

    /// Notes that the event of a dead letter goes to its target again. The letter is of the delivery `former`.
    package func note(
        repeated event: [UInt8],
        sequence: UInt64,
        to target: UInt64,
        after former: MessageKey,
        _ place: () -> String
    ) {
        room(in: troubles, for: .troubles)
        let number = troubles.number(ofTarget: target, place)
        let start = StoredEvent.Head(of: event)?.end ?? event.count
        troubles.begin(.repeated)
        troubles.put(fixed: HistoryKey.fingerprint(of: event, from: start))
        troubles.put(sequence)
        troubles.put(UInt64(number))
        troubles.put(clock.now)
        troubles.put(former.major)
        troubles.put(former.minor)
        troubles.end()
    }

    /// Notes that a queue has taken the delivery of another cell, under the id of the delivery and that of its event.
    package func note(
        delivery id: String,
        body: ArraySlice<UInt8>,
        from account: AccountID,
        as message: DeliveryRef,
        in queue: String
    ) {
        for case let fingerprint? in [HistoryKey.fingerprint(id), HistoryKey.fingerprint(ofBody: body)] {
            room(in: events, for: .events)
            let (place, sender) = (events.number(of: queue), events.number(of: HistoryKey.sender(account)))
            events.begin(.enqueued)
            events.put(fixed: fingerprint)
            events.put(clock.now)
            events.put(UInt64(place))
            events.put(UInt64(sender))
            events.put(message.event)
            events.put(message.target)
            events.end()
        }
    }

    /// Notes what happened to messages in a queue, as far as they are deliveries.
    package func note(_ consumption: QueueConsumption) {
        room(in: events, for: .events)
        let queue = events.number(of: consumption.queue)
        let (kind, next): (HistoryFact.Kind, Int) =
            switch consumption.kind {
            case .received: (.received, 0)
            case .deleted: (.deleted, 0)
            case .removed: (.removed, 0)
            case .receivedTooOften(let letters): (.receivedTooOften, events.number(of: letters))
            case .moved(let other): (.moved, events.number(of: other))
            case .polled(let outcome): (.polled, events.number(of: outcome.text))
            }
        let now = clock.now
        var rest = consumption.keys[...].drop { $0.minor == 0 || $0.major == 0 }
        while !rest.isEmpty {
            events.begin(kind)
            events.put(UInt64(queue))
            events.put(now)
            events.put(UInt64(next))
            var last = MessageKey(major: 0, minor: 0)
            while events.hasRoom, let key = rest.popFirst() {
                guard key.minor != 0, key.major != 0 else { continue }
                events.put(signed: Int64(bitPattern: key.major &- last.major))
                events.put(signed: Int64(bitPattern: key.minor &- last.minor))
                last = key
            }
            events.end()
        }
    }
}
