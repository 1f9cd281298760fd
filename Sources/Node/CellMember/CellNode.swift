import Logging
import NIOCore
import NodeRuntime
import NodeSettings
import NodeSupport
import TLS
import Transport
import UnixSignals

/// A member of a cell of several nodes, from start to stop.
package struct CellProcess {
    private let loaded: LoadedConfiguration

    package init(_ loaded: LoadedConfiguration) { self.loaded = loaded }

    package func run() async throws {
        let configuration = loaded.configuration
        let settings = LogSettings(configuration)
        let log = NodeProcess.logger(configuration, settings)
        FileDescriptorLimit.raise()
        let hangUps = await UnixSignalsSequence(trapping: .sighup)
        let node = try await FileSnapshot.$current.withValue(FileSnapshot(loaded.snapshot.contents)) {
            try await CellNode(loaded, settings: settings, log: log)
        }
        let services: [any Service] =
            [CellService(node: node), CellReloadService(node: node, signals: hangUps)]
            + CertificateService.services(
                configuration,
                node.certificates,
                node.listeners.certificates,
                on: node.shard,
                log: log
            ) {
                node.take($0, isOfPeers: $1)
            }
        try await NodeProcess.run(services, log: log)
    }
}

private struct CellService: Service {
    let node: CellNode

    func run(until shutdown: Shutdown) async throws { try await node.run(until: shutdown) }
}

/// Reloads on every SIGHUP.
private struct CellReloadService: Service {
    let node: CellNode
    let signals: UnixSignalsSequence

    func run(until shutdown: Shutdown) async throws {
        if EarlySignals.askForReload { node.state.reload() }
        await shutdown.cancelling { for await _ in signals { node.state.reload() } }
    }
}
