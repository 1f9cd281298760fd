import AdminAPI
import NIOCore
import NodeSupport
import UnixSignals

/// Reloads on every SIGHUP and whenever the admin address is asked to, one reload after the other.
package struct ReloadService: Service {
    let node: RunningNode
    let signals: UnixSignalsSequence
    let file: String
    let log: LogSettings
    /// Has the node become something else.
    let become: @Sendable (CellChange) -> Void
    /// The most reloads that wait. A signal beyond them needs no reload of its own, because the waiting ones read the files
    /// later than it came.
    package static let maximumWaiting = 16

    package func run(until shutdown: Shutdown) async throws {
        let (requests, asked) = AsyncStream.makeStream(
            of: (@Sendable (ReloadReport) -> Void).self,
            bufferingPolicy: .bufferingOldest(Self.maximumWaiting)
        )
        let (core, eventLoop) = (node.core, node.eventLoop)
        try await eventLoop.submit {
            core.value.admin.reloads.start = { completion in
                let completion = NIOLoopBound(completion, eventLoop: eventLoop)
                let result = asked.yield { report in eventLoop.execute { completion.value(report) } }
                if case .enqueued = result { return true }
                return false
            }
        }.get()
        await withTaskGroup(of: Void.self) { group in
            group.addTask {
                if EarlySignals.askForReload { asked.yield { _ in } }
                await shutdown.cancelling { for await _ in signals { asked.yield { _ in } } }
                asked.finish()
            }
            var reload = NodeReload(node, file: file, log: log)
            var last: ReloadReport?
            for await answer in requests {
                // The new image reads the files again.
                if let last {
                    answer(last)
                    continue
                }
                let report = await ServiceManager.own.reloading { await reload.run() }
                answer(report)
                guard let change = report.change else { continue }
                last = report
                asked.finish()
                become(change)
            }
        }
    }
}
