import Authorization
import EventModel
import PeerProtocol

/// How a service module extends a router. Its installer calls these before ``start(completion:)``.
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

    /// Keeps an object for as long as the router lives. The object must not refer to the router strongly.
    package func attach<Object: AnyObject>(_ object: Object) {
        let former = attachments.updateValue(object, forKey: ObjectIdentifier(Object.self))
        precondition(former == nil, "\(Object.self) is already attached")
    }

    /// The attached object of a type, for the accessors that a service adds to the router.
    package func attached<Object: AnyObject>(_ type: Object.Type) -> Object {
        guard let object = attachments[ObjectIdentifier(type)] as? Object else {
            preconditionFailure("the service that provides \(type) is not installed")
        }
        return object
    }
}

/// Details that a service adds to the response to a remote cell's question.
package protocol VerdictAnnotation {
    func add(to frame: VerdictFrame, completion: @escaping (VerdictFrame) -> Void)
}
