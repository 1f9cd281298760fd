import EventModel
import SansIO

extension ResourceTable {
    /// Deletes a resource if it exists and meets a condition after all earlier changes of the account.
    package func delete(
        _ key: ResourceKey,
        if condition: @escaping (Record) -> Bool,
        completion: @escaping (Result<Void, ResourceError>) -> Void
    ) {
        storage.changes.run(for: key.account.number) { [self] end in
            guard let record = self[key], condition(record) else { return end { completion(.success(())) } }
            storage.commit([write(nil, nil, at: key)], of: key.account) { result in end { completion(result) } }
        }
    }
}
