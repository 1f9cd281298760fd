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
        router.durableServices.add(endpoints.connections, endpoints.destinations)
        router.register(ServiceTarget.self, backend: external)
        router.register(PublishTarget.self, backend: external)
        router.register(EndpointTarget.self, backend: endpoints)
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
