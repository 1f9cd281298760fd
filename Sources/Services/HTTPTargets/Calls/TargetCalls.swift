import Delivery
import RetryControl
import Router
import SansIO

/// Makes the HTTP calls of one target, for every target kind that calls something over HTTP.
///
/// For each delivery, it sends one request within a time limit and a size limit, and turns the answer or the failure into a
/// ``DeliveryOutcome`` (``AnswerRules``). It adapts the number of calls at a time to the target, and makes none while the target
/// has asked for a pause with `Retry-After`. The delivery driver does the rest with the outcomes: retries, circuit breaker and
/// pacing after an outage. ``HTTPTarget`` has an example.
final class TargetCalls {
    private let target: RuleTarget
    private let host: any TargetHost
    private let http: OutboundHTTP
    private let caller: HTTPCaller
    private var limit: ConcurrencyLimit
    private var underWay = 0
    /// Until when the target wants no calls.
    private var pauseEnd = Timestamp.zero
    /// What allows the calls. When it is replaced or revoked, those that still wait for a connection are withdrawn.
    var clearance: Clearance? {
        didSet { if oldValue != nil { withdrawWaiting() } }
    }
    private var isWatched: Bool = false

    /// The longest pause at a time. After it, one call finds out whether the target still wants it.
    private static let longestPause = Duration.seconds(600)

    /// So many free slots pay for a batch. Filling them later would leave the target idle while the shard takes in further events.
    private static let refillSlots: Int = 16

    /// Failures of a target that works as fast as ever.
    private static let answers: Set = ["NO_PERMISSIONS", "RESOURCE_MODIFICATION_COLLISION"]

    init(_ target: RuleTarget, host: any TargetHost, http: OutboundHTTP, limit: ConcurrencyLimit.Settings = .init()) {
        self.target = target
        self.host = host
        self.http = http
        caller = http.newCaller(of: target.account)
        self.limit = ConcurrencyLimit(limit)
    }

    deinit { if isWatched { http.watch.remove(caller, of: target.account) } }

    /// How many deliveries may be under way. Those that share a call count each.
    var concurrency: Int { limit.value }

    /// Renders the payload of each attempt, and reports the outcomes.
    ///
    /// - Parameters:
    ///   - attempts: the attempts of ``TargetKind/attempt(_:report:)``.
    ///   - report: its other argument.
    ///   - begin: begins a delivery, and completes with its outcome, perhaps at once.
    func deliver(
        _ attempts: [DeliveryAttempt],
        report: @escaping ([DeliveryResult]) -> Void,
        begin: (TargetPayload, @escaping (DeliveryOutcome) -> Void) -> Void
    ) {
        let results = TurnResults(attempts.count, host.clock, report)
        let known = target.takePayloads(of: attempts, host: host) { index, payload in
            begin(payload) { results.add(DeliveryResult(index, $0)) }
            return nil
        }
        for result in known { results.add(result) }
    }

    /// Sends one call. The completion runs once, perhaps at once. Whoever has just read the clock gives the time.
    func send(_ call: consuming TargetCall, at time: Timestamp? = nil, completion: @escaping (DeliveryOutcome) -> Void)
    {
        let began = time ?? host.clock.now
        let client: any HTTPClientPort
        do throws(DeliveryFailure) {
            client = try self.client(for: &call, at: began)
        } catch {
            return completion(.failed(error))
        }
        underWay += call.deliveries
        call.request.caller = caller
        // The completion takes the call over, which needs no copy.
        let call = consume call
        client.send(
            call.request,
            timeout: call.timeout,
            maximumResponseBytes: call.maximumResponseBytes
        ) { [self] result in
            completion(end(call, with: result, began: began))
        }
    }

    /// Sends the calls of a batch, and adds their outcomes to `results`, perhaps at once.
    ///
    /// - Parameters:
    ///   - batch: requests to one server.
    ///   - call: what they share. Its request only names the server, and it needs nothing of a response but the status.
    ///   - began: the time.
    ///   - results: those of the attempts.
    func send(
        _ batch: consuming CallBatch,
        like call: consuming TargetCall,
        at began: Timestamp,
        to results: TurnResults
    ) {
        assert(call.deliveries == 1 && call.waiter == nil, "a call of a batch is one delivery that ends with a status")
        assert(
            batch.requests.allSatisfy { [server = call.request] in
                $0.scheme == server.scheme && $0.authority == server.authority
            },
            "one permit covers the requests of a batch"
        )
        let attempts: [Int] = batch.attempts
        let client: any HTTPClientPort
        do throws(DeliveryFailure) {
            client = try self.client(for: &call, at: began)
        } catch {
            for attempt: Int in attempts { results.add(DeliveryResult(attempt, .failed(error))) }
            return
        }
        underWay += attempts.count
        for index: Int in attempts.indices { batch.requests[index].caller = caller }
        call.request.content = []
        let call: TargetCall = consume call
        client.send(
            batch: batch.requests,
            timeout: call.timeout,
            maximumResponseBytes: call.maximumResponseBytes
        ) { [self] answer in
            switch answer {
            case .ended(let index, let result):
                results.add(DeliveryResult(attempts[index], end(call, with: result, began: began)))
            case .succeeded(let indices):
                noteSuccesses(indices.count, began: began)
                results.flush(adding: indices.map { DeliveryResult(attempts[$0], .delivered) })
                if indices.count >= Self.refillSlots { http.refill(target.revision.target.key) }
            }
        }
    }

    private func client(for call: inout TargetCall, at time: Timestamp) throws(DeliveryFailure) -> any HTTPClientPort {
        guard time >= pauseEnd else { throw .paused(for: pauseEnd - time) }
        if !isWatched { watch() }
        return try http.client(for: &call, of: target.account)
    }

    private func watch() {
        guard clearance != nil, http.clients?.permitted != nil else { return }
        isWatched = true
        http.watch.add(self, as: caller, of: target.account)
    }

    /// Follows a change, for which the ``CallWatch`` has removed this target.
    func review() {
        isWatched = false
        guard underWay > 0 else { return }
        if clearance?.holds() == true { watch() } else { withdrawWaiting() }
    }

    private func withdrawWaiting() {
        if underWay > 0 { http.clients?.permitted?.withdrawWaiting(of: caller) }
    }

    private func end(
        _ call: TargetCall,
        with result: Result<HTTPResponse, HTTPClientFailure>,
        began: Timestamp
    ) -> DeliveryOutcome {
        let outcome = AnswerRules.outcome(of: result, to: call, isStrict: http.isStrict, now: host.clock.wall)
        if let record = call.waiter, case .delivered = outcome { record.response = try? result.get().body }
        note(outcome, of: call.deliveries, began: began)
        underWay -= call.deliveries
        return outcome
    }

    /// Ends calls that have succeeded, one after the other.
    private func noteSuccesses(_ count: Int, began: Timestamp) {
        let latency: Duration = host.clock.now - began
        for _ in 0..<count {
            limit.noteAnswer(after: latency, underWay: underWay)
            underWay -= 1
        }
    }

    /// Learns from the outcome of a call how much the target bears.
    private func note(_ outcome: DeliveryOutcome, of deliveries: Int, began: Timestamp) {
        let now = host.clock.now
        guard case .failed(let failure) = outcome, failure.isRetryable, !Self.answers.contains(failure.code) else {
            for _ in 0..<deliveries { limit.noteAnswer(after: now - began, underWay: underWay) }
            return
        }
        // A status that the tenant wants retried is no sign of overload.
        if failure.code == "ERROR_FROM_TARGET", failure.retryAfter == nil { return }
        // Without a connection, nothing is known of how much the target bears.
        guard !failure.isOwn, failure.code != "CONNECTION_FAILURE" else { return }
        // Only throttling and Retry-After say that the target is overloaded. A timeout or an error may be that of one event.
        if failure.mayBeOfEvent, failure.code != "THROTTLING", failure.retryAfter == nil {
            return limit.noteFailure(began: began, now: now, underWay: underWay)
        }
        limit.noteOverload(began: began, now: now)
        if let pause = failure.retryAfter { pauseEnd = max(pauseEnd, now + min(pause, Self.longestPause)) }
    }
}

extension DeliveryFailure {
    /// The target has asked for a pause, so the delivery is not attempted.
    fileprivate static func paused(for rest: Duration) -> DeliveryFailure {
        DeliveryFailure(
            code: "THROTTLING",
            message: "The target has asked for a pause.",
            isRetryable: true,
            isOwn: true,
            retryAfter: rest
        )
    }

    /// The node's own settings prevent the call. The delivery waits for the operator and loses no attempt.
    static func misconfigured(_ message: String, code: String = "NO_PERMISSIONS") -> DeliveryFailure {
        .nodeProblem(code, message)
    }

    /// The router has no client; only in tests, or while the node starts.
    static let noClient = DeliveryFailure(
        code: "CONNECTION_FAILURE",
        message: "This node makes no HTTP calls.",
        isRetryable: true,
        isOwn: true,
        retryAfter: .seconds(1)
    )
}
