import AWSWire
import Authorization
import EventModel
import Router
import Scheduler
import Schedules

/// The service `scheduler`: EventBridge Scheduler's API of 2021-06-30 (spec: control §5).
public final class ScheduleService: APIService {
    let router: EventRouter
    var driver: ScheduleDriver { router.schedules }
    let zones: any TimeZones
    private var operations: [String: ServiceOperation] = [:]

    /// The principal that assumes the roles of schedules.
    static let principal = "scheduler.amazonaws.com"

    /// Creates the service in front of a router, whose schedules have these time zones.
    public init(router: EventRouter, zones: any TimeZones = OnlyUTC()) {
        self.router = router
        self.zones = zones
        addScheduleOperations()
        addGroupOperations()
        addTagOperations()
    }

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        ServiceModel(name: "scheduler", protocols: [.restJSON], throttling: .scheduleThrottled)
    }

    /// The service as data.
    public var model: ServiceModel {
        Self.outline.serving(operations, audit: AuditRule.schedules, ignoring: IgnoredField.schedules)
    }

    /// Adds an operation that either throws, or answers when it is done.
    func add(
        _ name: String,
        _ rest: RESTBinding,
        _ body: @escaping (APICall, @escaping (APIResult) -> Void) throws(AWSError) -> Void
    ) {
        operations[name] = ServiceOperation(rest: rest, throwing: body)
    }

    /// Refuses unless the caller's policies let it do `action`. Schedules and groups have no policies of their own, so only their
    /// account can use them (spec: control §5.2).
    @discardableResult
    func authorise<Address>(
        _ call: APICall,
        _ action: String,
        on resolved: Resolved<Address>,
        context: ConditionValues = []
    ) throws(AWSError) -> Address {
        try ask(call, action, resolved.resource, context)
        return resolved.address
    }

    /// Refuses unless the caller may do `action`, which has no resource.
    func authorise(_ call: APICall, _ action: String) throws(AWSError) { try ask(call, action, call.anyResource, []) }

    private func ask(
        _ call: APICall,
        _ action: String,
        _ resource: PolicyResource,
        _ context: ConditionValues
    ) throws(AWSError) {
        let request = AccessRequest(
            subject: call.caller.subject,
            action: action,
            resource: resource,
            context: context + call.conditionContext
        )
        if case .denied(let text) = router.decider.decide(request) {
            throw AWSError(.scheduleAccessDenied, text)
        }
    }
}

extension Result where Failure == ScheduleFault {
    /// Turns the driver's answer into an operation's.
    func answer(expression: String = "", _ output: (Success) -> JSONObject) -> APIResult {
        map { output($0) }.mapError { AWSError($0, expression: expression) }
    }
}
