import Authorization
import EventModel
import PeerProtocol

/// How a service module extends a router. It calls these before ``start(completion:)``.
extension EventRouter {
    /// Adds a target kind. `backend` is passed to each of its targets.
    package func register<Kind: TargetKind>(_ kind: Kind.Type, backend: Kind.Backend) {
        targets.kinds.register(kind, backend: backend)
    }

    /// Lets explanations resolve the ARNs of a resource type that is no target. `resolve` must not refer to the router strongly.
    package func registerResolver(_ resolve: @escaping (ARN) -> PolicyResource?) {
        let others = context.resolveServiceResource
        context.resolveServiceResource = { resolve($0) ?? others($0, $1) }
    }
}
