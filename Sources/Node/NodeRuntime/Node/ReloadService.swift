import AdminAPI
import Logging
import NIOCore
import NodeSettings
import NodeSupport
import RootKeys
import UnixSignals

/// Runs the reloads of a single node and the commands about its settings, one after the other. SIGHUP asks for a reload too.
package struct ReloadService: Service {
    private enum Request: Sendable {
        case reload(ReloadConsent, @Sendable (ReloadReport) -> Void)
        case tenants(SingleNodeTenants.Work)
        case read(CheckedContinuation<SettingsSnapshot, any Error>)
        case plan(SettingsCommand?, CheckedContinuation<ChangePlan, any Error>)
        case write(SettingsCommand, author: String, isConfirmed: Bool, CheckedContinuation<SettingsOutcome, any Error>)
    }

    let node: RunningNode
    let signals: UnixSignalsSequence
    let file: String
    let settings: SingleNodeSettings
    let identities: SingleNodeIdentities
    let log: LogSettings
    /// Has the node become something else.
    let become: @Sendable (CellChange) -> Void
    /// The most reloads that wait. A signal beyond them needs no reload of its own, because the waiting ones read the files
    /// later than it came.
    package static let maximumWaiting = 16

    package func run(until shutdown: Shutdown) async throws {
        let (requests, asked) = AsyncStream.makeStream(
            of: Request.self,
            bufferingPolicy: .bufferingOldest(Self.maximumWaiting)
        )
        try await node.eventLoop.submit { connect(asked) }.get()
        await withTaskGroup(of: Void.self) { group in
            group.addTask {
                let hangUp: Request = .reload(ReloadConsent()) { _ in }
                if EarlySignals.askForReload { asked.yield(hangUp) }
                await shutdown.cancelling { for await _ in signals { asked.yield(hangUp) } }
                asked.finish()
            }
            var reload = NodeReload(node, file: file, shared: settings, identities: identities, log: log)
            do { try await reload.resumeIdentities() } catch {
                node.log.error("the stored identities cannot be read", metadata: ["reason": "\(error)"])
            }
            do { try await reload.resumeSettings() } catch {
                node.log.error("the stored settings cannot be read", metadata: ["reason": "\(error)"])
            }
            var last: ReloadReport?
            for await request in requests {
                guard let report = await answer(request, &reload, after: last), let change = report.change else {
                    continue
                }
                last = report
                asked.finish()
                become(change)
            }
        }
    }

    /// Returns the report of a reload. After `last`, the node begins anew, and the new image reads the files again.
    private func answer(_ request: Request, _ reload: inout NodeReload, after last: ReloadReport?) async
        -> ReloadReport?
    {
        switch request {
        case .reload(let consent, let completion):
            if let last {
                completion(last)
                return nil
            }
            let report: ReloadReport = await ServiceManager.own.reloading { await reload.run(with: consent) }
            completion(report)
            return report
        case .tenants(let work): await work(&reload)
        case .read(let continuation):
            continuation.resume(returning: reload.snapshot)
        case .plan(let command, let continuation):
            do { continuation.resume(returning: try await reload.preview(command)) } catch {
                continuation.resume(throwing: error)
            }
        case .write(let command, let author, let isConfirmed, let continuation):
            do {
                guard last == nil else { throw ReloadEndpoint.busy }
                let done: NodeReload.Commanded = try await reload.run(command, by: author, isConfirmed: isConfirmed)
                continuation.resume(returning: done.outcome)
                return done.report
            } catch {
                continuation.resume(throwing: error)
            }
        }
        return nil
    }

    /// Called on the shard.
    private func connect(_ asked: AsyncStream<Request>.Continuation) {
        let eventLoop: any EventLoop = node.eventLoop
        let enqueue: @Sendable (Request) -> Bool = { if case .enqueued = asked.yield($0) { true } else { false } }
        node.core.value.admin.reloads.run = { consent, completion in
            let completion = NIOLoopBound(completion, eventLoop: eventLoop)
            return enqueue(
                .reload(consent) { report in eventLoop.execute { completion.value(report) } }
            )
        }
        let endpoints: SettingsEndpoints = SettingsEndpoints(on: eventLoop) {
            try await withCheckedThrowingContinuation {
                if !enqueue(.read($0)) { $0.resume(throwing: ReloadEndpoint.busy) }
            }
        } plan: { command in
            try await withCheckedThrowingContinuation {
                if !enqueue(.plan(command, $0)) { $0.resume(throwing: ReloadEndpoint.busy) }
            }
        } write: { command, author, isConfirmed in
            try await withCheckedThrowingContinuation {
                if !enqueue(.write(command, author: author, isConfirmed: isConfirmed, $0)) {
                    $0.resume(throwing: ReloadEndpoint.busy)
                }
            }
        }
        let admin: AdminEndpoints = node.core.value.admin
        admin.tenants.keeper = SingleNodeTenants(on: eventLoop) { enqueue(.tenants($0)) }
        admin.routes.serve(\.process) { [own = settings.editor.own] in $1.send(try ProcessView(own)) }
        endpoints.serve(admin.routes) { [weak admin] in admin?.encryption?.keys.status.key }
    }
}
