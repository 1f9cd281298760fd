import EventModel
import NodeSettings
import NodeSupport

/// Where the tenants of a cell are kept. Belongs to the shard.
package protocol TenantKeeper: AnyObject {
    func readTenants(completion: @escaping (Result<TenantBook, any Error>) -> Void)
    /// Completes when the change is durable, and the node has been given it. An ``IdentityFile/Failure`` is final.
    func apply(_ change: TenantChange, completion: @escaping (Result<TenantOutcome, any Error>) -> Void)
    /// The same for any change. `body` runs beside the shard, and `author` is for the history.
    func change<Value: Sendable>(
        by author: String,
        _ body: @escaping @Sendable (inout TenantBook) throws -> Value,
        completion: @escaping (Result<Value, any Error>) -> Void
    )
}

/// Keeps the tenants of a single node in its identity file, under the lock that commands take too.
final class SingleNodeTenants: TenantKeeper {
    private struct Written: Sendable {
        let outcome: TenantOutcome
        let identityFile: String
    }

    /// The configuration file; nil for a development node.
    private let file: String?
    private let started: NodeConfiguration
    private let reloads: ReloadEndpoint
    private let side: SideWork

    init(file: String?, started: NodeConfiguration, reloads: ReloadEndpoint, side: SideWork) {
        self.file = file
        self.started = started
        self.reloads = reloads
        self.side = side
    }

    func readTenants(completion: @escaping (Result<TenantBook, any Error>) -> Void) {
        guard let file else { return completion(.success(TenantBook(fixed: started))) }
        side.run {
            Result { try TenantBook(reading: file) }
        } then: { result in
            // The error may quote a file, and a viewer may be asking.
            let text: String = "the node's files have an error, which `busbar config check` shows"
            completion(result.mapError { _ in AdminRefusal(text, status: 409) })
        }
    }

    func apply(_ change: TenantChange, completion: @escaping (Result<TenantOutcome, any Error>) -> Void) {
        guard let file else {
            let text: String = "a development node has two fixed accounts; only their suspension can be changed"
            return completion(.failure(AdminRefusal(text, status: 409)))
        }
        guard let reload = reloads.start else {
            return completion(.failure(AdminRefusal("the node is starting; repeat the request", status: 503)))
        }
        side.run {
            Result { () -> Written in
                let files: TenantFiles = try TenantFiles(file)
                return Written(outcome: try files.apply(change), identityFile: files.identities.file)
            }
        } then: { result in
            do {
                let written: Written = try result.get()
                // Also for a repetition, whose first attempt may have ended before the reload.
                guard reload({ completion(Self.conclude(written, of: change.account, $0)) }) else {
                    throw ReloadEndpoint.busy
                }
            } catch {
                completion(.failure(error))
            }
        }
    }

    func change<Value: Sendable>(
        by author: String,
        _ body: @escaping @Sendable (inout TenantBook) throws -> Value,
        completion: @escaping (Result<Value, any Error>) -> Void
    ) {
        guard let file, let reload = reloads.start else {
            return completion(.failure(AdminRefusal("the node cannot change identities now", status: 503)))
        }
        side.run {
            Result { try TenantFiles(file).edit(body) }
        } then: { result in
            if !reload({ _ in completion(result) }) { completion(.failure(ReloadEndpoint.busy)) }
        }
    }

    private static func conclude(_ written: Written, of account: AccountID, _ report: ReloadReport) -> Result<
        TenantOutcome, any Error
    > {
        let refusals: [ReloadRefusal] = report.refused.filter {
            $0.file == written.identityFile && $0.entry?.contains(account.description) != false
        }
        guard let first = refusals.first else { return .success(written.outcome) }
        return .failure(AdminRefusal("the identity file is changed, but the node refuses it: \(first)", status: 409))
    }
}
