import Logging
import NIOCore
import NodeSettings
import ServiceLifecycle
import Transport
import UnixSignals

/// A member of a cell of several nodes, from start to stop.
package struct CellProcess {
    private let configuration: NodeConfiguration
    private let file: String?

    package init(_ configuration: NodeConfiguration, file: String?) {
        self.configuration = configuration
        self.file = file
    }

    package func run() async throws {
        let settings = LogSettings(configuration)
        let log = NodeProcess.logger(configuration, settings)
        FileDescriptorLimit.raise()
        let hangUps = await UnixSignalsSequence(trapping: .sighup)
        let node = try await CellNode(configuration, file: file, settings: settings, log: log)
        let services: [any Service] =
            [CellService(node: node), CellReloadService(node: node, signals: hangUps)]
            + CertificateService.services(configuration, node.certificates, node.listeners.certificates) {
                node.take($0, isOfPeers: $1)
            }
        try await NodeProcess.run(services, log: log)
    }
}

private struct CellService: Service {
    let node: CellNode

    func run() async throws { try await node.run() }
}

/// Reloads on every SIGHUP: everything on the active member, the certificates on a standby.
private struct CellReloadService: Service {
    let node: CellNode
    let signals: UnixSignalsSequence

    func run() async throws {
        if EarlySignals.askForReload { await node.reload() }
        for await _ in signals.cancelOnGracefulShutdown() { await node.reload() }
    }
}
