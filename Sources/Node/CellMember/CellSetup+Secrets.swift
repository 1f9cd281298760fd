import AdminAPI
import NIOCore
import NodeSettings
import NodeSupport
import Replication
import RootKeys
import SansIO
import TLS
import Transport

extension CellSetup {
    /// Makes the member's `SecretKeeper` on the shard. `onReload` is called there when the member has other roots or lists.
    func makeKeeper(file: String?, gate: AdminGate, clock: any ClockPort, onReload: @escaping () -> Void) throws
        -> SecretKeeper
    {
        let reloaded: NIOLoopBound<() -> Void> = NIOLoopBound(onReload, eventLoop: shard)
        let files: SecretFiles = SecretFiles(configuration, file: file, gate: gate, peers: certificates) { event in
            event.write(to: log)
            shard.execute { reloaded.value() }
        }
        // Links of its own, so that its attempts do not delay the reconnects of others.
        let cell: SecretKeeper.Cell = SecretKeeper.Cell(links: try makeLinks(on: shard, .cell)) {
            guard board.hasMember(configuration.node) else { return nil }
            let leader: String? = board.status.active
            return others.map { SecretKeeper.Member(name: $0.name, address: $0.address, isLeader: $0.name == leader) }
        }
        let keeper: SecretKeeper = SecretKeeper(
            name: configuration.node,
            files: files,
            cell: cell,
            clock: clock,
            side: SideWork(eventLoop: shard),
            log: TrustLog(log)
        )
        keeper.onChange = keys.checkSoon
        return keeper
    }
}
