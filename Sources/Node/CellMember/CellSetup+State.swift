import NIOCore
import NodeCluster
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import TLS

extension CellSetup {
    /// Connects the cell state to the listeners, the leader and this member's fitness.
    func makeStateService(
        _ loaded: LoadedConfiguration,
        _ listeners: NodeListeners,
        _ settings: LogSettings,
        _ entrance: NIOLoopBound<CellEntrance>,
        _ driver: NIOLoopBound<CellDriver>
    ) throws -> CellStateService {
        let own = LocalReload(
            configuration,
            file: loaded.file,
            listeners: listeners,
            certificates: certificates,
            log: settings
        ) {
            take($0, isOfPeers: $1, entrance)
        }
        let reload = MemberReload(loaded, running: configuration, own, peers: certificates)
        let state = try MemberState(reload, member: member, log: log) { cause, problem in
            cellLoop.execute { driver.value.report(cause, problem: problem) }
        }
        state.onGateway = { settings in shard.execute { entrance.value.gateway.use(settings) } }
        let service = CellStateService(state) { body in
            try await shard.flatSubmit { entrance.value.state.sendToLeader(body) }.get()
        } broadcast: { lists in
            shard.execute { entrance.value.state.broadcast(lists) }
        }
        shard.execute {
            entrance.value.state.service = service
            entrance.value.state.restartRole = { cellLoop.execute { driver.value.restartRole() } }
        }
        return service
    }

    /// Logs an event of certificates, and makes a leader use new ones.
    func take(_ event: CertificateEvent, isOfPeers: Bool, _ entrance: NIOLoopBound<CellEntrance>) {
        event.write(to: log)
        guard isOfPeers, case .reloaded = event else { return }
        shard.execute { entrance.value.core?.cluster?.certificatesReloaded() }
    }
}
