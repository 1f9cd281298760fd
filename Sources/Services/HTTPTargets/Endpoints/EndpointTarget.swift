import Authorization
import Delivery
import EventModel
import EventTransform
import KeyManagement
import RetryControl
import Router
import SansIO
import ServiceKit
import SigV4
import StorePorts
import Webhooks

/// An API destination: an HTTP endpoint of anybody (spec: control §11, patterns §5.7).
final class EndpointTarget: HTTPTarget {
    static let name = "API destinations (events)"
    static let action = "events:InvokeApiDestination"
    static var backpressure: Backpressure? { .callers }

    let target: RuleTarget
    let host: any TargetHost
    private let endpoints: Endpoints
    let calls: TargetCalls
    /// Compiled in the target's own turn, like its input form.
    private lazy var parameters: HTTPParameters = {
        target.chargeCompiling("HttpParameters")
        return HTTPParameters(target.revision.target.definition)
    }()
    private let arn: String
    /// An API destination has neither tags nor a policy, so it is resolved once.
    private let place: Resolved<(key: ResourceKey, uuid: String)>?
    /// Where the request of this target is prepared; nil once the connection has other credentials or none.
    private weak var requests: PreparedRequests?
    /// The connection that the destination named last. Each batch looks it up several times, and parsing its ARN is costly.
    private var named: ConnectionName?
    /// The version for which ``TargetCalls/clearance`` was made.
    private var cleared: WayVersion?

    init(_ target: RuleTarget, host: any TargetHost, backend endpoints: Endpoints) {
        self.target = target
        self.host = host
        arn = target.revision.target.arn
        place = ARN(arn).flatMap(ResourceKey.parse).map {
            Resolved(address: $0, resource: host.resources.endpoint($0.key, uuid: $0.uuid))
        }
        self.endpoints = endpoints
        calls = TargetCalls(target, host: host, http: endpoints.http)
    }

    deinit { requests?.byTarget[ObjectIdentifier(self)] = nil }

    static func covers(_ arn: ARN, backend: Endpoints) -> Bool {
        ResourceKey.parse(arn)?.key.kind == .apiDestination
    }

    static func resource(_ arn: ARN, caller: AccountID, host: any TargetHost, backend: Endpoints) -> PolicyResource? {
        backend.resource(arn, caller: caller)
    }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        if let fault = HTTPParameters(request.definition).fault { throw .invalid(fault) }
        let choices: [JSONValue] = OriginalCloudEvents.values(
            in: request.subscribed.map { ["HttpParameters": .object($0)] } ?? request.definition
        )
        guard choices.allSatisfy({ request.isOfRule && $0 == .string(OriginalCloudEvents.value) }) else {
            throw .invalid(
                "The header parameter Busbar-CloudEvent is for the targets of rules, and its value must be original."
            )
        }
        guard request.definition["RoleArn"]?.string != nil else {
            throw .invalid("RoleArn is required for target \(request.arn).")
        }
        guard request.arn.account == request.bus.account.description, request.arn.region == request.bus.region else {
            throw .invalid(
                "Parameter \(request.arn) is not valid. Reason: "
                    + "The API destination must belong to the account and the region of the \(request.isPiped ? "pipe" : "rule")."
            )
        }
    }

    /// What a request needs besides the payload. The calls of a batch share it.
    final class Way {
        let key: ResourceKey
        let destination: APIDestination
        let connection: (key: ResourceKey, connection: Connection)
        let credentials: ConnectionCredentials

        init(
            _ key: ResourceKey,
            _ destination: APIDestination,
            _ connection: (key: ResourceKey, connection: Connection),
            _ credentials: ConnectionCredentials
        ) {
            self.key = key
            self.destination = destination
            self.connection = connection
            self.credentials = credentials
        }
    }

    /// Where a request goes, and with which secrets.
    private struct WayVersion: Equatable {
        let endpoint: String
        let method: String
        let connection: String
        let sealed: String?

        init(_ way: Way) {
            endpoint = way.destination.endpoint
            method = way.destination.method
            connection = way.destination.connection
            sealed = way.connection.connection.sealed
        }
    }

    /// What a request that was made for a way needs after a wait: the target may still send, and would send the same.
    private func clearance(of way: Way) -> Clearance {
        let version: WayVersion = WayVersion(way)
        if let known: Clearance = calls.clearance, !known.isRevoked, cleared == version { return known }
        let made: Clearance = Clearance(of: self, dispatcher: endpoints.dispatcher) { [weak self] in
            guard case .success(let present)? = self?.way() else { return false }
            return WayVersion(present) == version
        }
        calls.clearance = made
        cleared = version
        return made
    }

    /// Empty if the destination was deleted, also if another one has its name now.
    private var pauses: [EndpointPause] {
        guard let (key, uuid) = place?.address, endpoints.destination(key)?.uuid == uuid else { return [] }
        return endpoints.pauses(of: key)
    }

    var isResting: Bool { pauses.contains(where: \.isOn) }

    func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy {
        let policy = target.retryPolicy
        let isProtected = pauses.contains { $0.protects(within: policy.maximumEventAge, now: host.clock.wall) }
        return isProtected ? policy.lasting(.seconds(10 * 365 * 86_400)) : policy
    }

    private func connection(of destination: APIDestination) -> (key: ResourceKey, connection: Connection)? {
        if named?.arn != destination.connection { named = ConnectionName(arn: destination.connection) }
        return named.flatMap(endpoints.connection(named:))
    }

    func way() -> Result<Way, DeliveryFailure> {
        guard let place, case let (key, uuid) = place.address, let destination = endpoints.destination(key),
            destination.uuid == uuid
        else { return .failure(.permanent("NO_RESOURCE", "The API destination does not exist: \(arn).")) }
        let found = connection(of: destination)
        if destination.pause.isOn || found?.connection.pause.isOn == true {
            let what = destination.pause.isOn ? "API destination \(key.name)" : "connection \(found?.key.name ?? "")"
            let text = "The \(what) is paused."
            return .failure(.pausedDestination(text))
        }
        if let failure = host.authorizer.refusal(of: Self.action, on: place.resource, from: target) {
            return .failure(failure)
        }
        if let failure = endpoints.http.refusal(of: destination.endpoint, for: key.account) { return .failure(failure) }
        let unusable = { (text: String) in
            DeliveryFailure(code: "NO_PERMISSIONS", message: text, isRetryable: true, retryWithin: .seconds(60))
        }
        guard let found else {
            return .failure(unusable("The API destination's connection does not exist: \(destination.connection)."))
        }
        let name = found.key.name
        guard found.connection.state == .authorized else {
            let state = found.connection.state.rawValue
            return .failure(unusable("The connection \(name) cannot be used; its state is \(state)."))
        }
        guard let credentials = endpoints.credentials(of: found.key) else {
            let text = "The node's sealing key does not open the secrets of the connection \(name)"
            return .failure(.misconfigured("\(text); UpdateConnection with new ones authorizes it again."))
        }
        return .success(Way(key, destination, found, credentials))
    }

    /// Deliveries that wait for the rate of the destination are under way too, so there are no more of them than a second takes.
    var concurrency: Int? {
        guard let key = place?.address.key, let destination = endpoints.destination(key) else {
            return calls.concurrency
        }
        return min(calls.concurrency, destination.rate, endpoints.limits.concurrency(of: destination.settings) ?? .max)
    }

    var destinationKey: NeededKey? { withBoundKey { NeededKey($0, fault: $1) } }

    /// Passes on the tenant's key of the connection and its fault; nil if the connection has no such key.
    private func withBoundKey<Value>(_ body: (String, KeyFault?) -> Value?) -> Value? {
        let destination = place.flatMap { endpoints.destination($0.address.key) }
        guard let found = destination.flatMap(connection(of:)) else { return nil }
        return found.connection.boundKey.flatMap { body($0, host.keys.fault(of: $0, forConnection: found.key)) }
    }

    /// Each request also contains the parameters of the target and of the connection.
    var growth: PayloadGrowth {
        let destination = place.flatMap { endpoints.destination($0.address.key) }
        let sealed = destination.flatMap(connection(of:))?.connection.sealed
        return PayloadGrowth(
            copies: target.growth.copies + parameters.selections,
            constant: target.growth.constant + parameters.footprint + (sealed?.utf8.count ?? 0)
        )
    }

    func attempt(_ attempts: [DeliveryAttempt], by way: Way, report: @escaping ([DeliveryResult]) -> Void) {
        guard endpoints.limits.concurrency(of: way.destination.settings) != nil else {
            return begin(attempts, by: way, report: report)
        }
        let slots: CallSlots = endpoints.slots(of: way.key)
        let results: TurnResults = TurnResults(attempts.count, host.clock, report)
        for index: Int in attempts.indices {
            let attempt: DeliveryAttempt = attempts[index]
            slots.start(for: ObjectIdentifier(self)) { [self] in
                beginInSlot(attempt) { outcome in
                    slots.release()
                    results.add(DeliveryResult(index, outcome))
                }
            }
        }
    }

    /// The wait for a slot can be long, so the destination, its secrets and the permissions are looked up again.
    private func beginInSlot(_ attempt: DeliveryAttempt, completion: @escaping (DeliveryOutcome) -> Void) {
        guard !endpoints.context.isPaused(target.account) else {
            let text: String = "The account is frozen."
            return completion(
                .failed(DeliveryFailure(code: "THROTTLING", message: text, isRetryable: true, isOwn: true))
            )
        }
        if let fault: KeyFault = endpoints.dispatcher?.keyFault(of: self) {
            return completion(.failed(DeliveryFailure(fault)))
        }
        switch way() {
        case .failure(let failure): completion(.failed(failure))
        case .success(let way):
            begin([attempt], by: way) { results in
                assert(results.count == 1, "one attempt has one result")
                completion(results[0].outcome)
            }
        }
    }

    private func begin(_ attempts: [DeliveryAttempt], by way: Way, report: @escaping ([DeliveryResult]) -> Void) {
        let builder = builder(for: way)
        let clearance: Clearance = self.clearance(of: way)
        let line = endpoints.line(of: way.key, rate: way.destination.rate)
        var now = host.clock.now
        let results: TurnResults = TurnResults(attempts.count, host.clock, report)
        let needsToken: Bool = if case .header = way.credentials.authorization { false } else { true }
        var batch: CallBatch = CallBatch(capacity: needsToken ? 0 : attempts.count)
        func sendBatch() {
            guard let first: HTTPClientRequest = batch.requests.first else { return }
            calls.send(exchange(&batch, with: CallBatch()), like: call(of: first, way), at: now, to: results)
        }
        let known: [DeliveryResult] = target.takePayloads(of: attempts, host: host) { index, payload in
            var request: HTTPClientRequest
            switch builder.make(payload) {
            case .failure(let failure): return .failed(failure)
            case .success(let made): request = made
            }
            if let signer = way.credentials.signer { sign(&request, of: payload, signer, endpoints.digest) }
            let startsNow: Bool = line.startsNow(now)
            let waiter: PipedRecord? = payload.piped?.wantsResponse == true ? payload.piped : nil
            let timeout: Duration? = payload.subscribed?.timeout
            if startsNow, !needsToken, waiter == nil, timeout == nil {
                batch.add(request, for: index)
                return nil
            }
            // Calls begin in their order.
            sendBatch()
            var call: TargetCall = self.call(of: request, way)
            call.waiter = waiter
            if let timeout { call.timeout = timeout }
            let completion: (DeliveryOutcome) -> Void = { results.add(DeliveryResult(index, $0)) }
            if startsNow {
                send(call, way, under: clearance, at: now, completion: completion)
            } else {
                line.start { [self, call] in
                    guard clearance.holds(in: line.round) else { return completion(.failed(.withdrawn)) }
                    send(call, way, under: clearance, completion: completion)
                }
                // The line has read the clock. With an older time, it would count the time since then twice.
                now = host.clock.now
            }
            return nil
        }
        sendBatch()
        for result: DeliveryResult in known { results.add(result) }
    }

    private func call(of request: HTTPClientRequest, _ way: Way) -> TargetCall {
        var call: TargetCall = TargetCall(request)
        call.timeout = .seconds(endpoints.limits.timeoutSeconds(of: way.destination.settings))
        call.retryStatuses = way.destination.settings.retryStatuses
        call.secrets = way.credentials.secrets
        return call
    }

    /// Puts the signature in place of the header with the secret. The id follows from the event and the names of rule and target,
    /// so it survives retries, redrives and moves, and differs between two targets at one endpoint.
    private func sign(
        _ request: inout HTTPClientRequest,
        of payload: TargetPayload,
        _ signer: StandardWebhooks,
        _ digest: any SigV4Digest
    ) {
        let revision = target.revision
        let origin = "\(revision.bus.ruleARN(revision.rule)) \(revision.target.id) "
        let event = (payload.piped?.id ?? payload.subscribed?.id).map { Array($0.utf8)[...] } ?? payload.envelope
        let id = "msg_" + Hexadecimal.text(digest.fingerprint(of: Array(origin.utf8) + event))
        for field in signer.headers(id: id, body: request.content, now: host.clock.wall, digest: digest) {
            request.headers.replace(with: field)
        }
    }

    private func send(
        _ call: consuming TargetCall,
        _ way: Way,
        under clearance: Clearance,
        at time: Timestamp? = nil,
        completion: @escaping (DeliveryOutcome) -> Void
    ) {
        if case .header = way.credentials.authorization { return calls.send(call, at: time, completion: completion) }
        sendWithToken(call, way, under: clearance, completion: completion)
    }

    private func builder(for way: Way) -> EndpointRequest {
        let (id, requests) = (ObjectIdentifier(self), endpoints.credentials[way.connection.key]?.requests)
        let resource = endpoints.destinations.row(way.key)
        if let known = requests?.byTarget[id], known.destination === resource { return known.request }
        let request = EndpointRequest(
            destination: way.destination,
            credentials: way.credentials,
            parameters: parameters,
            target: target,
            isStrict: endpoints.context.settings.strictCompatibility
        )
        if self.requests !== requests { self.requests?.byTarget[id] = nil }
        self.requests = requests
        requests?.byTarget[id] = (request, resource)
        return request
    }

    /// Sends a call with a token of the connection. A refused token is replaced once.
    private func sendWithToken(
        _ call: TargetCall,
        _ way: Way,
        under clearance: Clearance,
        isRepeated: Bool = false,
        completion: @escaping (DeliveryOutcome) -> Void
    ) {
        var hasWaited: Bool = false
        defer { hasWaited = true }
        endpoints.tokens.token(of: way.connection.key, way.connection.connection) { [self] result in
            switch result {
            case .failure(var failure):
                // Somebody can authorize the connection again before the event is too old.
                failure.isRetryable = true
                completion(.failed(failure))
            case .success where hasWaited && !clearance.holds(in: endpoints.tokens.round):
                completion(.failed(.withdrawn))
            case .success(let field):
                var authorized = call
                authorized.request.headers.replace(with: field)
                authorized.token = field.value.split(separator: " ").last
                calls.send(authorized) { [self] outcome in
                    guard case .failed(let failure) = outcome, failure.code == "NO_PERMISSIONS" else {
                        return completion(outcome)
                    }
                    endpoints.tokens.forget(field, of: way.connection.key)
                    guard !isRepeated else { return completion(outcome) }
                    guard clearance.holds() else { return completion(.failed(.withdrawn)) }
                    sendWithToken(call, way, under: clearance, isRepeated: true, completion: completion)
                }
            }
        }
    }

    func foresee(_ payload: [UInt8], by way: Way) -> String {
        let settings: DestinationSettings = way.destination.settings
        var text: String = "\(way.destination.method) \(way.destination.endpoint) with \(payload.count) bytes"
        if settings.timeoutSeconds != nil { text += "; timeout \(endpoints.limits.timeoutSeconds(of: settings)) s" }
        if let limit: Int = endpoints.limits.concurrency(of: settings) { text += "; at most \(limit) at a time" }
        if !settings.retryStatuses.isEmpty {
            text += "; also retries status " + settings.retryStatuses.map { String($0) }.joined(separator: ", ")
        }
        return text
    }
}
