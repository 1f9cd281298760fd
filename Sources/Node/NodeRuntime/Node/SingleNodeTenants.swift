import AdminAPI
import EmbeddedStore
import EventModel
import Logging
import NIOCore
import NIOPosix
import NodeSettings
import NodeSupport
import Replication
import SansIO
import StorePorts

/// Runs the commands about the identities of a single node among its reloads. Belongs to the shard.
final class SingleNodeTenants: TenantKeeper {
    typealias Work = @Sendable (inout NodeReload) async -> Void

    private let eventLoop: any EventLoop
    /// Returns false if too much work waits, or the node ends.
    private let enqueue: @Sendable (@escaping Work) -> Bool

    init(on eventLoop: any EventLoop, enqueue: @escaping @Sendable (@escaping Work) -> Bool) {
        self.eventLoop = eventLoop
        self.enqueue = enqueue
    }

    func readTenants(completion: @escaping (Result<TenantBook, any Error>) -> Void) {
        run({ try await $0.tenants() }, then: completion)
    }

    func change<Value: Sendable>(
        by author: String,
        _ body: @escaping @Sendable (inout TenantBook) throws -> Value,
        completion: @escaping (Result<Value, any Error>) -> Void
    ) {
        run({ try await $0.change(by: author, body) }, then: completion)
    }

    private func run<Value: Sendable>(
        _ work: @escaping @Sendable (inout NodeReload) async throws -> Value,
        then completion: @escaping (Result<Value, any Error>) -> Void
    ) {
        let done: EventLoopPromise<Value> = eventLoop.makePromise()
        done.futureResult.assumeIsolated().whenComplete(completion)
        let isQueued: Bool = enqueue { reload in
            do { done.succeed(try await work(&reload)) } catch let error as StoreError {
                done.fail(AdminRefusal("the store refuses the change: \(error.message)", status: 503))
            } catch { done.fail(error) }
        }
        if !isQueued { done.fail(AdminRefusal("the node is busy or stopping; repeat the request", status: 503)) }
    }
}

/// The identities of a single node.
extension NodeReload {
    /// Stores what the start has changed.
    mutating func resumeIdentities() async throws {
        if let failure = identities.earlyFailure {
            node.log.notice("the identities could be read only from the open store", metadata: ["reason": "\(failure)"])
            var rows: [ConfigurationEntry] = []
            for prefix in CellState.singleRows {
                rows += try await node.core.perform {
                    $0.store.configuration(prefix: prefix, within: .nodeWithoutLimit, completion: $1)
                }
            }
            identities = try await NIOThreadPool.singleton.runIfActive { [identities, rows] in
                var next: SingleNodeIdentities = identities
                try next.resume(from: rows, at: .system)
                return next
            }
            try await admit()
        }
        var report: ReloadReport = ReloadReport(time: .system, refused: identities.refusals)
        // The start has kept each account that the files lack, because it could not tell which have data.
        if report.refused.contains(where: \.needsConfirmation) {
            let (next, taken) = try await NIOThreadPool.singleton.runIfActive { [self] in
                var next: NodeReload = self
                var taken: ReloadReport = ReloadReport(time: .system)
                next.takeIdentities(with: ReloadConsent(), &taken)
                return (next, taken)
            }
            self = next
            report = taken
            try await admit()
        }
        await saveIdentities(&report)
        ReloadLog.writeChanges(report, to: node.log)
        guard !report.refused.isEmpty else { return }
        // For the doctor and the alert.
        try await node.eventLoop.submit { [core = node.core, report] in core.value.admin.reloads.last = report }.get()
    }

    /// If that fails, the edits of the files are in force all the same, and the next reload or start stores them.
    mutating func saveIdentities(_ report: inout ReloadReport) async {
        do {
            identities = try await saved(identities)
            try await NIOThreadPool.singleton.runIfActive { [identities] in try identities.clearQueue() }
        } catch {
            report.notes.append("the changes of identities are in force, but not stored yet: \(error)")
        }
    }

    fileprivate func tenants() async throws -> TenantBook {
        try requireKnown(identities)
        return try await NIOThreadPool.singleton.runIfActive { [identities] in try identities.book() }
    }

    /// Returns when the store has the change, and the node uses it.
    fileprivate mutating func change<Value: Sendable>(
        by author: String,
        _ body: @escaping @Sendable (inout TenantBook) throws -> Value
    ) async throws -> Value {
        try requireKnown(identities)
        let (next, outcome, lines) = try await NIOThreadPool.singleton.runIfActive { [identities] in
            var next: SingleNodeIdentities = identities
            let outcome: Value = try next.change(by: author, at: .system, body)
            return (next, outcome, StateChanges.lines(from: identities.state, to: next.state))
        }
        identities = try await saved(next)
        try await admit()
        ReloadLog.writeChanges(ReloadReport(time: .system, applied: lines), to: node.log)
        return outcome
    }

    private func requireKnown(_ identities: SingleNodeIdentities) throws {
        guard let failure = identities.earlyFailure else { return }
        throw AdminRefusal("the stored identities cannot be read: \(failure)", status: 503)
    }

    private func saved(_ identities: SingleNodeIdentities) async throws -> SingleNodeIdentities {
        try requireKnown(identities)
        let rows: [ConfigurationChange] = try await NIOThreadPool.singleton.runIfActive { try identities.unsaved() }
        if !rows.isEmpty { try await node.core.perform { $0.store.configure(rows, completion: $1) } }
        var next: SingleNodeIdentities = identities
        next.noteSaved()
        return next
    }

    private func admit() async throws {
        let tables: AccountTables = try await NIOThreadPool.singleton.runIfActive { [self] in self.tables }
        // The former tables are returned, to be freed beside the shard.
        _ = try await node.eventLoop.submit { [core = node.core] in core.value.admit(tables) }.get()
    }
}
