import EventModel
import SansIO
import StorePorts

/// A cell's tokens for the certificates of nodes and edges, and the rules for who gets which. The caller stores the changes before it responds.
package struct TokenTable: Sendable {
    /// A node that is not revoked, with the names in the certificate of its listeners.
    struct Node {
        var cell: String
        var node: String
        var hosts: [String]
    }

    struct Made {
        let token: String
        let changes: [ConfigurationChange]
    }

    struct Revoked {
        let outcome: InvitationOrder.Outcome
        let changes: [ConfigurationChange]
    }

    /// What the issuing cell knows at one moment.
    struct Context {
        var identity: NodeIdentity
        /// The ids of its members.
        var ids: [UInt64]
        /// Their enrollment listeners, by name.
        var addresses: [String: String]
        var roots: [Certificate]
        var nodes: [Node]
        var now: Timestamp
        /// The other cells of its group, which run on its machines.
        var group: [String] = []
    }

    /// A token that a node may use.
    struct Admission {
        var cell: String
        var node: String
        var isFirst: Bool
        /// Where others reach the node.
        var host: String
        /// The names for the certificate of its listeners.
        var hosts: [String]
    }

    package internal(set) var invitations: Invitations

    private static let maximumHosts: Int = 30

    static let prefixes: [String] = [Invitations.Kind.node.prefix, Invitations.Kind.edge.prefix]

    /// Reads the entries with ``prefixes``. `members` are the ids of the present members.
    init(_ entries: [ConfigurationEntry], members: [UInt64]) {
        invitations = Invitations(entries, members: members, kinds: [.node, .edge])
    }

    /// Keeps the token of an edge.
    mutating func add(_ token: JoinToken, for user: String?, issuers: [UInt64], now: Timestamp) throws
        -> [ConfigurationChange]
    {
        precondition(token.edge != nil, "the token of a node replaces earlier ones")
        var invitation: Invitation = Invitation(
            tokenDigest: JoinToken.digest(try token.text()),
            expires: token.expires,
            issuers: issuers,
            invitedBy: user,
            node: token.edge?.name
        )
        invitation.accounts = token.edge?.accounts
        return try invitations.add(invitation, id: token.id, kind: .edge, now: now)
    }

    /// Makes a token for a cell's leader. It replaces the earlier ones for that node, which could otherwise displace the member.
    mutating func invite(
        _ order: InvitationOrder.Invite,
        isRepeat: Bool = false,
        from caller: String,
        _ issuer: Context,
        using random: inout some RandomNumberGenerator
    ) throws -> Made {
        let isFirst: Bool = order.members.isEmpty && !isRepeat
        try check(order, isFirst: isFirst, from: caller, issuer)
        var token = JoinToken(
            cellOf: issuer.identity,
            members: order.members,
            roots: issuer.roots.map(\.fingerprint),
            expires: issuer.now + .seconds(order.seconds),
            using: &random
        )
        token.kind = isRepeat ? JoinToken.repeatKind : JoinToken.nodeKind
        token.cell = order.cell
        token.node = NodeInvitation(
            name: order.node,
            trustDomain: issuer.identity.authority,
            issuer: issuer.identity.cell,
            addresses: issuer.addresses,
            roots: issuer.roots.map(\.pem).joined(),
            hosts: order.hosts
        )
        token.node?.address = order.address
        token.node?.isGateway = order.isGateway
        let (text, name) = (try token.text(), "\(order.cell)/\(order.node)")
        guard (try? JoinToken(text: text)) != nil else {
            throw JoinFailure("peers.roots has too many certificates for a token, or a member's address is invalid")
        }
        // Two first nodes would found two cells of one name.
        let replaced = invitations.ids(of: .node) { _, earlier in
            earlier.isRevoked != true && earlier.expires > issuer.now.milliseconds
                && (earlier.node == name || isFirst && Self.cell(of: earlier) == order.cell)
        }
        var invitation = Invitation(
            tokenDigest: JoinToken.digest(text),
            expires: token.expires,
            issuers: issuer.ids,
            invitedBy: order.invitedBy,
            node: name
        )
        invitation.hosts = order.hosts + [order.address].compactMap { $0 }
        let changes: [ConfigurationChange] = try invitations.add(invitation, id: token.id, kind: .node, now: issuer.now)
        return Made(token: text, changes: changes + invitations.cancel(replaced))
    }

    private func check(_ order: InvitationOrder.Invite, isFirst: Bool, from caller: String, _ issuer: Context) throws {
        let hosts = order.hosts + [order.address].compactMap { $0 }
        guard [order.cell, order.node].allSatisfy(NodeInvitation.isName) else {
            throw JoinFailure(NodeInvitation.nameRule)
        }
        guard InvitationOrder.lifetimes.contains(order.seconds), order.members.count <= InvitationOrder.mostMembers
        else {
            throw JoinFailure("the request is malformed")
        }
        guard hosts.count <= Self.maximumHosts, hosts.allSatisfy(\.isHost) else {
            throw JoinFailure(
                "--address and --name take up to \(Self.maximumHosts) host names or IP addresses, without ports"
            )
        }
        try Self.authorize(caller, for: order.cell, issuer)
        guard order.isGateway == nil || isFirst && caller == issuer.identity.cell else {
            throw JoinFailure("only the issuing cell makes a new cell a gateway")
        }
        if isFirst { try Self.checkIsNew(order.cell, apartFrom: nil, issuer) }
        if caller != issuer.identity.cell { try checkOwner(of: hosts, is: caller, issuer) }
    }

    /// Refuses hosts that only other cells have or are about to get. Clients trust the root, so a certificate for one would let a
    /// cell pose as another. The cells of the issuing cell's group share their hosts.
    func checkOwner(of hosts: [String], is cell: String, _ issuer: Context) throws {
        let open = invitations.ids(of: .node) { $1.isRevoked != true && $1.expires > issuer.now.milliseconds }
            .compactMap {
                invitations[$0]
            }
        let own = issuer.nodes.filter { $0.cell == cell }.flatMap(\.hosts)
        let wanted = Set(hosts.map(\.canonicalHost)).subtracting(own.map(\.canonicalHost))
        let holders = issuer.nodes.map { ($0.cell, $0.hosts) } + open.map { (Self.cell(of: $0), $0.hosts ?? []) }
        let sharing: [String] = issuer.group.contains(cell) ? issuer.group + [issuer.identity.cell] : [cell]
        for (other, held) in holders where !sharing.contains(other) {
            guard let host = held.map(\.canonicalHost).first(where: wanted.contains) else { continue }
            throw JoinFailure(
                "\(host) belongs to cell \(other); give the node a host name of its own with `busbar cell invite --address`"
            )
        }
    }

    /// Only the issuing cell acts for others.
    static func authorize(_ caller: String, for cell: String, _ issuer: Context) throws {
        guard caller != cell, caller != issuer.identity.cell else { return }
        throw JoinFailure(
            "only the issuing cell can do this for another cell; run the command on \(issuer.identity.cell)"
        )
    }

    private static func checkIsNew(_ cell: String, apartFrom node: String?, _ issuer: Context) throws {
        guard cell != issuer.identity.cell else { throw JoinFailure("\(cell) is the name of the issuing cell") }
        guard let other = issuer.nodes.first(where: { $0.cell == cell && $0.node != node }) else { return }
        throw JoinFailure(
            "cell \(cell) exists; run `busbar cell invite` there, or if it is lost, first `busbar cell revoke \(cell)/\(other.node)`"
        )
    }

    private static func cell(of invitation: Invitation) -> String {
        String(invitation.node?.prefix { $0 != "/" } ?? "")
    }

    /// Revokes the tokens with an id, or for `NODE` or `CELL/NODE`. A repetition returns them again, in case a write has failed.
    mutating func revoke(_ key: String, from caller: String, _ issuer: Context) -> Revoked {
        let ids = invitations.ids(of: .node) { id, invitation in
            let cell = Self.cell(of: invitation)
            return (caller == cell || caller == issuer.identity.cell) && invitation.expires > issuer.now.milliseconds
                && (id == key || invitation.node == key || invitation.node == "\(cell)/\(key)")
        }
        let used = Set(ids.compactMap { invitations[$0]?.use?.node })
        let enrolled = issuer.nodes.map { "\($0.cell)/\($0.node)" }.filter(used.contains).sorted()
        return Revoked(
            outcome: InvitationOrder.Outcome(revoked: ids, enrolled: enrolled),
            changes: invitations.cancel(ids)
        )
    }

    /// Revokes the unused tokens that a node of a cell can have printed or seen: those for its cell, or all if that is the issuing one.
    mutating func revokeUnused(knownTo cell: String, _ issuer: Context) -> [ConfigurationChange] {
        invitations.cancel(
            invitations.ids(of: .node) { _, invitation in
                invitation.use == nil && invitation.expires > issuer.now.milliseconds
                    && (cell == issuer.identity.cell || cell == Self.cell(of: invitation))
            }
        )
    }

    /// Checks a token for the node with a key. The node chooses no name: it gets those of the token, and the address it calls from.
    /// One that joins in place keeps the hosts that it has had instead.
    func admit(
        _ request: NodeEnrollmentRequest,
        key: String,
        callerHost: String,
        keeping kept: [String] = [],
        _ issuer: Context
    ) throws -> Admission {
        let token = try JoinToken(text: request.token)
        guard let invited = token.node else { throw JoinFailure("the token does not come with certificates") }
        let join = JoinRequest(token: request.token, claim: key)
        _ = try invitations.check(join, from: "\(token.cell)/\(invited.name)", now: issuer.now)
        guard token.kind == JoinToken.nodeKind || request.isInPlace == true else {
            throw JoinFailure("the token is for the machine that has the configuration and the data of \(invited.name)")
        }
        let isFirst: Bool = token.members.isEmpty && token.kind == JoinToken.nodeKind
        if isFirst { try Self.checkIsNew(token.cell, apartFrom: invited.name, issuer) }
        let named = Set((invited.hosts + kept + [invited.address].compactMap { $0 }).map(\.canonicalHost))
        let host = (request.host ?? invited.address ?? kept.first ?? callerHost).canonicalHost
        guard host == callerHost.canonicalHost || named.contains(host) else {
            throw JoinFailure(
                "--address is neither in the token nor \(callerHost), from which this machine calls; give it to `busbar cell invite --address`"
            )
        }
        let hosts = [host] + named.subtracting([host]).sorted()
        // The issuing cell's operators have made the other tokens.
        if !token.members.isEmpty || token.kind == JoinToken.repeatKind, token.cell != issuer.identity.cell {
            try checkOwner(of: hosts.filter { !kept.contains($0) }, is: token.cell, issuer)
        }
        return Admission(
            cell: token.cell,
            node: invited.name,
            isFirst: isFirst,
            host: host,
            hosts: hosts
        )
    }

    /// Spends an admitted token. From now on, only the same key can use it.
    mutating func spend(_ token: String, key: String, _ admission: Admission, now: Timestamp) throws
        -> [ConfigurationChange]
    {
        let name = "\(admission.cell)/\(admission.node)"
        return try invitations.redeem(JoinRequest(token: token, claim: key), from: name, at: admission.host, now: now)
    }
}
