import AdminAPI
import Backups
import EmbeddedStore
import Enrollment
import Logging
import NIOCore
import NodeSettings
import NodeSupport
import Offsite
import Router
import SansIO
import StorePorts
import TLS

/// The recovery kits, which are kept wherever the store serves.
extension NodeCore {
    /// What this machine's files say at the start.
    private struct OwnRecords: Sendable {
        let kit: KitRecipient?
        let progress: Result<RecoveryProgress?, any Error>
    }

    /// Call it once the fleet serves, and before rotations start. A node without a configuration file has no kits.
    package func startKits(file: String?, log: Logger) -> EventLoopFuture<Void> {
        guard let file else { return shard.makeSucceededVoidFuture() }
        let files: EscrowFiles = EscrowFiles(of: file, side: side, clock: router.clock)
        files.storesIdentities = { [weak self] in self?.identityMirror != nil }
        let ports: KitKeeper.Ports = KitKeeper.Ports(
            store: store,
            keyring: backupKeys,
            tools: .system,
            certificates: OpenSSLCertificates(),
            side: side,
            clock: router.clock,
            log: TrustLog(log)
        )
        let keeper: KitKeeper = KitKeeper(duties(reading: files), ports: ports)
        let started: EventLoopPromise<Void> = shard.makePromise()
        side.run { [data = configuration.dataDirectory] in
            OwnRecords(kit: KitRecord.recipient(beside: file), progress: Result { try RecoveryProgress(in: data) })
        } then: { [self] own in
            var recovery: Recovery?
            do { recovery = try own.progress.get()?.recovery } catch {
                log.warning(
                    "the nodes from before a recovery must be revoked by hand",
                    metadata: ["reason": "\(error)"]
                )
            }
            keeper.start(kit: own.kit, recovery: recovery) { [self] error in
                if let error { return started.fail(error) }
                admin.kits = NodeKits(keeper, cell: configuration.cell, clock: router.clock) { [weak self] in
                    self?.uploader?.hasStoredKeys
                }
                admin.kits?.handOver = { [weak self] kits, done in
                    guard let self else { return done(.failure(RecoveryFailure("the node is stopping"))) }
                    side.run(
                        { [offsite] in Result { try BackupHandover(kits: kits, offsite: offsite).sealed(for: file) } },
                        then: done
                    )
                }
                admin.rotation?.rotator.safeguard = { [weak keeper] done in keeper?.refreshEscrow(completion: done) }
                escrowFiles = files
                files.watch(for: keeper)
                started.succeed(())
            }
        }
        return started.futureResult
    }

    func stopKits() {
        admin.kits?.keeper.stop()
        escrowFiles?.stop()
    }

    private func duties(reading files: EscrowFiles) -> KitKeeper.Duties {
        var duties: KitKeeper.Duties = KitKeeper.Duties(readEscrow: files.read)
        if let rotator = admin.rotation?.rotator, configuration.encryption != nil {
            duties.rotateRootKey = { id, done in
                rotator.rotateRootKey(id: id) { result in
                    if case .failure(let refusal) = result { done(refusal) } else { done(nil) }
                }
            }
        }
        if let fleet { duties.use(fleet.plane) { fleet.members().map(\.name) } }
        return duties
    }
}
