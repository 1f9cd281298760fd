import Router
import Schedules

/// The services of a node. Tests use the same list, so they see every operation that a node serves.
public enum APIServices {
    /// All services in front of a router, with `queues` as the service `sqs`.
    public static func all(router: EventRouter, queues: QueueService, zones: any TimeZones = OnlyUTC())
        -> [any APIService]
    {
        [
            EventService(router: router), queues, IdentityService(), FunctionService(router: router),
            ScheduleService(router: router, zones: zones), MetricService(router: router),
        ]
    }
}
