import EmbeddedStore
import NIOCore
import NodeSettings
import StorePorts

/// The copy of the identity file in the store of a cell.
extension RunningNode {
    /// Reads the copy; nil for a lone node.
    func sharedIdentities() async throws -> SharedIdentities? {
        guard configuration.cellMembers != nil else { return nil }
        let promise = eventLoop.makePromise(of: SharedIdentities.self)
        eventLoop.execute { [core] in
            core.value.store.configuration(prefix: SharedIdentities.prefix) { result in
                promise.completeWith(result.map { SharedIdentities($0) }.mapError { $0 })
            }
        }
        return try await promise.futureResult.get()
    }

    /// Brings the copy up to date. Returns why that failed; nil if it worked, or if there was nothing to do.
    func share(_ exchange: IdentityExchange.Outcome) async -> StoreError? {
        guard !exchange.changes.isEmpty else { return nil }
        let promise = eventLoop.makePromise(of: StoreError?.self)
        eventLoop.execute { [core] in
            core.value.store.configure(exchange.changes) { result in
                if case .failure(let error) = result { promise.succeed(error) } else { promise.succeed(nil) }
            }
        }
        return (try? await promise.futureResult.get()) ?? nil
    }
}
