import AWSWire
import Encryption
import EventModel
import HTTPTargets
import KeyManagement
import Router
import ServiceKit
import StorePorts

/// The keys of buses, archives and connections.
extension EventService {
    /// Runs the creation or the update of a bus or an archive, and binds it to the request's `KmsKeyIdentifier`.
    func binding(
        _ resource: KeyedResource,
        on bus: BusAddress,
        isNew: Bool,
        former: String? = nil,
        _ call: APICall,
        _ respond: @escaping Respond,
        change: @escaping (@escaping Respond) -> Void
    ) {
        let applies = { [router] in
            let exists =
                resource.kind == .bus ? router.catalog.state.bus(bus) != nil : router.context.hasArchive(resource)
            return exists != isNew
        }
        // A new bus does not inherit the key of a deleted one.
        let identifier = call.input["KmsKeyIdentifier"]?.string ?? (isNew ? "" : nil)
        let request = KeyRequest(identifier, former: former, for: .bus(bus.arn), by: call.keyUser)
        router.keys.bind(resource, request, if: applies, failure: Self.error, change: change, completion: respond)
    }

    /// Checks a caller who has the events of a bus, or of an archive of that bus, decrypted and sent elsewhere.
    func checkDecrypting(_ resource: KeyedResource, on bus: BusAddress, _ access: CallAuthorizer) throws(AWSError) {
        let use: CausedAction.KeyUse = CausedAction.KeyUse(to: .receive, resource, for: .bus(bus.arn), in: router.keys)
        try access.requireCausing(keyUse: use)
    }

    /// Checks a caller who chooses where the secrets of a connection are sent.
    func checkDecrypting(connection arn: String, _ access: CallAuthorizer) throws(AWSError) {
        guard let address: ResourceKey = ARN(arn).flatMap({ ResourceKey.parse($0) })?.key else { return }
        let key: String? = endpoints.connection(address)?.boundKey
        try access.requireCausing(
            keyUse: CausedAction.KeyUse(to: .receive, key: key, for: .connection(address), in: router.keys)
        )
    }

    /// Ends the binding of a resource before the response to its deletion.
    func releasing(_ resource: KeyedResource, _ respond: @escaping Respond) -> Respond {
        { [keys = router.keys] result in keys.release(resource) { respond(result) } }
    }

    /// Adds the key that a connection has after a change.
    func keyed(_ change: Endpoints.ConnectionChange, of key: ResourceKey, _ call: APICall) throws(AWSError)
        -> Endpoints.ConnectionChange
    {
        let current = endpoints.connection(key)
        let scope = KeyScope.connection(key)
        let request = KeyRequest(change.keyIdentifier, former: current?.keyIdentifier, for: scope, by: call.keyUser)
        var change = change
        do throws(KeyFault) {
            change.boundKey = try router.keys.choose(
                request,
                current: current?.boundKey,
                account: key.account,
                region: key.region
            )
            if change.parameters != nil || change.authorization != nil, let bound = change.boundKey,
                let fault = router.keys.fault(of: bound, .receive, for: scope, by: call.keyUser)
            {
                throw fault
            }
        } catch {
            throw Self.error(.key(error))
        }
        return change
    }

    private static func error(_ failure: BindingFailure) -> AWSError {
        switch failure {
        case .store(let error): AWSError(CatalogError.store(error))
        case .key(let fault):
            if case .denied = fault.reason { AWSError(.accessDenied, fault.detail) } else { .validation(fault.detail) }
        }
    }
}
