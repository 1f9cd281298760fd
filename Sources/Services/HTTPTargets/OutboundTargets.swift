import Authorization
import Delivery
import EventModel
import Router
import ServiceKit
import SigV4

/// API destinations and external services as targets.
public final class OutboundTargets {
    /// Connections and API destinations.
    public let endpoints: Endpoints
    private let external: ExternalServices
    private unowned let router: EventRouter

    /// Adds these targets to a router. `clients` is nil if the node makes no HTTP calls.
    package init(_ router: EventRouter, clients: TargetClients?, networks: NetworkAccess, digest: any SigV4Digest) {
        self.router = router
        let http = OutboundHTTP(clients, networks: networks, isStrict: router.isStrict) { [weak router] key in
            router?.targets.delivery.refill(key)
        }
        external = ExternalServices(http: http, dispatcher: router.targets)
        endpoints = Endpoints(router, http: http, digest: digest)
        let (signing, pausing) = endpoints.requirements
        router.durableServices.add(endpoints.connections, endpoints.destinations, signing, pausing)
        router.durableServices.add(endpoints.settingsRequirement)
        router.durableServices.add(Self.originalCloudEvents(router.context))
        router.register(ServiceTarget.self, backend: external)
        router.register(PublishTarget.self, backend: external)
        router.register(EndpointTarget.self, backend: endpoints)
    }

    /// Keeps an account with a target for unchanged CloudEvents from moving to a release that would change them.
    private static func originalCloudEvents(_ context: RouterContext) -> FeatureRequirement {
        FeatureRequirement(name: "original-cloudevents") { account in
            let state: CatalogState = context.catalog.state
            return state.index.revisions(of: account).lazy.compactMap { state.revision($0) }
                .contains { OriginalCloudEvents.areChosen(by: $0.target.definition) }
        }
    }

    /// The external services. New endpoints apply from the next attempt of each delivery.
    public var services: ServiceDirectory {
        get { external.directory }
        set {
            external.directory = newValue
            router.targets.resetTargets()
        }
    }
}
