import AWSWire
import Authorization
import Cluster
import EventModel
import PeerProtocol
import Router
import SansIO

/// Serves a service, and runs the calls for resources of other cells there. This cell checks the caller's own policies, and the
/// owner's cell the policy of the resource.
final class RemoteOperationClient: APIService {
    private static let timeout: Duration = .seconds(10)
    /// Ten messages of the largest size, in which JSON escapes every byte.
    private static let maximumResultBytes: Int = 32 << 20

    /// Keeps the service alive, which its operations need not do.
    private let service: any APIService
    private let router: EventRouter
    private let local: ServiceModel
    private let methods: RemoteOperation.Methods
    private var absent: AbsentAccounts

    init(_ service: any APIService, model: ServiceModel, router: EventRouter) {
        self.service = service
        self.router = router
        local = model
        methods = RemoteOperation.Methods(service: local.name)
        absent = AbsentAccounts(uptime: router.context.clock.uptime)
    }

    var model: ServiceModel {
        var model = local
        for (name, operation) in local.operations {
            guard let foreignAccess = operation.foreignAccess else { continue }
            model.operations[name]?.run = { [self] call, answer in
                guard let forwarder = router.forwarder, let access = foreignAccess(call),
                    router.context.isRemote(access.resource.account)
                else { return operation.run(call, answer) }
                run(RemoteOperation(name: name, call: call), operation, access, forwarder, answer)
            }
        }
        return model
    }

    private func run(
        _ request: RemoteOperation,
        _ operation: ServiceOperation,
        _ access: ForeignAccess,
        _ forwarder: PeerForwarder,
        _ answer: @escaping (APIResult) -> Void
    ) {
        let (call, owner) = (request.call, access.resource.account)
        if let error = access.refusal(access.resource.inRemoteCell) { return answer(.failure(error)) }
        let (source, id) = (call.caller.account, Array(call.requestID.utf8))
        let frame = { (method: String, body: [UInt8]) in
            CallFrame(method: method, account: owner, source: source, body: body)
        }
        var isCancelled = false
        var hasClientEnded = false
        if access.wait > .zero {
            // Otherwise the long poll of a client that has gone would hide the next message.
            let endWait = { [methods] in forwarder.call(frame(methods.endWait, id), timeout: Self.timeout) { _ in } }
            call.onClientEnd {
                hasClientEnded = true
                endWait()
            }
            call.onCancel {
                isCancelled = true
                endWait()
            }
        }
        var bytes: [UInt8] = []
        func receive(_ result: Result<[UInt8], CallFailure>) {
            guard !isCancelled else { return }
            let (now, uptime) = (router.context.clock.now, router.context.clock.uptime)
            switch result {
            case .failure(let failure)
            where failure.code == .noRoute && bytes.isEmpty && absent.contains(owner, now: now, uptime: uptime)
                && !forwarder.mayBeAway(owner):
                // The local operation has the service's own error for a missing resource.
                operation.run(call, answer)
            case .failure(var failure):
                if !bytes.isEmpty { failure.mayHaveArrived = true }
                answer(.failure(Self.error(failure, owner)))
            case .success(let part) where bytes.isEmpty && part.first == RemoteKeyCheck.marker:
                guard request.checkedKey == nil, let key = RemoteKeyCheck(part) else {
                    return answer(.failure(AWSError(.serviceUnavailable, "The key of the queue has changed.")))
                }
                if let error = key.refusal(of: call, access, router: router) { return answer(.failure(error)) }
                var checked = request
                checked.checkedKey = key.key
                if hasClientEnded {
                    var input = call.input
                    input["WaitTimeSeconds"] = 0
                    checked.call = call.with(input: input)
                }
                run(checked, operation, access, forwarder, answer)
            case .success(let part):
                absent.noteResponse(of: owner, now: now)
                bytes += part.dropFirst()
                if part.first == 1, part.count > 1 << 20, bytes.count < Self.maximumResultBytes {
                    return forwarder.call(frame(methods.more, id), timeout: Self.timeout, completion: receive)
                }
                let text = "The response of the cell of account \(owner) cannot be read."
                answer(RemoteOperation.result(bytes, of: operation) ?? .failure(AWSError(.outcomeUnknown, text)))
            }
        }
        let body = request.encoded(by: router.decider)
        guard body.count <= CallFrame.maximumBodyBytes else {
            let text = "A request for another cell can have at most \(CallFrame.maximumBodyBytes) bytes as JSON."
            return answer(.failure(AWSError(.requestTooLarge, text)))
        }
        forwarder.call(frame(methods.run, body), timeout: Self.timeout + access.wait, completion: receive)
    }

    private static func error(_ failure: CallFailure, _ owner: AccountID) -> AWSError {
        if failure.mayHaveArrived {
            let text = "The cell of account \(owner) did not respond; the call may have taken effect."
            return AWSError(.outcomeUnknown, "\(text) \(failure.message)")
        }
        return AWSError(failure.code == .unsupported ? .unsupported : .serviceUnavailable, failure.message)
    }
}
