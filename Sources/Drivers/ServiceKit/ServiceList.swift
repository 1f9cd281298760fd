import EventModel
import StorePorts

/// The durable services of a node. A service may depend on earlier ones: they load before it, and remove an account after it.
package final class ServiceList {
    package private(set) var all: [any DurableService] = []
    private var isLoading: Bool = false

    package init() {}

    /// Appends services, before the node starts.
    package func add(_ services: any DurableService...) { services.forEach(append) }

    private func append(_ service: any DurableService) {
        precondition(!isLoading, "the service \(service.name) is added after the start")
        let prefixes: Set<String> = Set(service.keyPrefixes)
        precondition(
            all.allSatisfy { $0.name != service.name && prefixes.isDisjoint(with: $0.keyPrefixes) },
            "the name or a key prefix of the service \(service.name) is taken"
        )
        all.append(service)
    }

    package subscript(name: String) -> (any DurableService)? { all.first { $0.name == name } }

    /// Loads all services; completes with the keys of rows that cannot be decoded.
    package func load(completion: @escaping StoreCompletion<[String]>) {
        isLoading = true
        var undecodable: [String] = []
        all[...].forEachInTurn { service, next in
            service.load { next($0.map { undecodable += $0 }) }
        } completion: { (result: Result<Void, StoreError>) in
            completion(result.map { undecodable })
        }
    }

    /// The resources of an account by plural noun, without counts of zero.
    package func inventory(of account: AccountID) -> [String: Int] {
        all.reduce(into: [:]) { $0.merge($1.inventory(of: account), uniquingKeysWith: +) }.filter { $0.value > 0 }
    }
}
