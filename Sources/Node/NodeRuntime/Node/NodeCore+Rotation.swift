import AdminAPI
import Backups
import Enrollment
import Logging
import NIOCore
import NodeCluster
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import Router
import SansIO
import TLS

extension NodeCore {
    /// Serves the routes of rotations. Unfinished ones go on with `rotator.start()`.
    package func openRotations(with keeper: SecretKeeper) {
        guard let encryption = admin.encryption else { preconditionFailure("the store is unlocked before") }
        let control: LeaderControl = LeaderControl(
            plane: fleet?.plane,
            secrets: keeper,
            encryption: .init(isOn: { encryption.keys.status.wrapped != nil }, rewrap: encryption.rewrap),
            escrow: escrowFiles,
            ports: KitKeeper.Ports(
                store: store,
                keyring: backupKeys,
                tools: .system,
                certificates: OpenSSLCertificates(),
                side: side,
                clock: router.clock,
                log: TrustLog(log)
            )
        )
        self.control = control
        admin.rotation = NodeRotation(control.rotator, clock: router.clock)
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
