import AWSWire
import Authorization
import Encryption
import EventModel
import Functions
import KeyManagement
import Queues
import Router
import SansIO
import Scheduler
import StorePorts

/// Which letters of a queue a caller may read, during one call.
///
/// Nobody chose to copy events to a kept queue, so access to the queue is not enough: the caller must be able to read them at their origin.
final class LetterAccess {
    /// What kept letters come from.
    private struct Origin {
        let resource: PolicyResource
        /// The action that reads its data; nil if each schedule decides.
        let reading: String?
        let creating: String
        let exists: Bool
    }

    static let originTypes: [String] = ["event-bus", "schedule-group", "function", "subscriber"]
    static let actions: [DeclaredAction] = [
        .init("busbar:TailEvents", on: ["event-bus"]), .getSchedule, .init("lambda:GetFunction", on: ["function"]),
        .init("events:CreateEventBus", on: ["event-bus"]),
        .init("scheduler:CreateScheduleGroup", on: ["schedule-group"]),
        .init("lambda:CreateFunction", on: ["function"]),
        .describeSubscriber, .init("events:CreateSubscriber", on: ["subscriber"]),
    ]

    private let queue: QueueKey
    private let caller: CallerAccess
    /// The actions of Busbar that no policy may deny on the origin.
    private let ownActions: [String]
    private var readableSchedules: [String: Bool] = [:]
    private var usableKeys: [TextKey: Bool] = [:]

    init(to queue: QueueKey, of caller: CallerAccess, ownActions: [String] = []) {
        self.queue = queue
        self.caller = caller
        self.ownActions = ownActions
    }

    private var origin: Origin? {
        let resources: ResourceResolver = caller.router.resources
        switch queue.keptOrigin {
        case nil, .queue?: return nil
        case .bus(let name)?:
            let bus: BusAddress = BusAddress(region: queue.region, account: queue.account, name: name)
            return Origin(
                resource: resources.bus(bus).resource,
                reading: "busbar:TailEvents",
                creating: "events:CreateEventBus",
                exists: resources.catalog.bus(bus) != nil && queue.name == KeptOrigin.bus(name).queueName
            )
        case .function(let name)?:
            let function: FunctionReference = FunctionReference(
                FunctionAddress(region: queue.region, account: queue.account, name: name)
            )
            return Origin(
                resource: resources.function(function).resource,
                reading: "lambda:GetFunction",
                creating: "lambda:CreateFunction",
                exists: resources.catalog.contains(function)
            )
        case .subscriber(let name)?:
            let present: String? =
                resources.catalog.revision(ofSubscriber: name, region: queue.region, account: queue.account)?.ruleARN
            let any: ARN =
                ARN(
                    service: "events",
                    region: queue.region,
                    account: "\(queue.account)",
                    resource: "subscriber/\(name)/*"
                )
            return Origin(
                resource: caller.resource(present ?? any.description),
                reading: "events:DescribeSubscriber",
                creating: "events:CreateSubscriber",
                exists: present != nil
            )
        case .scheduleGroup(let name, _)?:
            let group: ScheduleAddress = ScheduleAddress(
                region: queue.region,
                account: queue.account,
                group: name,
                name: ""
            )
            return Origin(
                resource: resources.scheduleGroup(group).resource,
                reading: nil,
                creating: "scheduler:CreateScheduleGroup",
                exists: caller.router.schedules.group(name, region: queue.region, account: queue.account) != nil
            )
        }
    }

    /// Why the caller may do nothing with a kept queue; nil if it may, and for other queues.
    var refusal: String? {
        guard let origin else { return nil }
        if let text = denial(on: origin.resource) { return text }
        if let text = origin.reading.flatMap({ caller.policies.refusal(of: $0, on: origin.resource) }) { return text }
        // Its policy and tags are gone. Only a caller who could create it without them gains nothing from that.
        return origin.exists ? nil : caller.policies.refusal(of: origin.creating, on: origin.resource)
    }

    private func denial(on resource: PolicyResource) -> String? {
        for action in ownActions {
            if let text = caller.policies.refusal(of: action, on: resource, needsAllow: false) { return text }
        }
        return nil
    }

    /// Throws unless the caller can decrypt the queue. The keys of schedules, subscribers and functions' results are checked for each letter.
    func requireKey() throws(AWSError) {
        switch queue.keptOrigin {
        case nil, .queue?:
            try caller.requireKey(of: KeyedResource(queue), for: .queue((queue.expiredFrom ?? queue).description))
        case .bus(let name)?:
            let bus: BusAddress = BusAddress(region: queue.region, account: queue.account, name: name)
            try caller.requireKey(of: KeyedResource(queue), for: .bus(bus.arn))
        case .scheduleGroup?, .function?, .subscriber?: break
        }
    }

    /// False for a kept letter whose schedule the caller could not read, or whose key it could not use.
    func reaches(_ letter: StoredLetter, needsKey: Bool) -> Bool {
        guard queue.isKept, queue.expiredFrom == nil else { return true }
        if let key = letter.governingKey(in: caller.router.keys) {
            return mayUse(key.arn, for: key.scope, named: key.hop, needsKey: needsKey)
        }
        guard letter.kind == .schedule else { return true }
        if let key = caller.router.keys.key(of: KeyedResource(queue)),
            !mayUse(key, for: .schedule(letter.rule), named: letter.rule, needsKey: needsKey)
        {
            return false
        }
        if let known = readableSchedules[letter.rule] { return known }
        let schedule: PolicyResource = caller.resource(letter.rule)
        let verdict: Bool = caller.allows("scheduler:GetSchedule", on: schedule) && denial(on: schedule) == nil
        readableSchedules[letter.rule] = verdict
        return verdict
    }

    /// Without `needsKey`, a key that is disabled or deleted refuses only those whom a policy denies it.
    private func mayUse(_ key: String, for scope: KeyScope, named name: String, needsKey: Bool) -> Bool {
        if let known = usableKeys[TextKey(name)] { return known }
        let keys: KeyCatalog = caller.router.keys
        let user: KeyUser = caller.call.keyUser
        let verdict: Bool =
            needsKey || keys.fault(of: key) == nil
            ? keys.fault(of: key, .receive, for: scope, by: user) == nil
            : keys.denial(of: .receive, to: key, for: scope, by: user) == nil
        usableKeys[TextKey(name)] = verdict
        return verdict
    }
}
