import EventModel
import SansIO
import StorePorts

/// An operator's request for the token of a node.
package struct NodeOrder: Sendable {
    /// Nil for the next free name. With ``isRepeat``, `CELL/NODE` names a node of another cell.
    package var node: String?
    /// Names that are not free, because other cells of the group have them.
    package var takenNames: [String] = []
    package var newCell: String?
    package var address: String?
    package var names: [String]?
    /// The names that a new member gets because the others have them, such as that of a load balancer.
    package var sharedHosts: [String] = []
    /// Whether the new cell is a gateway.
    package var isGateway: Bool = false
    /// Whether the node exists, and gets new certificates in place.
    package var isRepeat: Bool = false
    package var seconds: Int
    package var invitedBy: String?

    package init(node: String?, seconds: Int) {
        self.node = node
        self.seconds = seconds
    }
}

/// The operator's side of ``Admissions``: tokens, and the revocation of tokens and nodes.
extension Admissions {
    package typealias Completion<Value> = (Result<Value, TrustRefusal>) -> Void

    private static let outsideCA: String =
        "this cell has no peers.enrolledBy, so its certificates come from an outside CA (docs/operations/encryption.md#certificates)"

    /// Completes with the text of a token when its invitation is stored.
    package func invite(_ order: NodeOrder, completion: @escaping Completion<String>) throws {
        guard InvitationOrder.lifetimes.contains(order.seconds) else {
            throw TrustRefusal("a token lasts 1 to 86400 seconds", status: 400)
        }
        guard !order.isGateway || order.newCell != nil else {
            throw TrustRefusal(
                "--gateway needs --new-cell; `busbar cell gateway` makes an existing cell one",
                status: 400
            )
        }
        if order.isRepeat { return try readmit(order, completion: completion) }
        if let name = order.node, NodeIdentity(authority: own.authority, cell: own.cell, node: name) == nil {
            throw TrustRefusal("the node has no valid name: \(NodeInvitation.nameRule)", status: 400)
        }
        if order.newCell == nil { try checkRoom(for: order.node, at: nil) }
        guard let link else {
            guard order.newCell == nil, order.address == nil, order.names == nil else {
                throw JoinFailure("--new-cell, --address and --name need a node CA: \(Self.outsideCA)")
            }
            var random: TrustPorts.Generator = ports.generator
            let token: JoinToken = JoinToken(
                cellOf: own,
                members: addresses,
                roots: ports.trust.roots.map(\.fingerprint),
                expires: now + .seconds(order.seconds),
                using: &random
            )
            return try keep(token.text(), for: order.node, by: order.invitedBy, completion)
        }
        let name: String = order.node ?? order.newCell.map { "\($0)-1" } ?? freeName(besides: order.takenNames)
        var invite: InvitationOrder.Invite = self.invite(order, cell: order.newCell ?? own.cell, node: name)
        if order.newCell == nil {
            invite.members = addresses
            invite.hosts = Set(invite.hosts + order.sharedHosts).sorted()
        }
        invite.isGateway = order.isGateway ? true : nil
        inviting.append(name)
        link.send(.invite(invite)) { [self] result in
            if let index = inviting.firstIndex(of: name) { inviting.remove(at: index) }
            do { try keep(result.get().token ?? "", for: name, by: order.invitedBy, completion) } catch {
                completion(.failure(TrustRefusal(of: error)))
            }
        }
    }

    private func invite(_ order: NodeOrder, cell: String, node: String) -> InvitationOrder.Invite {
        InvitationOrder.Invite(
            cell: cell,
            node: node,
            members: [:],
            address: order.address?.canonicalHost,
            hosts: Set((order.names ?? []).map(\.canonicalHost)).sorted(),
            seconds: order.seconds,
            invitedBy: order.invitedBy
        )
    }

    private func readmit(_ order: NodeOrder, completion: @escaping Completion<String>) throws {
        guard let link else { throw JoinFailure("--again needs a node CA: \(Self.outsideCA)") }
        guard order.newCell == nil, order.address == nil, let node = order.node.flatMap(identity(named:)) else {
            throw TrustRefusal("--again needs NODE or CELL/NODE, and takes no --new-cell or --address", status: 400)
        }
        guard node.cell != own.cell || addresses[node.node] != nil else {
            throw JoinFailure("\(node.node) is no member; invite it without --again")
        }
        link.send(.readmit(invite(order, cell: node.cell, node: node.node))) { completion($0.map { $0.token ?? "" }) }
    }

    /// Reads `NODE` or `CELL/NODE`.
    private func identity(named text: String) -> NodeIdentity? {
        let parts: [String] = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count <= 2, parts.allSatisfy(NodeInvitation.isName), let node = parts.last else { return nil }
        return NodeIdentity(authority: own.authority, cell: parts.count == 2 ? parts[0] : own.cell, node: node)
    }

    /// The first of `CELL-1`, `CELL-2` and so on that is neither a member nor invited.
    private func freeName(besides others: [String]) -> String {
        let taken: Set<String> = invitations.expected(now: now).union(addresses.keys).union(inviting + others)
        return (1...).lazy.map { [own] in "\(own.cell)-\($0)" }.first { !taken.contains($0) } ?? own.cell
    }

    /// Stores the invitation with which a node becomes a member of this cell.
    private func keep(_ text: String, for node: String?, by user: String?, _ completion: @escaping Completion<String>)
        throws
    {
        let token: JoinToken = try JoinToken(text: text)
        guard !token.members.isEmpty else { return completion(.success(text)) }
        let invitation: Invitation = Invitation(
            tokenDigest: JoinToken.digest(text),
            expires: token.expires,
            issuers: membership.members.map(\.id),
            invitedBy: user,
            node: node
        )
        // As in the issuing cell.
        let replaced: [String] =
            token.node == nil ? [] : invitations.ids { $1.node == node && $1.use?.isClosed != true }
        save(try invitations.add(invitation, id: token.id, now: now) + invitations.cancel(replaced), completion) {
            completion(.success(text))
        }
    }

    private func save<Value>(
        _ changes: [ConfigurationChange],
        _ completion: @escaping Completion<Value>,
        then next: @escaping () -> Void
    ) {
        store.keep(changes) { error in
            guard let error else { return next() }
            completion(.failure(.unavailable("the invitation cannot be stored: \(error)")))
        }
    }

    /// The invitations with an id, or for a node.
    private func invitationIDs(_ key: String) -> [String] {
        invitations.ids { id, invitation in
            id == key
                || (invitation.node ?? invitation.use?.node).map { $0 == key || "\(own.cell)/\($0)" == key } == true
        }
    }

    /// Revokes the tokens with an id or for a node, and completes with a text for the operator.
    package func revokeTokens(_ key: String, completion: @escaping Completion<String>) throws {
        let ids: [String] = invitationIDs(key)
        let served: [String] = Set(ids.compactMap { invitations[$0]?.use?.node }).sorted()
        let joined: String? = served.first { addresses[$0] != nil }
        let isSpent: Bool =
            joined != nil && ids.allSatisfy { invitations[$0]?.use != nil || invitations[$0]?.isRevoked == true }
        if let joined, isSpent {
            throw JoinFailure(
                "\(joined) has joined, so its token is spent; `busbar cell remove \(joined)` removes the member"
            )
        }
        func finish(_ outcome: InvitationOrder.Outcome) {
            let all: [String] = Set(ids + outcome.revoked).sorted()
            guard !all.isEmpty else {
                return completion(
                    .failure(TrustRefusal("no invitation has this id or node; it may have expired", status: 404))
                )
            }
            let lines: [String] =
                all.map { "Invitation \($0) is revoked." }
                + outcome.enrolled.map { "\($0) has got certificates with it: run `busbar cell revoke \($0)`." }
                + served.map { "\($0) has got the cell's keys with it: replace them if you do not trust that machine." }
            completion(.success(lines.joined(separator: " ")))
        }
        save(invitations.cancel(ids), completion) { [link] in
            guard let link else { return finish(InvitationOrder.Outcome()) }
            link.send(.revokeTokens(key)) { result in
                do { finish(try result.get()) } catch {
                    completion(
                        .failure(.unavailable("the token can still get certificates, so repeat the command: \(error)"))
                    )
                }
            }
        }
    }

    /// Revokes `NODE` or `CELL/NODE`, and completes with a text for the operator. Unless it is confirmed, a revocation that would
    /// stop a cell is refused with ``TrustRefusal/unconfirmedStatus``.
    package func revoke(_ name: String, force: Bool, isConfirmed: Bool, completion: @escaping Completion<String>) throws
    {
        guard let link else { throw JoinFailure(Self.outsideCA) }
        guard let node = identity(named: name) else {
            throw TrustRefusal("name a node as NODE or CELL/NODE", status: 400)
        }
        guard node.cell != own.cell || addresses[node.node] == nil else {
            throw JoinFailure("\(node.node) is a member; first run `busbar cell remove \(node.node)`")
        }
        let id: String = "\(node.cell)/\(node.node)"
        save(invitations.cancel(invitationIDs(id)), completion) {
            link.send(.revoke(cell: node.cell, node: node.node, force: force, confirmed: isConfirmed)) { result in
                completion(
                    result.map { _ in
                        "The certificates and tokens of \(id) are revoked. So are the unused tokens that it could know."
                    }
                )
            }
        }
    }
}
