import EventModel
import Foundation
import Membership
import PeerProtocol
import SansIO
import TLS
import Transport

extension NodeConfiguration.Peers {
    package var certificateFiles: CertificateFiles {
        CertificateFiles(
            certificateChainFile: certificate,
            privateKeyFile: key,
            authorityFiles: [roots],
            revocationListFiles: revocationLists
        )
    }

    /// The requirements for certificates of other nodes.
    package var certificatePolicy: CertificatePolicy {
        var policy = CertificatePolicy.member
        policy.clockSkew = clockSkew
        policy.maximumRevocationStaleness = revocationStaleness
        policy.requiresCurrentRevocationLists = requiresRevocationLists
        return policy
    }
}

/// Compares the certificate with what the configuration file says about the node.
struct PeerCertificateCheck {
    /// The names in the certificate; nil when the files cannot be used.
    private(set) var identity: CertificateIdentity?
    private var scope: AccountScope?
    /// The problems, each with its key of `peers`.
    private(set) var problems: [(key: String, text: String)] = []
    /// Why other nodes would refuse the certificate of an edge or an enrolled node if this machine's clock is right.
    private(set) var warning: String?
    private let trustDomain: String
    /// The bytes of each certificate of the chain.
    private var sizes: [Int] = []

    init(_ cluster: NodeConfiguration.Cluster, cell: String, node: String, now: Timestamp = .system) {
        trustDomain = cluster.trustDomain
        let store: CertificateStore
        do throws(TLSError) {
            store = try CertificateStore(files: cluster.peers.certificateFiles, policy: cluster.peers.certificatePolicy)
            // As the listener and the gossip of the node use them.
            _ = try store.makeContext(role: .server, verification: .required, minimumVersion: .tls13)
            if cluster.gossip != nil || cluster.uplink != nil { _ = try NodeSigner(store) }
        } catch {
            let keys = CertificateKeys(authorities: "roots", lists: "revocationLists")
            problems.append((keys.key(of: error, cluster.peers.certificateFiles), "cannot be used: \(error)"))
            return
        }
        let chain = store.ownChain
        identity = chain.first?.identity
        sizes = chain.map(\.der.count)
        scope = identity.map { AccountScope($0, trustDomain: cluster.trustDomain) }
        checkName(cell, node)
        do throws(TLSError) {
            let verifier = try ChainVerifier(store)
            for usage in [CertificateUsage.server, .client] {
                // An edge must serve its site with a wrong clock or an expired certificate.
                _ = try verifier.verify(
                    chain,
                    usage: usage,
                    now: now,
                    ignoringValidity: cluster.role == .edge,
                    ignoringListTimes: cluster.role == .edge
                )
            }
            do throws(TLSError) {
                _ = try verifier.verify(chain, usage: .client, now: now)
            } catch {
                warning = "would be refused by other nodes: \(error)"
            }
        } catch {
            let text = "would be refused by other nodes: \(error)"
            // The node must start to get the next one.
            let isRenewable = [.certificateExpired, .certificateNotYetValid, .certificateRevoked].contains(error.code)
            if cluster.peers.registrar != nil, isRenewable {
                warning = text
            } else {
                problems.append(("certificate", text))
            }
        }
    }

    private mutating func checkName(_ cell: String, _ node: String) {
        let uris = identity?.uris ?? []
        guard uris.count == 1, let found = NodeIdentity(uri: uris[0]) else {
            let text = uris.isEmpty ? "has no URI" : "has the URI \(uris.joined(separator: ", "))"
            problems.append(
                ("certificate", "\(text), and a node's is spiffe://\(trustDomain)/cell/\(cell)/node/\(node)")
            )
            return
        }
        if !found.isIn(trustDomain: trustDomain) {
            problems.append(("certificate", "is for \(found), which is not of the trust domain \(trustDomain)"))
        } else if found.cell != cell || found.node != node {
            problems.append(("certificate", "is for \(found), and this is node \(node) of cell \(cell)"))
        }
    }

    /// Why other nodes cannot take the certificate, because it names too many accounts; nil if they can.
    func excess(in cluster: NodeConfiguration.Cluster) -> String? {
        // Each certificate has its length before it: five bytes in a handshake, and two in the messages of nodes.
        let handshake = sizes.reduce(4) { $0 + $1 + 5 }
        let message = sizes.reduce(0) { $0 + $1 + 2 }
        let gossipBytes =
            cluster.peers.registrar == nil ? MembershipLimits.portableChainBytes : MembershipLimits.chainBytes
        let limits = [
            (handshake, Self.handshakeBytes, "a connection"),
            (cluster.gossip == nil ? 0 : message, gossipBytes, "gossip"),
            (cluster.uplink == nil ? 0 : message, EdgePresence.maximumChainBytes, "the announcement of an edge"),
        ]
        guard let (bytes, most, place) = limits.first(where: { $0.0 > $0.1 }) else { return nil }
        let names = identity?.dnsNames.count ?? 0
        return "has \(bytes) bytes with its \(names) DNS names, and \(place) takes at most \(most): "
            + "name fewer accounts, or all of them with *.account.\(trustDomain)"
    }

    /// The most that OpenSSL takes of another side's certificates.
    private static let handshakeBytes = 100 << 10

    /// The organizations of accounts that other cells will ignore because the certificate does not cover them, with the DNS name
    /// that it needs.
    func uncoveredOrganizations(
        of accounts: [NodeConfiguration.Account]
    ) -> [(account: AccountID, id: String, missingName: String)] {
        guard let scope else { return [] }
        return accounts.compactMap { account in
            guard let id = account.organizationID, scope.organizations.covered(OrganizationPlace(id: id)) == nil else {
                return nil
            }
            return (account.id, id, OrganizationScope.name(of: id, trustDomain: trustDomain))
        }
    }

    /// Whether the certificate covers an account; true when the certificate cannot be read, which is another problem.
    func covers(_ account: AccountID) -> Bool {
        scope?.covers(account) ?? true
    }
}
