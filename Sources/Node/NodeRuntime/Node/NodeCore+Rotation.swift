import AdminAPI
import Enrollment
import Logging
import NIOCore
import NodeCluster
import NodeSettings
import NodeSupport
import RootKeys
import Router
import SansIO
import TLS

extension NodeCore {
    /// Serves the routes of rotations. Unfinished ones go on with `rotator.start()`.
    package func openRotations(with keeper: SecretKeeper) {
        guard let encryption = admin.encryption else { preconditionFailure("the store is unlocked before") }
        admin.rotation = NodeRotation(keeper: keeper, encryption: encryption, store: store, clock: router.clock)
        admin.rotation?.rotator.issuer = { [weak self] in self?.fleet?.issuer }
    }

    /// The same for a single node, which keeps its secrets alone.
    func openOwnRotations(file: String?, gate: AdminGate, on eventLoop: any EventLoop, log: Logger) {
        let core: NIOLoopBound<NodeCore> = NIOLoopBound(self, eventLoop: eventLoop)
        let files: SecretFiles = SecretFiles(configuration, file: file, gate: gate, peers: cluster?.certificates) {
            event in
            event.write(to: log)
            eventLoop.execute { core.value.cluster?.certificatesReloaded() }
        }
        let keeper: SecretKeeper = SecretKeeper(
            name: configuration.node,
            files: files,
            cell: nil,
            clock: router.clock,
            side: SideWork(eventLoop: eventLoop),
            log: TrustLog(log)
        )
        keeper.onChange = { [keys = admin.encryption?.keys] in keys?.checkSoon() }
        openRotations(with: keeper)
    }
}
