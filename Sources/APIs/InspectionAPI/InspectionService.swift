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
            fields: [String],
            _ run: @escaping (Address, APICall, @escaping Respond) throws(AWSError) -> Void
        ) {
            operations[name] = AuthorizedOperation(
                action: "busbar:\(name)",
                audit: audit,
                resource: resource,
                run: { address, call, respond throws(AWSError) in
                    try Self.refuseUnknownFields(of: call.input, known: fields)
                    try run(address, call, respond)
                }
            )
        }
        add("GetMap", on: account, fields: ["bus", "limit"], getMap)
        add("GetLinkPolicy", on: rule, fields: ["bus", "rule", "target"], getLinkPolicy)
        add("GetScheduleTimes", on: schedule, fields: ["group", "schedule"], getScheduleTimes)
        add("ListQueueSizes", on: account, fields: ["prefix", "after", "limit"], listQueueSizes)
        add("ListPollers", on: account, fields: ["after", "limit"], listPollers)
        add("ListDeadLetterQueues", on: account, fields: [], listDeadLetterQueues)
        add("TestPattern", on: account, fields: ["pattern", "events"], testPattern)
        add("TestTransformer", on: account, fields: ["bus", "rule", "target", "event"], testTransformer)
        add("ExplainEvent", .data, on: account, fields: ["id"], explainEvent)
        add("SampleArchive", .data, on: archive, fields: ["archive", "from", "limit"], sampleArchive)
        add("PeekMessages", .data, on: queue, fields: ["queue", "after", "limit"], peekMessages)
        let fields = ["queue", "reason", "rule", "target", "before", "after", "end", "limit"]
        for action in [LetterRequest.Action.count, .peek, .plan, .redrive, .purge] {
            add(action.operation, action.audit, on: queue, fields: fields) {
                [self] queue, call, respond throws(AWSError) in
                try pageOfLetters(action, queue, call, respond: respond)
            }
        }
        return Self.outline.serving(operations, decider: router.decider)
    }

    /// Ignoring a misspelled filter would widen a purge or a redrive to the whole queue.
    private static func refuseUnknownFields(of input: JSONObject, known: [String]) throws(AWSError) {
        guard let unknown = input.members.first(where: { !known.contains($0.key) }) else { return }
        let choice = known.isEmpty ? "no fields" : known.joined(separator: ", ")
        throw .validation("Unknown field '\(unknown.key.prefix(64))'. This operation takes \(choice).")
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
