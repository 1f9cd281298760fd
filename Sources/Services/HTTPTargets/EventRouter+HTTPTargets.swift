import Router
import ServiceKit

extension EventRouter {
    /// Adds API destinations and external services as targets. Call it before the start.
    public func installHTTPTargets() {
        let http = OutboundHTTP()
        let external = ExternalServices(http: http)
        attach(external)
        attach(Endpoints(context, http: http))
        durableServices.add(endpoints.connections)
        durableServices.add(endpoints.destinations)
        durableServices.add(SigningRequirement(endpoints))
        register(ServiceTarget.self, backend: external)
        register(PublishTarget.self, backend: external)
        register(EndpointTarget.self, backend: endpoints)
    }

    /// Connections and API destinations.
    public var endpoints: Endpoints { attached(Endpoints.self) }

    /// The HTTP clients of deliveries; nil if the node makes no HTTP calls. Set it before the start.
    public var clients: TargetClients? {
        get { endpoints.http.clients }
        set { endpoints.http.clients = newValue }
    }

    /// The external services. New endpoints apply from the next attempt of each delivery.
    public var services: ServiceDirectory {
        get { attached(ExternalServices.self).directory }
        set {
            attached(ExternalServices.self).directory = newValue
            targets.resetTargets()
        }
    }
}
