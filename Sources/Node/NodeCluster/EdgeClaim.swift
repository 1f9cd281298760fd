import Cluster
import EventModel
import Logging
import Membership
import NodeSupport
import PeerProtocol
import SansIO
import TLS
import Transport

/// The claim of an edge, which the nodes that it dials pass on in gossip. Belongs to the shard of the node.
final class EdgeClaim {
    private let credentials: NodeCredentials
    private let claimant: EdgeClaimant
    private let log: Logger

    /// Creates the claim; nothing is signed before ``greet(with:accounts:)``.
    ///
    /// - Throws: what is wrong with the certificate.
    init(
        _ identity: NodeIdentity,
        trustDomain: String,
        certificates: CertificateStore,
        clock: any ClockPort,
        seed: UInt64,
        log: Logger
    ) throws {
        self.log = log
        credentials = try NodeCredentials(store: certificates, sealer: nil, trustDomain: trustDomain, clock: clock)
        guard
            let claimant = EdgeClaimant(
                identity: identity,
                version: GossipNode.version,
                trustDomain: trustDomain,
                crypto: credentials,
                clock: clock,
                seed: seed
            )
        else { throw StartFailure(description: "the certificate does not entitle this node to be known by gossip") }
        self.claimant = claimant
    }

    func greet(with keeper: UplinkKeeper, accounts: @escaping () -> [AccountID]) {
        claimant.greet(with: keeper, accounts: accounts) { [log] in
            log.error(
                "too many accounts to announce; other cells do not hear of all of them",
                metadata: ["leftOut": "\($0)"]
            )
        }
    }

    func certificatesReloaded() {
        let message: Logger.Message = "the new certificate is not used for what gossip says"
        if credentials.reloaded(log, unusable: message) == true { claimant.certificateRenewed() }
    }
}
