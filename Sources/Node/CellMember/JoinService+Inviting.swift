import AdminAPI
import Consensus
import EmbeddedStore
import Enrollment
import EventModel
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import Router
import SansIO
import StorePorts
import TLS

/// The operator's side of ``JoinService``: tokens, and the revocation of tokens and nodes.
extension JoinService {
    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.invite) { [weak self] in try self?.invite($0, $1) }
        routes.serve(\.revokeToken) { [weak self] in try self?.revokeTokens($0.invitation, $1) }
        routes.serve(\.revokeNode) { [weak self] in try self?.revoke($0, $1) }
    }

    /// Nil if the certificates come from an outside CA.
    private var fleet: FleetNode? { setup.configuration.cluster?.peers.registrar == nil ? nil : core.fleet }

    private var cell: String { setup.configuration.cell }

    private static let outsideCA: String =
        "this cell has no peers.enrolledBy, so its certificates come from an outside CA (docs/operations/certificates.md)"

    private func invite(_ input: InviteInput, _ reply: AdminReply<InviteView>) throws {
        guard InvitationOrder.lifetimes.contains(input.seconds) else { return reply.refuse(InviteInput.usage) }
        if let name = input.node, setup.identities.uri(of: name) == nil {
            return reply.refuse("the node has no valid name: \(NodeInvitation.nameRule)")
        }
        if input.newCell == nil { try checkRoom(for: input.node, at: nil) }
        guard let fleet else {
            guard input.newCell == nil, input.address == nil, input.names == nil else {
                throw JoinFailure("--new-cell, --address and --name need a node CA: \(Self.outsideCA)")
            }
            var random: any RandomNumberGenerator = SystemRandomNumberGenerator()
            let token = JoinToken(
                cellOf: setup.identities.own,
                members: addresses,
                roots: setup.certificates.authorities.map(\.fingerprint),
                expires: core.router.now + .seconds(input.seconds),
                using: &random
            )
            return try keep(token.text(), for: input.node, reply)
        }
        if input.newCell != nil, setup.configuration.cluster?.gossip == nil {
            throw JoinFailure(InvitationOrder.needsGossip)
        }
        let name = input.node ?? input.newCell.map { "\($0)-1" } ?? freeName
        let names = (input.names ?? []).map(\.canonicalHost) + (input.newCell == nil ? try sharedHosts() : [])
        let order = InvitationOrder.Invite(
            cell: input.newCell ?? cell,
            node: name,
            members: input.newCell == nil ? addresses : [:],
            address: input.address?.canonicalHost,
            hosts: Set(names).sorted(),
            seconds: input.seconds,
            invitedBy: reply.user
        )
        inviting.append(name)
        fleet.send(.invite(order)) { [self] result in
            if let index = inviting.firstIndex(of: name) { inviting.remove(at: index) }
            do { try keep(result.get().token ?? "", for: name, reply) } catch { reply.refuse(error) }
        }
    }

    /// The first of `CELL-1`, `CELL-2` and so on that is neither a member nor invited.
    private var freeName: String {
        let taken = invitations.expected(now: core.router.now).union(addresses.keys).union(inviting)
        return (1...).lazy.map { [cell] in "\(cell)-\($0)" }.first { !taken.contains($0) } ?? cell
    }

    /// The names in the certificate of this member's listeners that are not its own address, such as that of a load balancer.
    private func sharedHosts() throws -> [String] {
        guard let file = setup.configuration.renewedListenerFiles?.certificateChainFile else { return [] }
        let leaf = try X509Certificate.parse(TextFile.read(file), name: file)[0]
        let cluster = setup.configuration.cluster
        let own =
            members.map(\.endpoint.host)
            + [cluster?.peers.advertiseHost, cluster?.gossip?.advertiseHost].compactMap { $0 }
        return (leaf.identity.dnsNames + leaf.ipAddresses).map(\.canonicalHost).filter {
            !own.map(\.canonicalHost).contains($0)
        }
    }

    /// Stores the invitation with which a node becomes a member of this cell, and responds with its token.
    private func keep(_ text: String, for node: String?, _ reply: AdminReply<InviteView>) throws {
        let token = try JoinToken(text: text)
        let end = CivilTime(Timestamp(milliseconds: token.expires)).iso8601
        let view = InviteView(token: text, id: token.id, name: node, expires: end)
        guard !token.members.isEmpty else { return reply.send(view) }
        let invitation = Invitation(
            tokenDigest: JoinToken.digest(text),
            expires: token.expires,
            issuers: members.map(\.id),
            invitedBy: reply.user,
            node: node
        )
        // As in the issuing cell.
        let replaced = token.node == nil ? [] : invitations.ids { $1.node == node && $1.use?.isClosed != true }
        save(try invitations.add(invitation, id: token.id, now: core.router.now) + invitations.cancel(replaced), reply)
        {
            reply.send(view)
        }
    }

    private func save<Output>(
        _ changes: [ConfigurationChange],
        _ reply: AdminReply<Output>,
        then next: @escaping () -> Void
    ) {
        guard !changes.isEmpty else { return next() }
        core.store.configure(changes) { result in
            guard case .failure(let error) = result else { return next() }
            reply.refuse("the invitation cannot be stored: \(error)", status: 503)
        }
    }

    /// The invitations with an id, or for a node.
    private func invitationIDs(_ key: String) -> [String] {
        invitations.ids { id, invitation in
            id == key || (invitation.node ?? invitation.use?.node).map { $0 == key || "\(cell)/\($0)" == key } == true
        }
    }

    private func revokeTokens(_ key: String, _ reply: AdminReply<ChangeView>) throws {
        let ids = invitationIDs(key)
        if let member = ids.compactMap({ invitations[$0]?.use?.node }).first(where: { addresses[$0] != nil }),
            ids.allSatisfy({ invitations[$0]?.use != nil || invitations[$0]?.isRevoked == true })
        {
            throw JoinFailure(
                "\(member) has joined, so its token is spent; `busbar cell remove \(member)` removes the member"
            )
        }
        let served = Set(ids.compactMap { invitations[$0]?.use?.node }).sorted()
        let finish = { (outcome: InvitationOrder.Outcome) in
            let all = Set(ids + outcome.revoked).sorted()
            guard !all.isEmpty else {
                return reply.refuse("no invitation has this id or node; it may have expired", status: 404)
            }
            let lines =
                all.map { "Invitation \($0) is revoked." }
                + outcome.enrolled.map { "\($0) has got certificates with it: run `busbar cell revoke \($0)`." }
                + served.map { "\($0) has got the cell's keys with it: replace them if you do not trust that machine." }
            reply.send(ChangeView(done: true, text: lines.joined(separator: " ")))
        }
        save(try invitations.cancel(ids), reply) { [self] in
            guard let fleet else { return finish(InvitationOrder.Outcome()) }
            fleet.send(.revokeTokens(key)) { result in
                do { finish(try result.get()) } catch {
                    reply.refuse("the token can still get certificates, so repeat the command: \(error)", status: 503)
                }
            }
        }
    }

    private func revoke(_ input: RevokeNodeInput, _ reply: AdminReply<ChangeView>) throws {
        guard let fleet else { throw JoinFailure(Self.outsideCA) }
        let parts = input.node.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count <= 2, parts.allSatisfy(NodeInvitation.isName), let node = parts.last else {
            return reply.refuse(RevokeNodeInput.usage)
        }
        let owner = parts.count == 2 ? parts[0] : cell
        guard owner != cell || addresses[node] == nil else {
            throw JoinFailure("\(node) is a member; first run `busbar cell remove \(node)`")
        }
        save(try invitations.cancel(invitationIDs("\(owner)/\(node)")), reply) {
            fleet.send(.revoke(cell: owner, node: node, force: input.force == true)) { result in
                if case .failure(let error) = result { return reply.refuse(error) }
                let text =
                    "The certificates and tokens of \(owner)/\(node) are revoked. So are the unused tokens that it could know."
                reply.send(ChangeView(done: true, text: text))
            }
        }
    }
}
