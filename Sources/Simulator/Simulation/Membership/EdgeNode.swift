import Cluster
import EventModel
import Membership
import PeerProtocol
import RetryControl
import SansIO

/// The process of an edge: it keeps uplinks open, and its greetings contain what gossip must announce about it.
public final class EdgeNode: SimulatedNode {
    /// Signs the claim of the edge; the same code as in production.
    public let claimant: EdgeClaimant
    /// Keeps its uplinks open; the same code as in production.
    public let keeper: UplinkKeeper
    /// The accounts that its cell hosts, in order.
    public let accounts: [AccountID]

    private final class NoQuestions: PeerFrameHandler {
        func answer(_ body: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {}
        func explain(_ body: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {}
    }

    /// The certificate that it presents.
    public var certificate: CertificateFingerprint { crypto.ownCertificate }

    private let crypto: SimulatedCrypto
    private let handler = NoQuestions()

    /// Creates a process that is not started; nil if the machine's certificate names no node.
    ///
    /// - Parameters:
    ///   - machine: the machine that it runs on.
    ///   - accounts: the accounts that its cell hosts.
    ///   - dials: the nodes to which it keeps uplinks open.
    ///   - crypto: created for this process.
    ///   - trustDomain: the trust domain of all nodes.
    public init?(
        machine: Machine,
        accounts: [AccountID],
        dials: [NodeEndpoint],
        crypto: SimulatedCrypto,
        trustDomain: String
    ) {
        guard let identity = machine.nodeIdentity,
            let claimant = EdgeClaimant(
                identity: identity,
                version: "1.0.0",
                trustDomain: trustDomain,
                crypto: crypto,
                clock: machine,
                seed: machine.generator.next()
            )
        else { return nil }
        self.claimant = claimant
        self.accounts = accounts.sorted()
        self.crypto = crypto
        // The usual maximum of a minute between two attempts is as long as a calm.
        let keeper = UplinkKeeper(
            to: dials.map { PeerAddress(endpoint: $0, uri: nil) },
            trustDomain: trustDomain,
            links: machine.links,
            clock: machine,
            seed: machine.generator.next(),
            handler: handler,
            backoff: RetryBackoff(base: .seconds(1), cap: .seconds(10)),
            accounts: { accounts }
        )
        self.keeper = keeper
        claimant.greet(with: keeper, accounts: { accounts }, onLeftOut: { _ in })
    }

    /// Opens the uplinks.
    public func start() {
        keeper.start()
    }

    /// Closes the uplinks.
    public func leave() {
        keeper.stop()
    }

    /// Reads the certificate again.
    public func certificatesChanged() {
        crypto.reload()
        claimant.certificateRenewed()
    }
}
