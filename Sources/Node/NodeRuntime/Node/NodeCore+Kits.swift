import AdminAPI
import Backups
import Logging
import NIOCore
import NodeSettings
import NodeSupport
import Offsite
import Router
import SansIO

/// The recovery kits, which are kept wherever the store serves.
extension NodeCore {
    /// What this machine's files say at the start.
    private struct OwnRecords: Sendable {
        let kit: KitRecipient?
        let progress: Result<RecoveryProgress?, any Error>
    }

    /// Call it once the fleet serves, and before rotations start. A node without a configuration file has no kits.
    package func startKits(file: String?, log: Logger) -> EventLoopFuture<Void> {
        guard let control else { preconditionFailure("the rotations are opened before") }
        guard let file, let files = escrowFiles, let keeper = control.kits else {
            return shard.makeSucceededVoidFuture()
        }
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
            control.startKits(kit: own.kit, recovery: recovery) { [self] error in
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
                files.watch(for: keeper)
                started.succeed(())
            }
        }
        return started.futureResult
    }
}
