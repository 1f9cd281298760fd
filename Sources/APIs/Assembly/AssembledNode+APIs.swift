import AWSWire
import Authorization
import CloudWatchAPI
import EventsAPI
import EventsV2API
import FunctionsAPI
import HTTPTargets
import IAM
import IAMAPI
import IdentityAPI
import InspectionAPI
import KMSAPI
import LogsAPI
import Metering
import PipesAPI
import QueuesAPI
import Router
import SchedulerAPI
import Sessions
import SourcesAPI
import StacksAPI

extension AssembledNode {
    typealias API = (outline: ServiceModel, make: (AssembledNode, any NodeEnvironment) -> any APIService)

    /// The names and protocols of all APIs, for the parts of a node that read or refuse calls without running them.
    package static var outlines: [ServiceModel] { apis.map(\.outline) }

    static var apis: [API] {
        [
            (EventService.outline, events), (RetainedService.outline, retained), (QueueService.outline, queues),
            (IAMService.outline, { node, _ in IAMService(node.iam) }),
            (KeyService.outline, { node, _ in KeyService(node.router) }), (FunctionService.outline, functions),
            (ScheduleService.outline, { ScheduleService(router: $0.router, zones: $1.zones) }),
            (MetricService.outline, { node, _ in MetricService(router: node.router) }),
            (SourceService.outline(nil), sources),
            (PipeService.outline, { node, _ in PipeService(node.router, pipes: node.pipes) }),
            (LogService.outline, { node, _ in LogService(node.router, logs: node.logs) }),
            (InspectionService.outline, inspection), (IdentityService.outline, identity),
            (OrganizationService.outline, { node, _ in OrganizationService(node.router) }),
            (StackRecordService.outline, { node, _ in StackRecordService(node.router, stacks: node.stacks) }),
        ]
    }

    private static func events(_ node: AssembledNode, _: any NodeEnvironment) -> any APIService {
        EventService(
            router: node.router,
            archives: node.archives,
            replays: node.replays,
            endpoints: node.outbound.endpoints,
            partners: node.partners
        )
    }

    private static func retained(_ node: AssembledNode, _ environment: any NodeEnvironment) -> any APIService {
        RetainedService(retainedScope(node, environment))
    }

    private static func retainedScope(_ node: AssembledNode, _ environment: any NodeEnvironment) -> RetainedScope {
        RetainedScope(
            node.router,
            buses: node.retainedBuses,
            readers: node.busReaders,
            subscribers: node.subscribers,
            digest: environment.digest
        )
    }

    private static func queues(_ node: AssembledNode, _ environment: any NodeEnvironment) -> any APIService {
        let router = node.router
        let api = QueueService(
            driver: router.queues,
            access: router.decider,
            quotas: router.catalog.state.quotas,
            digest: environment.digest,
            keys: router.keys,
            isStrict: router.isStrict
        )
        api.callMemory = router.callMemory
        api.onDoubtfulPolicy = { router.notice(.doubtfulPolicy(resource: $0, warning: $1)) }
        api.reviewLongPolls(after: router.decider, on: router.clock)
        return api
    }

    private static func functions(_ node: AssembledNode, _: any NodeEnvironment) -> any APIService {
        FunctionService(
            router: node.router,
            functions: node.functions,
            mappings: node.mappings,
            sessions: node.sessions,
            logs: node.logs
        )
    }

    private static func sources(_ node: AssembledNode, _ environment: any NodeEnvironment) -> any APIService {
        SourceService(
            node.router,
            sources: node.webhookSources,
            brokers: node.brokerSources,
            destinations: node.brokerDestinations,
            endpointOperations: node.outbound.endpoints.pauseOperations + node.outbound.endpoints.settingsOperations,
            digest: environment.digest
        )
    }

    private static func inspection(_ node: AssembledNode, _ environment: any NodeEnvironment) -> any APIService {
        InspectionService(
            router: node.router,
            explainer: node.explainer,
            archives: node.archives,
            replays: node.replays,
            functions: node.functions,
            retained: retainedScope(node, environment),
            zones: environment.zones,
            accountName: node.usage.name(of:),
            front: node.front
        )
    }

    private static func identity(_ node: AssembledNode, _ environment: any NodeEnvironment) -> any APIService {
        node.sessions.onIssue = { [weak iam = node.iam] in iam?.noteUse(ofRole: $0.id, in: $0.account, region: $1) }
        return IdentityService(
            router: node.router,
            issuer: node.sessions,
            webIdentities: node.webIdentities,
            teams: node.teams,
            digest: environment.digest
        )
    }
}
