import AWSWire
import AccessPolicy
import Authorization
import EventModel
import Router
import Schedules
import SigV4

/// Everything that a node needs to know about a service (architecture §13).
package struct ServiceRegistration {
    /// Adds the service's durable state and target kinds to a router that has not started.
    package let install: (EventRouter) -> Void
    /// The names and protocols of its API, with which a standby refuses calls; nil if it has no API of its own.
    package let outline: ServiceModel?
    /// Creates its API, after all services are installed.
    package let makeAPI: (APIEnvironment) -> (any APIService)?

    /// A service with an API.
    package init(
        _ outline: ServiceModel,
        install: @escaping (EventRouter) -> Void = { _ in },
        api: @escaping (APIEnvironment) -> any APIService
    ) {
        self.install = install
        self.outline = outline
        makeAPI = api
    }

    /// A service that is used through the API of another.
    package init(install: @escaping (EventRouter) -> Void) {
        self.install = install
        outline = nil
        makeAPI = { _ in nil }
    }
}

/// What a node provides to the APIs of its services.
package struct APIEnvironment {
    package let router: EventRouter
    package let front: APIFront
    package let digest: any SigV4Digest
    package let zones: any TimeZones
}

extension [ServiceRegistration] {
    package func install(in router: EventRouter) {
        for service in self { service.install(router) }
    }

    /// Serves the APIs of services that are installed in `router`.
    package func serve(
        on front: APIFront,
        router: EventRouter,
        digest: any SigV4Digest,
        zones: any TimeZones = OnlyUTC()
    ) {
        let environment = APIEnvironment(router: router, front: front, digest: digest, zones: zones)
        front.ignoredFields.report = { [weak router] warning in
            let fields = [
                "account": "\(warning.account)", "operation": warning.operation, "field": warning.field,
                "consequence": warning.consequence,
            ]
            let message = "a request sets a field that has no effect"
            router?.notice(.service(ServiceNotice(kind: "ignored \(warning.field)", .warning, message, fields: fields)))
        }
        for api in compactMap({ $0.makeAPI(environment) }) {
            let model = api.model
            guard model.operations.values.contains(where: { $0.foreignAccess != nil }) else {
                front.serve(api)
                continue
            }
            front.serve(RemoteOperationClient(api, router: router))
            RemoteOperationServer(model, front: front, router: router)
        }
        router.decider.vocabulary = PolicyVocabulary(of: front.services.all.map(\.model))
    }
}
