import AWSWire
import EventModel
import Router
import Scheduler
import Schedules

/// The service `scheduler`: EventBridge Scheduler's API of 2021-06-30 (spec: control §5).
public final class ScheduleService: APIService {
    let router: EventRouter
    var driver: ScheduleDriver { router.schedules }
    let zones: any TimeZones

    static let pages: PageDialect = PageDialect { $0.limitField = "MaxResults" }

    /// Creates the service in front of a router, whose schedules have these time zones.
    public init(router: EventRouter, zones: any TimeZones) {
        self.router = router
        self.zones = zones
    }

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        var model = ServiceModel(name: "scheduler", protocols: [.restJSON()], throttling: .scheduleThrottled)
        model.accessDenied = .scheduleAccessDenied
        return model
    }

    /// The service as data. Schedules and groups have no policies, so only their account can use them (spec: control §5.2).
    public var model: ServiceModel {
        Self.outline.serving(scheduleOperations + groupOperations + tagOperations, decider: router.decider)
    }
}

extension Result where Failure == ScheduleFault {
    /// Turns the driver's answer into an operation's.
    func answer(expression: String = "", _ output: (Success) -> JSONObject) -> APIResult {
        map { output($0) }.mapError { AWSError($0, expression: expression) }
    }
}
