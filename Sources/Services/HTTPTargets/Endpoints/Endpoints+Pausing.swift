import Router
import SansIO
import ServiceKit

extension Endpoints {
    /// Pauses or resumes a connection or an API destination. Nothing else about it changes.
    package func setPaused(
        _ isPaused: Bool,
        _ key: ResourceKey,
        completion: @escaping (Result<Void, CatalogError>) -> Void
    ) {
        func change<Record>(_ table: ResourceTable<Record>, _ pause: WritableKeyPath<Record, EndpointPause>) {
            table.put(
                key,
                { [context] current throws(CatalogError) in
                    guard var record = current else { throw .missing(key) }
                    record[keyPath: pause].set(isPaused, now: context.clock.wall)
                    return record
                },
                completion: { completion($0.map { _ in }) }
            )
        }
        if key.kind == .connection { change(connections, \.pause) } else { change(destinations, \.pause) }
    }

    /// The pauses of a destination and of its connection.
    func pauses(of key: ResourceKey) -> [EndpointPause] {
        guard let destination = destination(key) else { return [] }
        return [destination.pause, connection(arn: destination.connection)?.connection.pause ?? EndpointPause()]
    }
}
