import EventModel
import Membership
import SansIO

/// A CA, and those that it has replaced.
package struct HeldAuthority: Sendable {
    package var key: any AuthorityKey
    /// They issue nothing. They only vouch for the roots to those who have missed the replacement.
    package var former: [any AuthorityKey]

    package init(key: any AuthorityKey, former: [any AuthorityKey] = []) {
        self.key = key
        self.former = former
    }
}

/// Reads the CAs of a cell. Calls may block, and come from any thread.
package protocol AuthorityPort: Sendable {
    func load(_ kind: AuthorityKind) throws -> HeldAuthority
}

/// How a cell issues certificates.
package struct IssuanceSettings: Sendable {
    package var authorities: any AuthorityPort
    /// Whether this is the issuing cell. Any other one has only an edge CA.
    package var issuesNodes: Bool
    /// Where this node's enrollment listener is bound.
    package var listener: NodeEndpoint
    /// Where others reach the listener of a member, if not at its advertised host with this node's port.
    package var addresses: [String: NodeEndpoint] = [:]
    package var lifetime: Duration = .seconds(30 * 86_400)
    /// How long after its expiry a certificate is still renewed.
    package var grace: Duration = .seconds(90 * 86_400)

    /// What the edge CA permitted at the start. It counts only while that CA cannot be used.
    package var coverage: EdgeCoverage = EdgeCoverage()

    package init(authorities: any AuthorityPort, issuesNodes: Bool, listener: NodeEndpoint) {
        self.authorities = authorities
        self.issuesNodes = issuesNodes
        self.listener = listener
    }

    package var kinds: [AuthorityKind] { issuesNodes ? [.node, .edge] : [.edge] }

    /// Where others reach the enrollment listener of a member.
    package func address(of member: AdvertisedMember) -> NodeEndpoint {
        addresses[member.name] ?? NodeEndpoint(host: member.endpoint.host, port: listener.port)
    }

    /// What the enrollment listener of a standby responds.
    package func referral(to members: [AdvertisedMember]) -> MemberReferral {
        MemberReferral(members.map { MemberReferral.Member(name: $0.name, listener: address(of: $0)) })
    }
}

/// The cell that renews the certificates of an edge or a node.
package struct Registrar: Sendable {
    /// `AUTHORITY/CELL`.
    package var cell: String
    /// Its enrollment listeners.
    package var addresses: [NodeEndpoint]

    package init(cell: String, addresses: [NodeEndpoint]) {
        self.cell = cell
        self.addresses = addresses
    }

    var identity: CellIdentity? {
        let parts: [Substring] = cell.split(separator: "/")
        return parts.count == 2 ? CellIdentity(authority: String(parts[0]), cell: String(parts[1])) : nil
    }

    /// Whether a verified certificate is that of one of its nodes.
    package func has(_ certificate: CertificateIdentity) -> Bool {
        certificate.uris.count == 1
            && NodeIdentity(uri: certificate.uris[0]).map { "\(CellIdentity(of: $0))" } == cell
    }
}

/// An entry of the audit log about a request of another machine.
package struct TrustAudit: Sendable {
    package var name: String
    package var address: String
    package var parameters: JSONObject = [:]
    /// Nil for success.
    package var refusal: HTTPResponse?
}

/// What the control plane needs of the running node. Its knowledge of other cells is volatile: it may lack those that are down.
/// Belongs to the shard.
package protocol ClusterViewPort: AnyObject {
    /// Those of this cell.
    var members: [AdvertisedMember] { get }
    var knownCells: [CellIdentity] { get }
    /// The names of another cell's members; empty if they are unknown.
    func members(of cell: CellIdentity) -> [String]
    /// Whether this cell hosts an account.
    func hosts(_ account: AccountID) -> Bool
    /// The other cell to which events for an account would go.
    func cell(hosting account: AccountID) -> CellIdentity?
    /// Nil unless the edge has an uplink to this node.
    func accounts(ofEdge edge: NodeIdentity) -> [AccountID]?
    /// Whether an edge dials this cell, has reported to it, or is in gossip.
    func hasSeen(edge: NodeIdentity) -> Bool
    func labels(ofEdge name: String) -> [String: String]
    /// The gossip keys, for the first node of a further cell.
    func keyRing() throws -> String
    func noteRetention(hours: Int?, of accounts: [AccountID])
    /// Completes when an entry about a success is kept.
    func audit(_ entry: TrustAudit, completion: @escaping () -> Void)
    /// Serves a path on the peer listener.
    func route(_ path: String, to handler: @escaping (HTTPRequest, any HTTPReply) -> Void)
}
