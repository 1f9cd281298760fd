import EventModel
import NodeSettings
import NodeSupport

/// Where the tenants of a cell are kept. Belongs to the shard.
package protocol TenantKeeper: AnyObject {
    func readTenants(completion: @escaping (Result<TenantBook, any Error>) -> Void)
    /// Completes when the change is durable, and the node has been given it. An ``IdentityFile/Failure`` is final.
    /// `body` runs beside the shard, and `author` is for the history.
    func change<Value: Sendable>(
        by author: String,
        _ body: @escaping @Sendable (inout TenantBook) throws -> Value,
        completion: @escaping (Result<Value, any Error>) -> Void
    )
}

/// The tenants of a development node, which has no files.
final class FixedTenants: TenantKeeper {
    private let started: NodeConfiguration
    private let refusal: AdminRefusal = AdminRefusal(
        "a development node has two fixed accounts; only their suspension can be changed",
        status: 409
    )

    init(started: NodeConfiguration) { self.started = started }

    func readTenants(completion: @escaping (Result<TenantBook, any Error>) -> Void) {
        completion(.success(TenantBook(fixed: started)))
    }

    func change<Value: Sendable>(
        by author: String,
        _ body: @escaping @Sendable (inout TenantBook) throws -> Value,
        completion: @escaping (Result<Value, any Error>) -> Void
    ) {
        completion(.failure(refusal))
    }
}
