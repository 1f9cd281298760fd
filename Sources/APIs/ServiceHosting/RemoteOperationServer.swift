import AWSWire
import Accounting
import Authorization
import EventModel
import PeerProtocol
import Router
import SansIO

/// Identifies a call of another cell.
struct RemoteCallKey: Hashable {
    let account: AccountID?
    let requestID: [UInt8]
}

/// Runs the operations of a service for callers of other cells. Each operation checks the resource's policy as for any caller.
final class RemoteOperationServer {
    private typealias Key = RemoteCallKey

    /// A call that has passed the checks of the transport.
    private struct Admitted {
        let request: RemoteOperation
        let called: NamedOperation
        let access: ForeignAccess
        let policies: CallerPolicies
        let key: Key
        let peer: String
    }

    /// The memory of results whose further parts have not been fetched.
    private static let maximumHeldBytes: Int = 128 << 20
    private static let holdTime: Duration = .seconds(30)
    /// Fewer than an account's share of calls, so that its consumers can still delete while they poll.
    private static let waitsPerAccount: Int = 160

    private weak var front: APIFront?
    private weak var router: EventRouter?
    private let serviceKey: String
    private let clock: any ClockPort
    private let uploads: RemoteUploads
    private var endWaits: [Key: () -> Void] = [:]
    private var waits: [AccountID: Int] = [:]
    private var held: [Key: (rest: ArraySlice<UInt8>, timer: TimerToken)] = [:]

    /// Registers the handlers, which keep the server alive.
    @discardableResult
    init(_ model: ServiceModel, front: APIFront, router: EventRouter) {
        self.front = front
        self.router = router
        serviceKey = model.key
        clock = front.clock
        uploads = RemoteUploads(clock: front.clock, memory: front.ledger.memory)
        let methods = RemoteOperation.Methods(service: model.name)
        router.calls.register(methods.run, handler: receive)
        router.calls.register(methods.runLarge, handler: receive)
        router.calls.register(methods.upload, handler: uploads.append)
        router.calls.register(methods.endWait) { [self] call, respond in
            endWaits.removeValue(forKey: Key(account: call.source, requestID: call.body))?()
            respond(.success([]))
        }
        router.calls.register(methods.more) { [self] call, respond in
            let key = Key(account: call.source, requestID: call.body)
            guard let (rest, timer) = held.removeValue(forKey: key) else {
                return respond(.rejected("The rest of the response has been discarded."))
            }
            clock.cancel(timer)
            respond(part(of: rest, key))
        }
    }

    private func receive(_ incoming: IncomingCall, respond: @escaping (CallResponse) -> Void) {
        guard let router, let served = front?.services[serviceKey] else { return respond(.unsupported) }
        guard var request = RemoteOperation(incoming, now: clock.now) else {
            return respond(.rejected("The request is malformed, or names a principal of another account."))
        }
        guard let operation = served.model.operationOrPart(request.name), let foreign = operation.foreign else {
            return respond(.unsupported)
        }
        let source: AccountID = request.call.caller.account
        let key: Key = Key(account: source, requestID: Array(request.call.requestID.utf8))
        if let field = request.detached?.field {
            guard operation.hasPayload(in: field) else { return respond(.rejected("The upload is no payload.")) }
            if let text = uploads.text(of: key) {
                var input: JSONObject = request.call.input
                input[field] = .string(text)
                request.call = request.call.with(input: input)
                request.detached = nil
            }
        }
        let foreignResource: CallResponse = .rejected(
            "The request is not for a resource of account \(incoming.account)."
        )
        let access: ForeignAccess
        do throws(AWSError) {
            try operation.checkText(of: request.call.input)
            access = try foreign.access(request.call)
        } catch {
            // A peer that speaks for an account of this cell must not learn what that account has.
            guard router.context.isRemote(source) else { return respond(foreignResource) }
            return respond(part(of: RemoteOperation.encode(.failure(error))[...], key))
        }
        guard access.resource.account == incoming.account, incoming.account != source else {
            return respond(foreignResource)
        }
        let policies: CallerPolicies = request.policies(for: incoming, router: router)
        request.call.crossing = Crossing(note: request.note, callerPolicies: policies)
        if let check = RemoteKeyCheck(for: request.call, access, policies, router: router),
            check.key != request.checkedKey
        {
            return respond(.success(check.encoded))
        }
        let admitted: Admitted = Admitted(
            request: request,
            called: NamedOperation(name: request.name, operation: operation),
            access: access,
            policies: policies,
            key: key,
            peer: incoming.node.uri
        )
        do throws(AWSError) {
            guard let detached = request.detached else { return try run(admitted, of: served, respond) }
            try beginUpload(of: detached.bytes, for: admitted, of: served)
            respond(.success([RemoteOperation.Marker.upload.rawValue]))
        } catch {
            finish(admitted, of: served, with: .failure(error), respond)
        }
    }

    /// Only a caller whom the resource's policy allows the action gets memory for an upload.
    private func beginUpload(of bytes: Int, for admitted: Admitted, of served: ServedService) throws(AWSError) {
        let call: APICall = admitted.request.call
        if case .denied(let text) = admitted.policies.decideHere(try admitted.access.request(), work: call.work) {
            throw AWSError(admitted.access.denied, text)
        }
        guard uploads.begin(admitted.key, bytes: bytes, of: call.caller.account) else {
            let text: String = "The cell of the resource has no memory for another large request of the account now."
            throw AWSError(served.model.throttling, text)
        }
    }

    private func run(_ admitted: Admitted, of served: ServedService, _ respond: @escaping (CallResponse) -> Void)
        throws(AWSError)
    {
        let call: APICall = admitted.request.call
        let source: AccountID = call.caller.account
        let key: Key = admitted.key
        let throttling: AWSErrorKind = served.model.throttling
        let wait: Int = admitted.access.wait > .zero ? 1 : 0
        guard waits[source, default: 0] + wait <= Self.waitsPerAccount else {
            let text = "Account \(source) has \(Self.waitsPerAccount) calls that wait in the cell of the resource."
            throw AWSError(throttling, text)
        }
        let reservation: MemoryReservation? = try front?.inputs.admit(call.input, of: source, throttling: throttling)
        var isOpen: Bool = true
        call.onClientEnd = { [self] in if isOpen { endWaits[key] = $0 } }
        count(wait, of: source)
        admitted.called.operation.run(call) { [self] result in
            withExtendedLifetime(reservation) { isOpen = false }
            endWaits[key] = nil
            count(-wait, of: source)
            // A change that has succeeded in spite of a refusal must not run again.
            var isRepeatable: Bool = admitted.called.operation.isRead
            if case .failure = result { isRepeatable = true }
            guard isRepeatable, !admitted.policies.isComplete else {
                return finish(admitted, of: served, with: result, respond)
            }
            respond(.success(RemoteOperation.encode(questions: admitted.policies.open)))
        }
    }

    private func finish(
        _ admitted: Admitted,
        of served: ServedService,
        with result: APIResult,
        _ respond: @escaping (CallResponse) -> Void
    ) {
        uploads.remove(admitted.key)
        let send: () -> Void = { [self] in respond(part(of: RemoteOperation.encode(result)[...], admitted.key)) }
        guard let front else { return send() }
        front.record(admitted.called, of: served, admitted.request.call, result, from: admitted.peer, then: send)
    }

    private func count(_ change: Int, of account: AccountID) {
        let count = waits[account, default: 0] + change
        waits[account] = count == 0 ? nil : count
    }

    /// The next part of a result. The rest is held if its account leaves as much memory to the others as it uses.
    private func part(of bytes: ArraySlice<UInt8>, _ key: Key) -> CallResponse {
        let rest = bytes.dropFirst(RemoteOperation.partBytes)
        guard !rest.isEmpty else { return .success([RemoteOperation.Marker.lastPart.rawValue] + Array(bytes)) }
        let used = held.reduce(0) { $0 + $1.value.rest.endIndex * ($1.key.account == key.account ? 2 : 1) }
        if used < Self.maximumHeldBytes {
            held[key] = (
                rest, clock.schedule(after: Self.holdTime, for: .node) { [weak self] in self?.held[key] = nil }
            )
        }
        return .success([RemoteOperation.Marker.part.rawValue] + Array(bytes.prefix(RemoteOperation.partBytes)))
    }
}
