import AWSWire
import Authorization
import EventModel
import Queues
import Router
import ServiceHosting

/// Shows a tenant what happens in its own account. AWS has no such service; the console and the `busbar` commands are its clients.
///
/// Fields are named as in the admin API, with which it shares the forms of stories and dead letters.
package final class InspectionService: APIService {
    package static let name: String = "inspect"
    package static let targetPrefix: String = "BusbarInspect"

    package static var registration: ServiceRegistration {
        ServiceRegistration(outline, api: { InspectionService(router: $0.router) })
    }

    private static var outline: ServiceModel {
        ServiceModel(name: name, protocols: [.json(version: "1.1", targetPrefix: targetPrefix)])
    }

    typealias Respond = (APIResult) -> Void

    let router: EventRouter
    /// The searches of the history that each account has in flight.
    var searches: [AccountID: Int] = [:]

    private init(router: EventRouter) { self.router = router }

    package var model: ServiceModel {
        var operations: [String: AuthorizedOperation] = [:]
        func add<Address>(
            _ name: String,
            _ audit: AuditRule = AuditRule(.read),
            on resource: @escaping (APICall) throws(AWSError) -> Resolved<Address>,
            _ run: @escaping (Address, APICall, @escaping Respond) throws(AWSError) -> Void
        ) {
            operations[name] = AuthorizedOperation(action: "busbar:\(name)", audit: audit, resource: resource, run: run)
        }
        add("GetMap", on: account, getMap)
        add("GetLinkPolicy", on: rule, getLinkPolicy)
        add("GetScheduleTimes", on: schedule, getScheduleTimes)
        add("ListQueueSizes", on: account, listQueueSizes)
        add("ListDeadLetterQueues", on: account, listDeadLetterQueues)
        add("TestPattern", on: account, testPattern)
        add("TestTransformer", on: account, testTransformer)
        add("ExplainEvent", .data, on: account, explainEvent)
        add("SampleArchive", .data, on: archive, sampleArchive)
        add("PeekMessages", .data, on: queue, peekMessages)
        for action in [LetterRequest.Action.count, .peek, .plan, .redrive, .purge] {
            add(action.operation, action.audit, on: queue) { [self] queue, call, respond throws(AWSError) in
                try pageOfLetters(action, queue, call, respond: respond)
            }
        }
        return Self.outline.serving(operations, decider: router.decider)
    }

    func access(of call: APICall) -> CallerAccess { CallerAccess(call: call, router: router) }

    private func account(_ call: APICall) -> Resolved<AccountID> {
        router.resources.everything(of: call.caller.account, in: call.region)
    }

    /// A queue of the caller's account and region, by name or ARN.
    private func queue(_ call: APICall) throws(AWSError) -> Resolved<QueueKey> {
        var input = ConstraintChecker(call.input)
        let text = input.string("queue", required: true, length: 1...256) ?? ""
        try input.finish()
        let given = ARN(text).flatMap { QueueKey($0) }
        let key = QueueKey(region: call.region, account: call.caller.account, name: given?.name ?? text)
        guard given == nil || given == key, TextPattern.name.matches(key.name) else {
            throw .validation("Name a queue of your account in \(call.region).")
        }
        return Resolved(key, in: router.queues)
    }
}
