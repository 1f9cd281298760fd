import AWSWire
import Archiving
import Authorization
import EventModel
import EventsV2API
import Explain
import Functions
import PeerProtocol
import Queues
import Router
import Schedules

/// Shows a tenant what happens in its own account. AWS has no such service; the console and the `busbar` commands are its clients.
///
/// Fields are named as in the admin API, with which it shares the forms of stories and dead letters.
package final class InspectionService: APIService {
    package static let name: String = "inspect"
    package static let targetPrefix: String = "BusbarInspect"

    package static var outline: ServiceModel {
        ServiceModel(name: name, protocols: [.json(version: "1.1", targetPrefix: targetPrefix)])
    }

    typealias Call<Address: Sendable> = Request<Address, Void>

    let router: EventRouter
    let explainer: Explainer
    let archives: ArchiveCatalog
    let replays: Replays
    let functions: FunctionCatalog
    let retained: RetainedScope
    let catalogCalls: CatalogCalls
    let zones: any TimeZones
    let healthListings: HealthListings = HealthListings()
    /// The name that the operator has given an account of this cell.
    let accountName: (AccountID) -> String?
    /// Serves this service, and those to which it sends letters.
    unowned let front: APIFront

    package init(
        router: EventRouter,
        explainer: Explainer,
        archives: ArchiveCatalog,
        replays: Replays,
        functions: FunctionCatalog,
        retained: RetainedScope,
        zones: any TimeZones,
        accountName: @escaping (AccountID) -> String?,
        front: APIFront
    ) {
        self.accountName = accountName
        self.front = front
        self.replays = replays
        self.functions = functions
        self.retained = retained
        catalogCalls = CatalogOperations.calls(router, retained)
        (self.router, self.explainer, self.archives, self.zones) = (router, explainer, archives, zones)
        router.calls.register(AccountNames.method) { [weak self] call, respond in
            guard let self else { return respond(.unavailable("The node is stopping.")) }
            AccountNames(service: self).respond(to: call, respond: respond)
        }
    }

    package var model: ServiceModel {
        let groups: [[DeclaredOperation]] = [
            [mapOperation, linkOperation, scheduleOperation, pollerOperation, healthOperation], queueOperations,
            draftOperations,
            eventOperations, archiveOperations, letterOperations, keepingOperations, functionOperations,
            subscriptionOperations, subscriptionLetterOperations, [pastEventsOperation],
            RetainedBusViews(service: self).all, SubscriberViews(service: self).all,
            [RetainedTail(service: self).operation, ReplayPreview(service: self).operation],
            CatalogOperations(service: self).all,
            SubscriptionViews(service: self).all, [AccountNames(service: self).operation],
        ]
        return Self.outline.serving(groups.flatMap { $0 }, decider: router.decider)
    }

    /// Declares an operation with all its fields, and the actions of AWS that it needs or that widen its view.
    func operation<Address>(
        _ name: String,
        _ audit: AuditRule = .read,
        on resolver: Resolver<Address>,
        fields: [String],
        asking actions: [DeclaredAction] = []
    ) -> AWSOperation<Address, Void> {
        actions.reduce(AWSOperation(name, action: "busbar:\(name)", on: resolver, audit: audit)) { $0.checking($1) }
            .checking { request throws(AWSError) in try Self.refuseUnknownFields(of: request.call.input, known: fields)
            }
    }

    /// Ignoring a misspelled filter would widen a purge or a redrive to the whole queue.
    static func refuseUnknownFields(of input: JSONObject, known: [String]) throws(AWSError) {
        guard let unknown = input.members.first(where: { !known.contains($0.key) }) else { return }
        let choice = known.isEmpty ? "no fields" : known.joined(separator: ", ")
        throw .validation("Unknown field '\(unknown.key.prefix(64))'. This operation takes \(choice).")
    }

    func access<Address>(of request: Call<Address>) -> CallerAccess {
        let call: APICall = request.call
        let viewer: PayloadViewer = router.viewer(for: request.reader)
        return CallerAccess(call: call, policies: request.access, router: router, explainer: explainer, viewer: viewer)
    }

    /// A queue of the caller's account and region, by name or ARN.
    var queue: Resolver<QueueKey> { queueResolver(includingKept: false) }

    func queueResolver(includingKept: Bool) -> Resolver<QueueKey> {
        Resolver(["queue"], field: "queue", length: 1...(includingKept ? 512 : 256)) {
            [router] text, call throws(AWSError) in
            let given = ARN(text).flatMap { QueueKey($0) }
            let key = QueueKey(region: call.region, account: call.caller.account, name: given?.name ?? text)
            guard given == nil || given == key,
                TextPattern.name.matches(key.name) || includingKept && key.isKept && key == key.whole
            else {
                throw .validation("Name a queue of your account in \(call.region).")
            }
            return Resolved(key, in: router.queues)
        }
    }
}

extension DeclaredAction {
    static let listRules: Self = Self("events:ListRules", on: ["event-bus"])
    static let describeSubscriber: Self = Self("events:DescribeSubscriber", on: ["subscriber"])
    static let listTargets: Self = Self("events:ListTargetsByRule", on: ["rule"])
    static let describeBus: Self = Self("events:DescribeEventBus", on: ["event-bus"])
    static let describeArchive: Self = Self("events:DescribeArchive", on: ["archive"])
    static let getSchedule: Self = Self("scheduler:GetSchedule", on: ["schedule"])

    static func queue(_ action: String) -> Self { Self("sqs:\(action)", on: ["queue"]) }
}
