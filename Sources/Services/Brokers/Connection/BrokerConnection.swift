import Accounting
import DequeModule
import EventModel
import MQTT
import RetryControl
import Router
import SansIO

/// Keeps a client connected to a broker: it dials, runs an `MQTTSession`, and dials again with backoff. Sources and destinations
/// have one each.
///
/// No handler or completion runs inside a call of the owner. A connection that is released closes its stream.
public final class BrokerConnection {
    /// Work before a message is sent. It subtracts from the steps of a turn, and is called in further turns until it returns true.
    public typealias Preparation = (_ steps: inout Int) -> Bool

    private struct Publish {
        var message: MQTTMessage
        var isSuspect: Bool
        var isRefusedAtRabbitMQ: Bool
        var clearance: Clearance?
        var prepare: Preparation?
        var completion: (BrokerProblem?) -> Void
    }

    private static let backoff: RetryBackoff = RetryBackoff(base: .milliseconds(250), cap: .seconds(15))
    private static let shortestWait: Duration = .milliseconds(100)
    private static let dialTimeout: Duration = .seconds(15)
    private static let maximumWaiting: Int = 8192
    private static let stepsPerTurn: Int = 2_000_000
    private static let noticeableLag: Duration = .milliseconds(100)
    private static let work: String = "MQTT"

    /// The state, the subscriptions and the problems.
    public private(set) var status: BrokerStatus = BrokerStatus()
    /// The filters that the broker's session is known to have. Those that are no longer wanted are unsubscribed.
    public private(set) var knownFilters: [String]
    /// Receives the events.
    public var onEvent: (BrokerEvent) -> Void = { _ in }

    private let clock: any ClockPort
    private let port: any BrokerPort
    private let memory: ReadingMemory
    private let settings: () -> Result<BrokerSettings, BrokerProblem>
    private var random: SeededGenerator
    private let owner: WorkOwner
    private var stream: (any BrokerStream)?
    private var session: MQTTSession?
    /// Changes whenever a stream ends, so that its events, timers and receipts are recognized as stale.
    private var attempt: UInt64 = 0
    private var timer: (token: TimerToken, due: Timestamp)?
    private var isReading: Bool = true
    private var hasTurn: Bool = false
    /// The events of the stream that wait for a turn of the account. Nothing is read meanwhile.
    private var deferredEvents: Int = 0
    /// Since when it has had bytes that it has not handled.
    private var behindSince: Timestamp?
    private var waiting: Deque<Publish> = []
    private var inFlight: [UInt16: (BrokerProblem?) -> Void] = [:]
    private var isolation: PublishIsolation = PublishIsolation()
    /// Attempts that failed since the last connection.
    private var failures: Int = 0
    /// Connections in a row that ended early.
    private var shortConnections: Int = 0
    /// Connections in a row that the broker closed early, although it accepted the next attempt.
    private var unexplainedCloses: Int = 0

    /// Creates a connection that is stopped.
    ///
    /// - Parameters:
    ///   - clock: the shard's clock.
    ///   - port: opens the streams.
    ///   - seed: seeds the jitter.
    ///   - memory: of the account whose work this is. Arriving and unacknowledged messages count as `messages`, and wait for room.
    ///   - knownFilters: what ``BrokerEvent/knownFiltersChanged(_:)`` last reported for this broker and client id.
    ///   - settings: is called for each attempt. A failure counts as a failed attempt.
    public init(
        clock: any ClockPort,
        port: any BrokerPort,
        seed: UInt64,
        memory: AccountMemory,
        knownFilters: [String] = [],
        settings: @escaping () -> Result<BrokerSettings, BrokerProblem>
    ) {
        self.clock = clock
        self.port = port
        self.memory = ReadingMemory(memory)
        self.settings = settings
        owner = .account(memory.account)
        (random, self.knownFilters) = (SeededGenerator(seed: seed), knownFilters)
    }

    deinit { stream?.close() }

    /// What an operator should know now.
    public var problems: [BrokerProblem] { status.problems(at: clock.now) }
    /// How many publishes have not completed.
    public var pendingPublishes: Int { waiting.count + inFlight.count }
    /// Whether the messages that it reports now have waited for memory or for turns, or took long to arrive.
    var isBehind: Bool { behindSince.map { uptime - $0 >= Self.noticeableLag } ?? false }

    /// Keep-alive must not depend on a clock that can be set.
    private var uptime: Timestamp { Timestamp(milliseconds: clock.uptime.milliseconds) }

    /// Connects on a later turn, unless it is started already.
    public func start() {
        guard status.state == .stopped else { return }
        (status.state, status.since, failures, shortConnections, unexplainedCloses) = (.connecting, clock.now, 0, 0, 0)
        (status.lastProblem, status.lastProblemAt, status.recurring, status.subscriptions) = (nil, nil, nil, [])
        setTimer(after: .zero) { $0.dial() }
    }

    /// Disconnects, without an event. The broker keeps a persistent session, and pending publishes fail.
    public func stop() {
        guard status.state != .stopped else { return }
        session?.disconnect()
        (status.state, status.since) = (.stopped, clock.now)
        close(BrokerProblem(.closed, "the connection to the broker was stopped"))
    }

    /// Stops and starts, so that changed settings apply at once.
    public func restart() {
        stop()
        start()
    }

    /// Ends the stream if others need the memory of its messages, for an owner that cannot use them now. The broker sends them again.
    func giveWay() {
        guard memory.isInTheWay else { return }
        lose(BrokerProblem(.overloaded, "the waiting messages were left to the broker, because memory is scarce"))
    }

    /// Makes one attempt to discard the persistent session of a client id, by connecting with a clean one. Stop the connection that
    /// uses the id first.
    public static func endSession(
        _ settings: BrokerSettings,
        clock: any ClockPort,
        port: any BrokerPort,
        memory: AccountMemory,
        completion: @escaping (BrokerProblem?) -> Void = { _ in }
    ) {
        var clean = settings
        clean.options.filters = []
        let connection = BrokerConnection(clock: clock, port: port, seed: 0, memory: memory) { .success(clean) }
        // The handler keeps the connection until its first event, which the timeouts guarantee.
        connection.onEvent = { event in
            connection.onEvent = { _ in }
            connection.stop()
            if case .disconnected(let problem) = event { completion(problem) } else { completion(nil) }
        }
        connection.start()
    }

    /// Whether a message came over the present stream. Otherwise the broker sends it again, if it has QoS 1.
    public func isCurrent(_ receipt: ReceivedMessage.Receipt) -> Bool { receipt.attempt == attempt }

    /// Acknowledges messages, in any order; the broker gets the PUBACKs in the order of arrival. Stale receipts are ignored.
    public func acknowledge(_ receipts: some Sequence<ReceivedMessage.Receipt>) {
        let numbers = receipts.filter(isCurrent).map(\.number)
        session?.acknowledge(numbers)
        flush()
        if session?.wantsBytes == false { takeTurn() }
    }

    /// Publishes with QoS 1, in the order of the calls. The completion gets nil after a successful PUBACK; only the kind
    /// `publishRejected` is permanent. The message waits during an attempt to connect, and fails between attempts.
    ///
    /// A suspect is a message that was in flight when a connection ended. It is sent alone, and others may overtake it.
    /// A message that `isRefusedAtRabbitMQ` fails unsent if the broker turns out to be RabbitMQ. So does one whose `clearance`
    /// does not hold when its turn comes.
    package func publish(
        _ message: MQTTMessage,
        isSuspect: Bool = false,
        isRefusedAtRabbitMQ: Bool = false,
        clearance: Clearance? = nil,
        prepare: Preparation? = nil,
        completion: @escaping (BrokerProblem?) -> Void
    ) {
        guard status.state == .connecting || status.state == .connected else {
            let stopped = BrokerProblem(.closed, "the connection to the broker is stopped")
            return fail([completion], status.state == .waiting ? status.lastProblem ?? stopped : stopped)
        }
        guard waiting.count < Self.maximumWaiting else {
            return fail([completion], BrokerProblem(.overloaded, "too many messages wait for the broker"))
        }
        waiting.append(
            Publish(
                message: message,
                isSuspect: isSuspect,
                isRefusedAtRabbitMQ: isRefusedAtRabbitMQ,
                clearance: clearance,
                prepare: prepare,
                completion: completion
            )
        )
        takeTurn()
    }

    private func dial() {
        status.state = .connecting
        let current: BrokerSettings
        switch settings() {
        case .success(let settings): current = settings
        case .failure(let problem): return lose(problem)
        }
        guard status.state == .connecting else { return }
        if let problem = current.options.problem { return lose(BrokerProblem(.settings, problem)) }
        let (url, options) = (current.dial.url, current.options)
        setTimer(after: Self.dialTimeout) {
            $0.lose(BrokerProblem(.timedOut, "no connection to \(url) was made in time"))
        }
        stream = port.dial(current.dial) { [weak self, attempt] event in
            guard let self, attempt == self.attempt else { return }
            take(event, options: options)
        }
    }

    /// Handles the events of the stream in order, in turns of the account.
    private func take(_ event: BrokerStreamEvent, options: MQTTOptions) {
        if behindSince == nil { behindSince = uptime }
        if deferredEvents == 0, clock.turns.mayRun(owner) {
            return clock.turns.run(for: owner, as: Self.work) { handle(event, options: options) }
        }
        deferredEvents += 1
        setReading(false)
        clock.yield(for: owner, as: Self.work) { [weak self, attempt] in
            guard let self, attempt == self.attempt else { return }
            deferredEvents -= 1
            handle(event, options: options)
        }
    }

    private func setReading(_ isWanted: Bool) {
        guard isReading != isWanted else { return }
        isReading = isWanted
        stream?.setReading(isWanted)
    }

    private func handle(_ event: BrokerStreamEvent, options: MQTTOptions) {
        switch event {
        case .opened:
            cancelTimer()
            session = MQTTSession(options, knownFilters: knownFilters, now: uptime)
            status.subscriptions = session?.subscriptions ?? []
            flush()
        case .received(let bytes):
            memory.noteRead(of: bytes.count)
            run { $0.receive(bytes, now: $1) }
        case .closed(let problem): lose(problem)
        }
    }

    /// One later turn serves all publishes of this one with a single write, and resumes reading.
    private func takeTurn() {
        guard !hasTurn, session != nil else { return }
        hasTurn = true
        clock.yield(for: owner, as: Self.work) { [weak self] in
            self?.hasTurn = false
            self?.run { $0.poll(now: $1) }
        }
    }

    /// Lets the session take a step, and acts on its events. The owner's handlers may end the stream at any point.
    private func run(_ step: (inout MQTTSession, Timestamp) -> [MQTTSession.Event]) {
        // Taken out, so that its buffers are not copied.
        guard var current = session.take() else { return }
        let now: Timestamp = uptime
        memory.allow(&current)
        let events = step(&current, now)
        memory.count(current, now: now)
        session = consume current
        let attempt = attempt
        var messages: [ReceivedMessage] = []
        var failure: BrokerProblem?
        for event in events where attempt == self.attempt {
            switch event {
            case .connected(let hasSession, let expirySeconds):
                connected(hasSession: hasSession, expirySeconds: expirySeconds)
            case .subscribed:
                status.subscriptions = session?.subscriptions ?? []
                noteKnownFilters()
            case .received(let message, let number):
                messages.append(ReceivedMessage(message: message, receipt: .init(attempt: attempt, number: number)))
            case .published(let id, let problem):
                isolation.acknowledgements += 1
                inFlight.removeValue(forKey: id)?(problem)
            case .failed(let problem): failure = problem
            }
        }
        if attempt == self.attempt, !messages.isEmpty { onEvent(.received(messages)) }
        guard attempt == self.attempt else { return }
        if let failure { return lose(failure) }
        if deferredEvents == 0, session?.isWithinPacket == false { behindSince = nil }
        sendWaiting()
        flush()
    }

    private func connected(hasSession: Bool, expirySeconds: UInt32?) {
        let isLost: Bool = !hasSession && !knownFilters.isEmpty
        if failures > 0 { unexplainedCloses = 0 }
        (status.state, status.since, failures) = (.connected, clock.now, 0)
        status.sessionExpirySeconds = expirySeconds
        status.dialect = session?.dialect ?? .auto
        status.connections += 1
        isolation.acknowledgements = 0
        isolation.suspectSentAt = nil
        if isolation.defersSuspects { waiting = waiting.filter { !$0.isSuspect } + waiting.filter(\.isSuspect) }
        if isLost { status.sessionLostAt = clock.now }
        onEvent(.connected(lostSession: isLost))
        if isLost { noteKnownFilters() }
    }

    private func noteKnownFilters() {
        guard let known = session?.knownFilters,
            !known.elementsEqual(knownFilters, by: { TextKey($0) == TextKey($1) })
        else { return }
        knownFilters = known
        onEvent(.knownFiltersChanged(known))
    }

    private func sendWaiting() {
        guard !waiting.isEmpty else { return }
        let now = uptime
        var steps: Int = Self.stepsPerTurn
        let round: Clearance.Round = Clearance.Round()
        while session?.canPublish == true, let next = waiting.first {
            if next.clearance?.holds(in: round) == false {
                waiting.removeFirst()
                fail([next.completion], .withdrawn)
                continue
            }
            if next.isRefusedAtRabbitMQ, status.dialect == .rabbitmq {
                waiting.removeFirst()
                fail([next.completion], .refusedAtRabbitMQ)
                continue
            }
            guard next.prepare?(&steps) ?? true else { return takeTurn() }
            waiting[0].prepare = nil
            guard isolation.admit(isSuspect: next.isSuspect, inFlight: inFlight.count, now: now) else { return }
            waiting.removeFirst()
            switch session?.publish(next.message, now: now) {
            case .success(let id): inFlight[id] = next.completion
            case .failure(let problem): fail([next.completion], problem)
            case nil: break
            }
        }
    }

    /// Brings the stream, the ledger and the timer in line with the session.
    private func flush() {
        guard let output = session?.takeOutput(), let session else { return }
        if !output.isEmpty { stream?.write(output) }
        setReading(session.wantsBytes && deferredEvents == 0)
        memory.count(session, now: uptime)
        if session.missingBytes > 0 {
            memory.ask(for: session.missingBytes) { [weak self] in
                self?.takeTurn()
                return self?.session != nil
            }
        }
        // A timer that is too early finds nothing to do, which is cheaper than moving it for each packet.
        guard session.deadline < timer?.due ?? .distantFuture else { return }
        setTimer(after: max(.milliseconds(1), session.deadline - uptime)) { $0.checkTime() }
    }

    private func checkTime() {
        // The broker is not silent, and handling its bytes sets the timer again.
        if deferredEvents > 0, session?.isOverdue(at: uptime) == true { return }
        guard deferredEvents == 0, memory.isStalled(now: uptime) else {
            return run { $0.advance(to: $1) + $0.poll(now: $1) }
        }
        lose(BrokerProblem(.timedOut, "the broker stalled within a message while memory was scarce"))
    }

    private func lose(_ cause: BrokerProblem) {
        guard status.state != .stopped else { return }
        if !inFlight.isEmpty, cause.kind == .closed || cause.kind == .disconnected, !isolation.isOverdue(now: uptime) {
            return isolate(after: cause)
        }
        var problem = cause
        if status.state == .connected {
            if clock.now - status.since >= BrokerStatus.stableTime {
                (shortConnections, unexplainedCloses, status.recurring) = (0, 0, nil)
            }
            shortConnections += 1
            // MQTT 3.1.1 has no way to say why.
            unexplainedCloses = cause.kind == .closed && inFlight.isEmpty ? unexplainedCloses + 1 : 0
            if unexplainedCloses >= 3 {
                let text = "the broker keeps closing the connection; another client may be using the same client id"
                problem = BrokerProblem(.evicted, text)
            }
            if problem.kind == .evicted || problem.kind != .closed && shortConnections >= 3 {
                status.recurring = problem
            }
            status.since = clock.now
        } else {
            failures += 1
            status.recurring = nil
        }
        (status.state, status.lastProblem, status.lastProblemAt) = (.waiting, problem, clock.now)
        close(problem)
        let wait = Self.backoff.delay(beforeRetry: failures + shortConnections, using: &random)
        setTimer(after: Self.shortestWait + wait) { $0.dial() }
        onEvent(.disconnected(problem))
    }

    /// Dials again without backoff, because the broker may have closed the connection for one message. Waiting messages stay.
    private func isolate(after cause: BrokerProblem) {
        let completions: [(BrokerProblem?) -> Void] = inFlight.sorted { $0.key < $1.key }.map(\.value)
        inFlight = [:]
        closeStream()
        status.state = .connecting
        status.since = clock.now
        unexplainedCloses = 0
        setTimer(after: isolation.noteClose()) { $0.dial() }
        if completions.count == 1, isolation.suspectSentAt != nil {
            fail(completions, .closingMessage(cause))
            // The cause is found, unless bad messages follow each other.
            if !isolation.defersSuspects { for index in waiting.indices { waiting[index].isSuspect = false } }
        } else {
            // What the owner publishes again keeps its place before the messages that were not sent.
            let unsent: Int = waiting.count
            for completion in completions { completion(.unacknowledged) }
            waiting = Deque(waiting.dropFirst(unsent)) + waiting.prefix(unsent)
        }
        onEvent(.disconnected(cause))
    }

    private func closeStream() {
        if let output = session?.takeOutput(), !output.isEmpty { stream?.write(output) }
        stream?.close()
        cancelTimer()
        attempt += 1
        stream = nil
        session = nil
        isReading = true
        deferredEvents = 0
        behindSince = nil
        memory.release()
    }

    private func close(_ problem: BrokerProblem) {
        closeStream()
        fail(inFlight.sorted { $0.key < $1.key }.map(\.value) + waiting.map(\.completion), problem)
        (inFlight, waiting) = ([:], [])
    }

    private func fail(_ completions: [(BrokerProblem?) -> Void], _ problem: BrokerProblem) {
        guard !completions.isEmpty else { return }
        clock.yield(for: owner, as: Self.work) { [clock, owner] in
            clock.inPieces(completions[...], for: owner, as: Self.work, { $0(problem) }, then: {})
        }
    }

    private func setTimer(after delay: Duration, _ action: @escaping (BrokerConnection) -> Void) {
        cancelTimer()
        let token = clock.schedule(after: delay, for: owner, as: Self.work) { [weak self] in
            guard let self else { return }
            timer = nil
            action(self)
        }
        timer = (token, uptime + delay)
    }

    private func cancelTimer() {
        if let timer = timer.take() { clock.cancel(timer.token) }
    }
}

extension BrokerProblem {
    static let refusedAtRabbitMQ: BrokerProblem = BrokerProblem(.publishRejected, "RabbitMQ would change the topic")
    static let withdrawn: BrokerProblem = BrokerProblem(.overloaded, "the message was withdrawn while it waited")
}
