import SansIO
import StorePorts

/// Reads the files that a recovery needs. Belongs to the shard.
package protocol EscrowPort: AnyObject {
    /// Completes with the content of an escrow that has this record of the group.
    func read(group: GroupRecord?, completion: @escaping (Result<[UInt8], any Error>) -> Void)
}

/// The rotations and the kits of the node that serves a store, connected with each other and with its `ControlPlane`. Production and
/// the simulator both build them here. Belongs to the shard.
package final class LeaderControl {
    package private(set) lazy var rotator: SecretRotator = SecretRotator(
        keeper: secrets,
        store: ports.store,
        encryption: encryption,
        issuer: { [weak plane] in plane?.issuer },
        safeguard: { [weak self] in self?.safeguard($0) }
    )
    /// Nil for a node without files, which has nothing to recover from.
    package private(set) lazy var kits: KitKeeper? = escrow.map { KitKeeper(duties(reading: $0), ports: ports) }

    private let plane: ControlPlane?
    private let secrets: SecretKeeper
    private let encryption: SecretRotator.Encryption
    private let escrow: (any EscrowPort)?
    private let ports: KitKeeper.Ports
    private var hasLoadedKits: Bool = false

    /// `plane` is nil for a node without peers.
    package init(
        plane: ControlPlane?,
        secrets: SecretKeeper,
        encryption: SecretRotator.Encryption,
        escrow: (any EscrowPort)?,
        ports: KitKeeper.Ports
    ) {
        self.plane = plane
        self.secrets = secrets
        self.encryption = encryption
        self.escrow = escrow
        self.ports = ports
    }

    /// Continues the former leader's work on the kits. Call it once the plane has started, and before the rotator starts.
    package func startKits(kit: KitRecipient?, recovery: Recovery?, completion: @escaping ((any Error)?) -> Void) {
        guard let kits else { return completion(nil) }
        kits.start(kit: kit, recovery: recovery) { [self] error in
            hasLoadedKits = error == nil
            if hasLoadedKits { plane?.group.onRecord = { [weak kits] in kits?.refreshEscrow() } }
            completion(error)
        }
    }

    package func stop() {
        rotator.stop()
        kits?.stop()
    }

    private func safeguard(_ completion: @escaping ((any Error)?) -> Void) {
        guard let kits else { return completion(nil) }
        guard hasLoadedKits else { return completion(RecoveryFailure("the kits are not loaded yet")) }
        kits.refreshEscrow(completion: completion)
    }

    /// A node without peers has no issuer, and one without encryption no root key.
    private func duties(reading escrow: any EscrowPort) -> KitKeeper.Duties {
        KitKeeper.Duties(
            readEscrow: { [plane] in escrow.read(group: plane?.group.record, completion: $0) },
            registerCredentials: { [plane] active, withdrawn, held, done in
                guard let plane else { return done(.success([])) }
                plane.setRecoveryCredentials(active: active, revoked: withdrawn, held: held) {
                    done($0.mapError { $0 })
                }
            },
            revokeOthers: { [plane] time, unused, done in
                guard let plane else { return done(nil) }
                plane.revokeOthers(before: time, unused: unused, completion: done)
            },
            rotateRootKey: { [rotator, encryption] id, done in
                guard encryption.isOn() else { return done(nil) }
                rotator.rotateRootKey(id: id) { result in
                    if case .failure(let refusal) = result { done(refusal) } else { done(nil) }
                }
            }
        )
    }
}
