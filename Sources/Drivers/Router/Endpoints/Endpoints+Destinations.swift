import EventModel
import SansIO
import StorePorts

/// Changes of API destinations (spec: control §4.9).
extension Endpoints {
    /// Creates an API destination. `change` must have a connection, an endpoint and a method.
    public func createDestination(
        _ key: ResourceKey,
        _ change: DestinationChange,
        completion: @escaping (Result<APIDestination, CatalogError>) -> Void
    ) {
        let uuid = EventID.make(using: &context.generator)
        perform(key, change, completion: completion) { state, now throws(CatalogError) in
            guard state.resources[key] == nil else { throw .exists("An api-destination '\(key.name)' already exists.") }
            let names = state.resourceNames(.apiDestination, of: key.account, region: key.region)
            guard names.count < state.quotas.apiDestinationsPerAccount else { throw .limit }
            return APIDestination(
                uuid: uuid,
                created: now,
                modified: now,
                connection: "",
                endpoint: "",
                method: "",
                rate: APIDestination.defaultRate
            )
        }
    }

    /// Changes an API destination.
    public func updateDestination(
        _ key: ResourceKey,
        _ change: DestinationChange,
        completion: @escaping (Result<APIDestination, CatalogError>) -> Void
    ) {
        perform(key, change, completion: completion) { state, _ throws(CatalogError) in
            guard let resource = state.resources[key], let destination = APIDestination(resource.object) else {
                throw .missing(key)
            }
            // Another change may have been applied since the caller was authorized.
            guard !destination.movesSecrets(change) || change.authorizedConnection == destination.connection else {
                throw .store(StoreError(.conflict, "the API destination was changed concurrently"))
            }
            return destination
        }
    }

    /// Deletes an API destination. Deliveries that still wait for it fail.
    public func deleteDestination(_ key: ResourceKey, completion: @escaping (Result<Void, CatalogError>) -> Void) {
        context.catalog.perform(
            { state throws(CatalogError) in
                guard state.resources[key] != nil else { throw .missing(key) }
                return ([.resource(key, nil)], ())
            },
            completion: completion
        )
    }

    private func perform(
        _ key: ResourceKey,
        _ change: DestinationChange,
        completion: @escaping (Result<APIDestination, CatalogError>) -> Void,
        present: @escaping (CatalogState, Timestamp) throws(CatalogError) -> APIDestination
    ) {
        context.catalog.perform(
            { [self] state throws(CatalogError) in
                let now = context.clock.wall
                var destination = try present(state, now)
                if let arn = change.connection {
                    guard let found = connection(arn: arn), found.key.account == key.account else {
                        throw .missing("Connection '\(arn)' does not exist.")
                    }
                    destination.connection = arn
                }
                destination.modified = now
                destination.description = change.description ?? destination.description
                destination.endpoint = change.endpoint ?? destination.endpoint
                destination.method = change.method ?? destination.method
                destination.rate = change.rate ?? destination.rate
                return ([.resource(key, destination.object)], destination)
            },
            completion: completion
        )
    }
}
