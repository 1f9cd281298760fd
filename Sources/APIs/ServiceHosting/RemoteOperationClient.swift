import AWSWire
import Authorization
import Cluster
import EventModel
import Router
import SansIO

/// Routes the calls of a service that are for resources of other accounts. This cell checks the caller's own policies, and the
/// owner's cell the policy of the resource (decision 76).
final class RemoteOperationClient {
    let router: EventRouter
    let methods: RemoteOperation.Methods
    var absent: AbsentAccounts
    private(set) weak var front: APIFront?
    private let serviceKey: String
    /// The calls that may be waiting in another cell, which does not know when their callers' policies change here.
    var waiting: [AccountID: [UInt64: RemoteCall.Reference]] = [:]
    var lastNumber: UInt64 = 0

    /// Connects to the pipelines of the operations, which keep the client alive.
    @discardableResult
    init(_ model: ServiceModel, front: APIFront, router: EventRouter) {
        self.front = front
        self.router = router
        serviceKey = model.key
        methods = RemoteOperation.Methods(service: model.name)
        absent = AbsentAccounts(uptime: router.context.clock.uptime)
        let isRemote: (AccountID) -> Bool = { [context = router.context] in context.isRemote($0) }
        let isOutOfReach: (AccountID) -> Bool = { [context = router.context] in
            context.isRemote($0) || context.catalog.state.suspended.contains($0)
        }
        for called in model.foreignOperations {
            let routing: ForeignRouting? = called.operation.foreign?.routing
            routing?.isRemote = isRemote
            routing?.isOutOfReach = isOutOfReach
            routing?.route = { [self, name = called.name] call, access, respond in
                do throws(AWSError) { try route(call, of: name, access, respond) } catch { respond(.failure(error)) }
            }
        }
        router.decider.changeObservers.append { [weak self] in self?.endWaits(of: $0) }
    }

    /// The callers are authorized anew with their next calls. Only the other cell has all the facts to decide now.
    private func endWaits(of changed: AccountID?) {
        let clock: any ClockPort = router.context.clock
        for account in changed.map({ [$0] }) ?? waiting.keys.sorted() {
            guard let taken = waiting.removeValue(forKey: account) else { continue }
            clock.yield(for: .account(account)) {
                let due: [RemoteCall.Reference] = taken.sorted { $0.key < $1.key }.map(\.value)
                clock.inPieces(due[...], for: .account(account), { $0.call?.stopWaiting() }, then: {})
            }
        }
    }

    private func route(_ call: APICall, of name: String, _ access: ForeignAccess, _ respond: @escaping Respond)
        throws(AWSError)
    {
        guard let model = front?.services[serviceKey]?.model, let operation = model.operationOrPart(name) else {
            throw AWSError(.serviceUnavailable, "The node is stopping.")
        }
        let answers: [RemoteOperation.Answer] = try checkOwnAction(of: call, access)
        if let notice = router.context.suspensionNotice(of: access.resource.account) {
            throw AWSError(model.throttling, notice)
        }
        let send: ForeignAccess.Send = { [self] note, completion in
            let request: RemoteOperation = RemoteOperation(name: name, call: call, answers: answers, note: note)
            RemoteCall(request, of: operation, access, client: self, respond: completion).begin()
        }
        guard let step = access.callerStep else { return send(nil, respond) }
        try step(send, respond)
    }

    /// Refuses what this cell can refuse by itself, so that the request does not leave it. The answer that it returns saves a
    /// round if the other cell has the same question.
    private func checkOwnAction(of call: APICall, _ access: ForeignAccess) throws(AWSError) -> [RemoteOperation.Answer]
    {
        let request: AccessRequest = try access.request()
        guard router.context.isRemote(access.resource.account) else {
            if case .denied(let text) = router.decider.decide(request, work: call.work) {
                throw AWSError(access.denied, text)
            }
            return []
        }
        let side: CallerSide = CallerSide(call: call, router: router)
        let question: CallerQuestion = CallerQuestion(request)
        let verdict: AccessVerdict = side.verdict(on: question, work: call.work)
        if case .denied(let text) = verdict, side.isFinal(refusalOf: question, access) {
            throw AWSError(access.denied, text)
        }
        return [RemoteOperation.Answer(question: question.text, verdict: verdict)]
    }
}
