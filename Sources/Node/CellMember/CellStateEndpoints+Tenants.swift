import AdminAPI
import NodeSettings
import NodeSupport

/// A leader keeps the tenants in the cell state.
extension CellStateEndpoints: TenantKeeper {
    func readTenants(completion: @escaping (Result<TenantBook, any Error>) -> Void) {
        let side: SideWork = SideWork(eventLoop: setup.shard)
        withState {
            try $0.tenantSource()
        } then: { result in
            side.run({ Result { try result.get().book() }.mapError(Self.refusal) }, then: completion)
        }
    }

    func change<Value: Sendable>(
        by author: String,
        _ body: @escaping @Sendable (inout TenantBook) throws -> Value,
        completion: @escaping (Result<Value, any Error>) -> Void
    ) {
        withState({ try $0.change(by: author, body) }, then: { completion($0.mapError(Self.refusal)) })
    }

    /// Whatever the rules have not refused may succeed later, or with the next leader.
    private static func refusal(_ error: any Error) -> any Error {
        error is IdentityFile.Failure ? error : AdminRefusal("\(error); repeat the request", status: 503)
    }
}
