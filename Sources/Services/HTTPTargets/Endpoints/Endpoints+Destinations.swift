import EventModel
import Router
import SansIO
import ServiceKit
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
        perform(key, change, completion: completion) { current, now throws(CatalogError) in
            guard current == nil else { throw .exists("An api-destination '\(key.name)' already exists.") }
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
        perform(key, change, completion: completion) { current, _ throws(CatalogError) in
            guard let destination = current else {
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
        destinations.delete(key) { completion($0.map { _ in }) }
    }

    private func perform(
        _ key: ResourceKey,
        _ change: DestinationChange,
        completion: @escaping (Result<APIDestination, CatalogError>) -> Void,
        present: @escaping (APIDestination?, Timestamp) throws(CatalogError) -> APIDestination
    ) {
        destinations.put(
            key,
            { [self] current throws(CatalogError) in
                let now = context.clock.wall
                var destination = try present(current, now)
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
                return destination
            },
            completion: completion
        )
    }
}
