import Archiving
import CloudWatchAPI
import EventsAPI
import Explain
import Functions
import FunctionsAPI
import HTTPTargets
import IAM
import IAMAPI
import IdentityAPI
import InspectionAPI
import KMSAPI
import Mappings
import Partners
import PipesAPI
import Polling
import QueuesAPI
import Router
import SchedulerAPI
import ServiceHosting
import Sessions
import SourcesAPI

/// The services of a node. Tests use the same list, so they see every operation and every owner of account data.
package enum ServiceRegistry {
    /// In the order of installation. A service may depend on earlier ones.
    package static func all(archives: ArchiveSettings = ArchiveSettings()) -> [ServiceRegistration] {
        [
            .init(EventService.outline, api: { EventService(router: $0.router) }),
            .init(QueueService.outline, install: { $0.installPolling() }, api: queueAPI),
            .init(IAMService.outline, install: { $0.installIAM() }, api: { IAMService(router: $0.router) }),
            KeyService.registration,
            .init(install: { $0.installHTTPTargets() }),
            .init(
                FunctionService.outline,
                install: { $0.installFunctions() },
                api: { FunctionService(router: $0.router) }
            ),
            .init(install: { $0.installMappings() }),
            .init(ScheduleService.outline, api: { ScheduleService(router: $0.router, zones: $0.zones) }),
            .init(MetricService.outline, api: { MetricService(router: $0.router) }),
            .init(install: { $0.installPartners() }),
            .init(install: { $0.installArchiving(archives: archives) }),
            SourceService.registration,
            PipeService.registration,
            .init(install: { $0.installExplain() }),
            InspectionService.registration,
            .init(
                IdentityService.outline,
                install: { $0.installSessions() },
                api: { IdentityService(router: $0.router, digest: $0.digest) }
            ),
        ]
    }

    private static func queueAPI(_ environment: APIEnvironment) -> QueueService {
        let router = environment.router
        let api = QueueService(
            driver: router.queues,
            access: router.decider,
            quotas: router.catalog.state.quotas,
            digest: environment.digest
        )
        api.isStrict = router.isStrict
        api.keys = router.keys
        router.pollers.api = InternalQueueClient(front: environment.front, readReceipt: QueueService.messageKey)
        api.onDoubtfulPolicy = { router.notice(.doubtfulPolicy(resource: $0, warning: $1)) }
        return api
    }
}
