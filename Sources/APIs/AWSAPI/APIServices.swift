import AWSWire
import CloudWatchAPI
import EventsAPI
import FunctionsAPI
import IdentityAPI
import QueuesAPI
import Router
import SchedulerAPI
import Schedules

/// The services of a node. Tests use the same list, so they see every operation that a node serves.
public enum APIServices {
    /// The names and protocols of all services, for a node that must refuse calls while it runs none.
    public static var outlines: [ServiceModel] {
        [
            EventService.outline, QueueService.outline, IdentityService.outline, FunctionService.outline,
            ScheduleService.outline, MetricService.outline,
        ]
    }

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
