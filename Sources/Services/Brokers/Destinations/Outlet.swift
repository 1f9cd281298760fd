import Delivery
import MQTT
import Router
import SansIO
import ServiceKit
import StorePorts

/// What became of the messages for a destination, since this node began to serve it.
package struct DestinationActivity {
    package var published: UInt64 = 0
    package var failed: UInt64 = 0
    package var lastFailure: (message: QuotingText, time: Timestamp)?
}

/// The connection of one destination, which all its targets share.
final class Outlet {
    var record: BrokerDestination {
        didSet {
            guard record.access != oldValue.access else { return }
            stop()
            wasDown = true
        }
    }
    /// Whether it stays connected without messages, so that problems show before an event needs it.
    var staysConnected: Bool = false {
        didSet { if staysConnected { connection.start() } else { stopIfIdle() } }
    }
    private(set) var activity: DestinationActivity = DestinationActivity()
    private let key: ResourceKey
    private let connection: BrokerConnection
    private let echoes: EchoMemory
    private let clock: any ClockPort
    private let work: WorkMeter
    /// How often this side has closed the connection.
    private var stops: Int = 0
    /// Whether an attempt to connect has failed since the last connection. A message that makes the broker close the connection must
    /// not be retried as soon as that is back.
    private var wasDown: Bool = false
    private var wasConnected: Bool = false
    /// The keys of the target revisions whose deliveries failed for lack of a connection.
    private var stalled: Set<UInt64> = []
    private static let maximumStalled: Int = 1_024
    private var closing: ClosingMessages = ClosingMessages()

    /// `retry` attempts the waiting deliveries of target revisions at once.
    init(
        _ key: ResourceKey,
        _ record: BrokerDestination,
        connection: BrokerConnection,
        echoes: EchoMemory,
        clock: any ClockPort,
        work: WorkMeter,
        retry: @escaping ([UInt64]) -> Void
    ) {
        (self.key, self.record, self.connection, self.echoes, self.clock) = (key, record, connection, echoes, clock)
        self.work = work
        connection.onEvent = { [weak self] event in
            guard let self else { return }
            switch event {
            case .connected:
                let targets = wasDown ? stalled.sorted() : []
                (wasConnected, wasDown, stalled) = (true, false, [])
                if !targets.isEmpty { retry(targets) }
            case .disconnected: (wasDown, wasConnected) = (!wasConnected, false)
            case .knownFiltersChanged, .received: break
            }
        }
    }

    var isConnected: Bool { connection.status.state == .connected }
    /// The chosen dialect, or else the one that the present connection has revealed.
    var dialect: MQTTDialect {
        record.access.dialect == .auto && isConnected ? connection.status.dialect : record.access.dialect
    }
    var problems: [String] { connection.problems.map(\.withoutQuotes) }

    /// Deliveries in flight are attempted again, and lose no attempt.
    func stop() {
        (stops, wasConnected) = (stops + 1, false)
        connection.stop()
    }

    private func stopIfIdle() {
        if !staysConnected, connection.status.state != .stopped, connection.pendingPublishes == 0 { stop() }
    }

    func note(_ failure: QuotingText) {
        activity.failed += 1
        activity.lastFailure = (failure, clock.wall)
    }

    private func preparation(for expected: EchoMemory.Expectation) -> BrokerConnection.Preparation {
        { [weak self, echoes, work] steps in
            expected.dialect = self?.dialect ?? .auto
            let before: Int = steps
            defer { work.charge(before - steps) }
            return echoes.expect(expected, steps: &steps)
        }
    }

    /// `delivery` is nil for a pipe, which retries by itself. With `refuseAtRabbitMQ`, nothing is sent to a broker that turns out to be
    /// RabbitMQ, and that is called instead of the completion.
    func publish(
        _ payload: [UInt8],
        to topic: String,
        trail: MessageTrail,
        for delivery: DeliveryRef?,
        under clearance: Clearance,
        isRepeated: Bool = false,
        refuseAtRabbitMQ: (() -> Void)?,
        completion: @escaping (DeliveryOutcome) -> Void
    ) {
        connection.start()
        var message = MQTTMessage(topic: topic, payload: payload, isRetained: record.retains)
        if record.access.version == .v5, !trail.isEmpty { message.properties = trail.properties(topic: topic) }
        let expected: EchoMemory.Expectation? =
            trail.isEmpty || echoes.subscribers.isEmpty
            ? nil : EchoMemory.Expectation(message, trail: trail, at: record.access.url, from: key)
        let connections = connection.status.connections - (isConnected ? 1 : 0)
        let isSuspect: Bool = isRepeated || delivery.map { closing.contains($0) } ?? false
        connection.publish(
            message,
            isSuspect: isSuspect,
            isRefusedAtRabbitMQ: refuseAtRabbitMQ != nil,
            clearance: clearance,
            prepare: expected.map(preparation)
        ) { [self, stops] problem in
            defer { stopIfIdle() }
            guard let problem else {
                activity.published += 1
                if let expected { echoes.settle(expected, isPublished: true, mayHaveArrived: true) }
                return completion(.delivered)
            }
            let isRefusal = [.publishRejected, .publishFailed, .qosLowered, .overloaded].contains(problem.kind)
            // The broker may have the message, although it has not acknowledged it.
            let mayHaveArrived =
                (!isRefusal || problem.isClosingMessage) && connection.status.connections != connections
            if let expected { echoes.settle(expected, isPublished: false, mayHaveArrived: mayHaveArrived) }
            if problem == .withdrawn { return completion(.failed(.withdrawn)) }
            if problem == .refusedAtRabbitMQ, let refuseAtRabbitMQ { return refuseAtRabbitMQ() }
            guard problem.kind != .closed || stops == self.stops else { return completion(.failed(.interrupted)) }
            guard problem != .unacknowledged else {
                return publish(
                    payload,
                    to: topic,
                    trail: trail,
                    for: delivery,
                    under: clearance,
                    isRepeated: true,
                    refuseAtRabbitMQ: refuseAtRabbitMQ,
                    completion: completion
                )
            }
            if !isRefusal, let target = delivery?.target, stalled.count < Self.maximumStalled { stalled.insert(target) }
            if problem.kind != .overloaded { note(QuotingText(plain: problem.withoutQuotes)) }
            var failure: DeliveryFailure = DeliveryFailure(problem, at: record.access.url)
            failure.mayBeOfEvent = problem.kind == .publishFailed || (problem.kind == .timedOut && mayHaveArrived)
            if problem.isClosingMessage, let delivery, closing.noteClose(for: delivery, published: activity.published) {
                failure.isRetryable = false
            }
            completion(.failed(failure))
        }
    }
}

extension DeliveryFailure {
    fileprivate static let interrupted: DeliveryFailure = DeliveryFailure(
        code: "CONNECTION_FAILURE",
        message: "This node closed the connection to the broker during the attempt.",
        isRetryable: true,
        isOwn: true,
        retryAfter: .milliseconds(100)
    )

    fileprivate init(_ problem: BrokerProblem, at url: BrokerURL) {
        let text = "Publishing to \(url) failed: \(problem.message)."
        switch problem.kind {
        case .publishRejected: self = .permanent("ERROR_FROM_TARGET", text)
        case .publishFailed, .qosLowered: self.init(code: "ERROR_FROM_TARGET", message: text, isRetryable: true)
        case .timedOut: self.init(code: "TIMEOUT", message: text, isRetryable: true)
        case .settings: self = .nodeProblem("NO_PERMISSIONS", text)
        case .overloaded:
            self.init(code: "THROTTLING", message: text, isRetryable: true, isOwn: true, retryAfter: .seconds(1))
        default:
            // The texts of this code count as plain, also when they are read back from the store.
            let plain: String = "Publishing to \(url) failed: \(problem.withoutQuotes)."
            self.init(code: "CONNECTION_FAILURE", message: plain, isRetryable: true)
        }
    }
}
