import EmbeddedStore
import NodeSettings
import NodeSupport
import Replication
import SansIO
import StorePorts

/// Copies checkpoints of other members into this member's directory. Belongs to the shard.
final class CheckpointTransfer: CheckpointTransferPort {
    private let folder: CheckpointFolder
    private let links: any PeerLinkPort
    private let side: SideWork
    private let clock: any ClockPort
    private var fetch: CheckpointFetch?

    init(_ setup: CellSetup, links: any PeerLinkPort, clock: any ClockPort) {
        folder = CheckpointFolder(
            path: setup.directory.fetchedCheckpoint,
            reserve: setup.configuration.store.minimumFreeBytes
        )
        side = SideWork(eventLoop: setup.shard)
        (self.links, self.clock) = (links, clock)
    }

    func start(
        from peer: PeerAddress,
        notBefore index: UInt64,
        completion: @escaping (Result<UInt64, StoreError>) -> Void
    ) {
        fetch = CheckpointFetch(from: peer, to: folder, links: links, side: side, clock: clock)
        fetch?.start(notBefore: index, completion: completion)
    }

    func release() { fetch = nil }

    func checkRoom(completion: @escaping (Bool) -> Void) { side.run({ [folder] in folder.hasRoom }, then: completion) }
}
