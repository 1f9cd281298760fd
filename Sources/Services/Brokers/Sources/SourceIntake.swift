import Accounting
import Delivery
import DequeModule
import EventModel
import MQTT
import Router
import SansIO
import ServiceKit
import StorePorts

/// Takes the messages of one source into its bus, and acknowledges each when it is durable, dead-lettered or counted.
///
/// One write is in flight at a time, so that a failed one cannot be overtaken. The next one begins when it ends, with all that has
/// arrived meanwhile. The connection limits the unacknowledged messages, and so the memory here.
final class SourceIntake {
    private struct Arrival {
        let received: ReceivedMessage
        let trail: MessageTrail
        /// Whether it is a possible echo that has made too many rounds.
        let isLooping: Bool
    }

    private typealias Rejected = (arrival: Arrival, rejection: MessageRejection)

    /// Why nothing can be written now. `time` is when to try again, if that is known.
    struct Delay: Error {
        let reason: String
        var time: Duration?
    }

    /// The most for one turn of the shard.
    private static let batchLimit: (messages: Int, bytes: Int) = (512, 256 << 10)
    private static let pauses: ClosedRange<Duration> = .milliseconds(10)...(.seconds(1))
    /// A shorter delay is ordinary flow control.
    private static let noticeableDelay: Duration = .seconds(1)
    /// How long messages that cannot be written may keep memory that others need.
    private static let holdingPatience: Duration = .seconds(30)
    /// How long a loop, or an overflow of the echo memory, counts as a problem.
    private static let loopNotice: Duration = .seconds(3_600)

    var route: SourceRoute
    let activity: BrokerSourceActivity
    /// Called when a write has ended, before the next one begins.
    var onWritten: () -> Void = {}
    /// Called while messages have waited for long, if the broker would send all of them again.
    var onStuck: () -> Void = {}
    var acknowledge: ([ReceivedMessage.Receipt]) -> Void = { _ in }
    private(set) var isWriting: Bool = false

    private let ports: SourcePorts
    private let echoes: EchoMemory
    private var clock: SteadyClock { ports.context.clock }
    private var waiting: Deque<Arrival> = []
    private var rejected: [Rejected] = []
    private var detail: MessageDetail = MessageDetail()
    /// Counts the ends of connections, so that the result of a write knows whether its messages still wait for it.
    private var generation: UInt64 = 0
    private var hasTurn: Bool = false
    private var hold: (reason: String, since: Timestamp)?
    private var retry: TimerToken?
    private var allowance: SourceAllowance = SourceAllowance()
    /// When a message last arrived, or a write ended.
    private var activeAt: Timestamp = .zero
    private var loopedAt: Timestamp?

    init(_ route: SourceRoute, ports: SourcePorts, echoes: EchoMemory, total: BrokerSourceActivity) {
        (self.route, self.ports, self.echoes) = (route, ports, echoes)
        activity = BrokerSourceActivity(total: total)
    }

    /// Why the messages stay at the broker; nil while they flow.
    var obstacle: String? { hold.flatMap { clock.now - $0.since >= Self.noticeableDelay ? $0.reason : nil } }

    var problems: [String] {
        let notices = [
            (
                loopedAt,
                "A loop with a destination was cut. Give both the same Url and the Dialect of the broker, or use MQTT 5 for both"
            ),
            (
                echoes.subscribers[route.key]?.overflowedAt,
                "Too many echoes were outstanding, so some may have entered the bus again. Use MQTT 5 at both ends"
            ),
        ]
        let recent = notices.compactMap { time, text in time.flatMap { clock.now - $0 < Self.loopNotice ? text : nil } }
        return (obstacle.map { [$0] } ?? []) + recent
    }

    /// The silence before messages that `areLate` does not prove that they are no echoes.
    func receive(_ messages: [ReceivedMessage], areLate: Bool) {
        var ignored: [ReceivedMessage.Receipt] = []
        let idleSince = areLate || isWriting || !waiting.isEmpty || !rejected.isEmpty ? clock.now : activeAt
        activeAt = clock.now
        for received in messages {
            var (trail, isLooping) = (echoes.trail(of: received.message, at: route.key), false)
            if trail.isEmpty, let rounds = echoes.rounds(of: received.message, at: route.key, idleSince: idleSince) {
                trail = MessageTrail(rounds: rounds, at: clock.wall, using: &ports.context.generator)
                isLooping = rounds >= MessageTrail.maximumRounds
                if isLooping { loopedAt = clock.now }
            }
            if trail.isEcho(on: route.busARN) {
                activity.noteEcho()
                ignored.append(received.receipt)
            } else {
                waiting.append(Arrival(received: received, trail: trail, isLooping: isLooping))
            }
        }
        if !ignored.isEmpty { acknowledge(ignored) }
        proceed()
    }

    /// Forgets what is not being written, because the connection has ended. The broker sends it again.
    func abandon() {
        generation += 1
        noteLosses(among: waiting + rejected.map(\.arrival))
        (waiting, rejected, hold) = ([], [], nil)
        if let retry = retry.take() { clock.cancel(retry) }
    }

    /// A broker does not repeat messages with QoS 0.
    private func noteLosses(among arrivals: some Sequence<Arrival>) {
        let rejection = MessageRejection(
            .disconnected,
            "The message has QoS 0, and its connection ended while it waited."
        )
        for arrival in arrivals where arrival.received.message.qos == 0 {
            activity.note(rejection, topic: arrival.received.message.topic, isDeadLettered: false, at: clock.wall)
        }
    }

    private func proceed() {
        guard !isWriting, !hasTurn, retry == nil, !waiting.isEmpty || !rejected.isEmpty else { return }
        hasTurn = true
        clock.runOrYield(for: .account(route.key.account), as: "MQTT source") { [weak self] in
            guard let self else { return }
            hasTurn = false
            if !rejected.isEmpty { writeLetters() } else if !waiting.isEmpty { writeEvents() }
        }
    }

    private func writeEvents() {
        let (context, route) = (ports.context, route)
        guard context.catalog.state.bus(route.bus) != nil else { return wait(Self.missingBus(route)) }
        guard ports.intake.hasRoom() else {
            return wait(Delay(reason: "The node is short of memory, or its disk is behind"))
        }
        let (usage, settings) = (context.ledger[route.key.account], route.record.settings)
        // Whoever created the source was allowed to put its events, so the policy of the bus need not allow them. A Deny holds.
        let denial = ports.intake.explicitDenial(
            of: route.sender,
            on: route.bus,
            source: settings.source,
            detailType: settings.detailType,
            work: context.work(of: route.key.account)
        )
        let path = IntakePath(to: route.bus, by: route.sender, bus: route.busARN)
        path.asksPolicies = false
        let origin = EventOrigin(account: route.key.account, time: clock.wall, region: route.key.region)
        var batch = IntakeBatch(now: clock.now, isWhole: true, capacity: min(waiting.count, Self.batchLimit.messages))
        context.lastLiveEvent = batch.now
        var (taken, refused, lastID): ([Arrival], [Rejected], String) = ([], [], "")
        var (bytes, delay): (Int, Delay?) = (0, nil)
        while let arrival = waiting.first, taken.count + refused.count < Self.batchLimit.messages,
            bytes < Self.batchLimit.bytes, !batch.isRunningLow
        {
            let message = arrival.received.message
            let size = message.topic.utf8.count + message.payload.count
            if let (time, excess) = allowance.cover(size, from: usage, now: batch.now) {
                delay = Delay(reason: excess.description, time: time)
                break
            }
            let id = EventID.make(using: &context.generator)
            do throws(MessageRejection) {
                if let denial { throw MessageRejection(.denied, denial) }
                if arrival.isLooping { throw Self.loop }
                let event = try route.event(of: message, trail: arrival.trail, id: id, origin: origin, detail: &detail)
                if case .refused(let refusal) = ports.intake.take(event, by: path, into: &batch) {
                    delay = try Self.delay(for: refusal, on: route)
                    break
                }
                taken.append(arrival)
                lastID = id
            } catch {
                refused.append((arrival, error))
            }
            bytes += size
            allowance.spend(size)
            waiting.removeFirst()
        }
        if detail.bytes.capacity > 16 << 10 { detail = MessageDetail() }
        if let delay, taken.isEmpty, refused.isEmpty { return wait(delay) }
        rejected = refused
        append(batch, of: taken, lastID: lastID)
    }

    private func append(_ batch: IntakeBatch, of taken: [Arrival], lastID: String) {
        guard !taken.isEmpty else { return proceed() }
        isWriting = true
        ports.intake.append(batch) { [self, generation] result in
            var delay: Delay?
            switch result {
            case .success:
                activity.noteEvents(taken.count, lastID: lastID, at: clock.wall)
                if generation == self.generation { acknowledge(taken.map(\.received.receipt)) }
            case .failure where generation != self.generation: noteLosses(among: taken)
            case .failure(let error):
                waiting.prepend(contentsOf: taken)
                delay = Delay(reason: "The events cannot be stored: \(error.reason)")
            }
            endWrite(delay)
        }
    }

    private func writeLetters() {
        let (letters, route) = (rejected, route)
        (rejected, isWriting) = ([], true)
        // The letters are copies, and their write may outlast the connection.
        let bytes: Int = letters.reduce(0) { $0 + $1.arrival.received.message.weight }
        let copies: MemoryReservation = ports.context.ledger[route.key.account].memory.charge(bytes, for: .messages)
        SourceLetters(route: route, ports: ports).write(letters.map { ($0.arrival.received.message, $0.rejection) }) {
            [self, generation] outcome in
            copies.resize(to: 0)
            let isCurrent = generation == self.generation
            var refusal: String?
            switch outcome {
            case .written: break
            case .kept:
                ports.log(
                    .warning,
                    "an MQTT source kept unusable messages",
                    of: route,
                    reason: letters.last?.rejection.withoutQuotes ?? ""
                )
            case .refused(let reason): refusal = reason
            case .delayed(let reason):
                if isCurrent { rejected = letters } else { noteLosses(among: letters.map(\.arrival)) }
                return endWrite(isCurrent ? Delay(reason: reason) : nil)
            }
            for (arrival, rejection) in letters {
                activity.note(
                    rejection,
                    topic: arrival.received.message.topic,
                    isDeadLettered: outcome == .written,
                    at: clock.wall
                )
            }
            if let refusal, let last = letters.last {
                let reason = "\(last.rejection.withoutQuotes) \(refusal)."
                ports.log(.error, "an MQTT source dropped unusable messages", of: route, reason: reason)
            }
            if isCurrent { acknowledge(letters.map(\.arrival.received.receipt)) }
            endWrite(nil)
        }
    }

    private func endWrite(_ delay: Delay?) {
        (isWriting, activeAt) = (false, clock.now)
        if let delay { wait(delay) } else { hold = nil }
        onWritten()
        proceed()
    }

    /// The pause grows with the time that the obstacle has lasted.
    private func wait(_ delay: Delay) {
        let since = hold?.since ?? clock.now
        hold = (delay.reason, since)
        if let obstacle { ports.log(.warning, "an MQTT source takes no messages", of: route, reason: obstacle) }
        let pause = delay.time ?? max(Self.pauses.lowerBound, clock.now - since)
        retry = clock.schedule(after: min(pause, Self.pauses.upperBound), for: .account(route.key.account)) {
            [weak self] in
            self?.retry = nil
            // An obstacle with a known end is a rate, at which the messages do advance.
            if delay.time == nil, self?.isStuck(since: since) == true { self?.onStuck() }
            self?.proceed()
        }
    }

    private func isStuck(since: Timestamp) -> Bool {
        clock.now - since >= Self.holdingPatience && waiting.allSatisfy { $0.received.message.qos > 0 }
            && rejected.allSatisfy { $0.arrival.received.message.qos > 0 }
    }

    private static var loop: MessageRejection {
        let rounds = MessageTrail.maximumRounds
        return MessageRejection(.loop, "The message seems to have come back from a destination \(rounds) times.")
    }

    private static func missingBus(_ route: SourceRoute) -> Delay { Delay(reason: route.missingBus) }

    /// Throws if the message would be refused again whenever it came.
    static func delay(for refusal: IntakeRefusal, on route: SourceRoute) throws(MessageRejection) -> Delay {
        switch refusal {
        case .unknownBus: missingBus(route)
        case .notHosted, .pending, .underWay: Delay(reason: "The account is moving")
        case .later(let time, let excess): Delay(reason: excess?.description ?? "The bus is busy", time: time)
        case .queueFull(let target): Delay(reason: "The queue for \(target) is full")
        case .overQuota(let excess): Delay(reason: excess.description)
        case .key(let fault): Delay(reason: "The key of the bus \(fault.summary)")
        case .denied(let failure), .loop(let failure): throw MessageRejection(.denied, failure.message.withoutQuotes)
        case .unreadable: throw MessageRejection(.unreadable, "The event cannot be read.")
        case .tooComplex: throw MessageRejection(.tooComplex, IntakeRefusal.complexityReason)
        }
    }
}
