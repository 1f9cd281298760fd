/// What the leader of a cell asks of the issuing cell, which may be its own.
package enum InvitationOrder: JSONRecord, Sendable {
    package struct Invite: Codable, Sendable {
        package var cell: String
        package var node: String
        /// The peer addresses of the cell's members; empty for a new cell.
        package var members: [String: String]
        package var address: String?
        package var hosts: [String]
        package var seconds: Int
        package var invitedBy: String?
        /// True if the new cell is a gateway.
        package var isGateway: Bool?

        package init(
            cell: String,
            node: String,
            members: [String: String],
            address: String?,
            hosts: [String],
            seconds: Int,
            invitedBy: String?
        ) {
            (self.cell, self.node, self.members, self.address) = (cell, node, members, address)
            (self.hosts, self.seconds, self.invitedBy) = (hosts, seconds, invitedBy)
        }
    }

    package struct Outcome: JSONRecord, Sendable {
        package var token: String?
        /// The ids of the revoked tokens.
        package var revoked: [String]
        /// The nodes that got certificates with one of them, as `CELL/NODE`.
        package var enrolled: [String]
        /// The nodes that do not use their new certificates yet.
        package var lagging: [String]?
        /// The outage that the order would cause. If it is set, nothing was done.
        var consequence: String?

        package init(token: String? = nil, revoked: [String] = [], enrolled: [String] = []) {
            (self.token, self.revoked, self.enrolled) = (token, revoked, enrolled)
        }
    }

    case invite(Invite)
    /// For a node that gets new certificates in place.
    case readmit(Invite)
    /// By the id of the invitation, or the name of its node.
    case revokeTokens(String)
    /// `force` revokes a name that the issuing cell does not know. Unless it is `confirmed`, no other cell is stopped by it.
    case revoke(cell: String, node: String, force: Bool, confirmed: Bool?)
    /// Revokes the nodes of the caller's cell, apart from the caller, these, and those that have enrolled since a time and since
    /// the first of them. The node `unused` is revoked whenever it has enrolled.
    case revokeOthers(keeping: [String], before: Int64? = nil, unused: String? = nil)
    /// Changes the hosts of a node of the caller's cell, or of all its nodes.
    case changeHosts(node: String?, adding: [String], removing: [String])

    static let path: String = "/peer/v1/node-invitations"
    package static let mostMembers: Int = 5
    package static let lifetimes: ClosedRange<Int> = 1...86_400
    package static let needsGossip: String = "a further cell finds this one by gossip, which is not configured"
}

/// A new node's request for its certificates, at the enrollment listener. It can be repeated with the same keys.
///
/// The response has status 200 and a ``Response``, or otherwise is as for a ``JoinRequest``.
package struct NodeEnrollmentRequest: JSONRecord, Sendable {
    package struct Response: JSONRecord, Sendable {
        package var credentials: NodeCredentialSet
        /// The host at which others reach the node.
        package var host: String
        /// The IP address from which it has called.
        package var callerHost: String
        /// For the first node of a cell: the gossip key ring, and the peer listeners of the issuing cell.
        package var keyRing: String?
        package var seeds: [String] = []
    }

    var token: String
    /// The signing requests for the two keys, as PEM text.
    var peer: String
    var api: String
    /// The host of `--address`.
    var host: String?
    /// True if the machine has been this node, and keeps its configuration and data.
    var isInPlace: Bool?
    /// The machine's clock, in milliseconds since 1970. Release 0.3.0 omits it.
    var time: Int64?

    static let path: String = "/peer/v1/enroll-node"
}
