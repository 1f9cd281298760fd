import EventModel
import SansIO
import StorePorts

/// The membership of a cell, as its leader changes it. Belongs to the shard.
package protocol MembershipPort: AnyObject {
    /// With the addresses that the members use among themselves.
    var members: [AdvertisedMember] { get }
    /// Completes with the obstacle, or with nil when the node is added.
    func add(_ name: String, at endpoint: NodeEndpoint, completion: @escaping (String?) -> Void)
}

/// The leader's part of joining its cell: it issues tokens, redeems them, and adds each node once it runs. Belongs to the shard.
package final class Admissions {
    /// A node that has used a token and cannot be added.
    package struct Awaited {
        package let node: String
        package let obstacle: String
    }

    package internal(set) var invitations: Invitations
    let own: NodeIdentity
    let membership: any MembershipPort
    /// Nil if the certificates come from an outside CA.
    let link: IssuerLink?
    let store: any StorePort
    let ports: TrustPorts
    /// The nodes whose tokens the issuing cell is making.
    var inviting: [String] = []
    /// The nodes that are being added.
    private var adding: Set<String> = []
    /// Why the last attempt to add each node failed.
    private var obstacles: [String: String] = [:]
    /// The members at the last look.
    private var known: Set<String> = []
    private var timer: TimerToken?
    private var isStopped: Bool = false

    private static let interval: Duration = .milliseconds(500)

    /// `entries` are those of the store with ``Invitations/prefix``.
    package init(
        own: NodeIdentity,
        entries: [ConfigurationEntry],
        membership: any MembershipPort,
        link: IssuerLink?,
        store: any StorePort,
        ports: TrustPorts
    ) {
        self.own = own
        self.membership = membership
        self.link = link
        self.store = store
        self.ports = ports
        invitations = Invitations(entries, members: membership.members.map(\.id))
        addPending()
    }

    package func stop() {
        isStopped = true
        if let timer { ports.clock.cancel(timer) }
    }

    var now: Timestamp { ports.clock.now }

    /// The peer address of each member, by name.
    package var addresses: [String: String] {
        Dictionary(membership.members.map { ($0.name, "\($0.endpoint)") }) { first, _ in first }
    }

    package var awaited: [Awaited] {
        invitations.pending(now: now).compactMap { _, use in
            obstacles[use.node].map { Awaited(node: use.node, obstacle: $0) }
        }
    }

    /// Checks a token and the node that a verified certificate of this cell names, and returns the node's address. `uncovered` is an
    /// account of the cell that its certificate lacks.
    package func admit(_ join: JoinRequest, from node: String, at caller: NodeEndpoint, uncovered: AccountID?) throws
        -> NodeEndpoint
    {
        _ = try invitations.check(join, from: node, now: now)
        guard let address = NodeEndpoint(text: join.address ?? "\(caller)"), !["0.0.0.0", "::"].contains(address.host)
        else {
            throw JoinFailure("--address must be one that the members can reach, like 10.0.0.4:7401")
        }
        try checkRoom(for: node, at: address)
        if let uncovered {
            throw JoinFailure("the certificate of \(node) does not cover account \(uncovered), which the cell hosts")
        }
        return address
    }

    /// Spends a token that ``admit(_:from:at:uncovered:)`` has just accepted. The node is added once it runs.
    package func redeem(
        _ join: JoinRequest,
        from node: String,
        at address: NodeEndpoint,
        completion: @escaping ((any Error)?) -> Void
    ) throws {
        store.keep(try invitations.redeem(join, from: node, at: "\(address)", now: now), completion: completion)
        schedule()
    }

    func checkRoom(for node: String?, at address: NodeEndpoint?) throws {
        if let member = membership.members.first(where: { $0.name == node || $0.endpoint == address }) {
            let typo: String = member.name == node ? "" : "check --address, or "
            throw JoinFailure(
                "\(member.name) at \(member.endpoint) is a member; \(typo)to replace it, first run `busbar cell remove \(member.name)`"
            )
        }
        guard
            Set(membership.members.map(\.name)).union(adding).subtracting([node ?? ""]).count
                < InvitationOrder.mostMembers
        else {
            throw JoinFailure("a cell has at most \(InvitationOrder.mostMembers) members; remove one first")
        }
    }

    private func schedule() {
        guard timer == nil, !isStopped, !invitations.pending(now: now).isEmpty else { return }
        timer = ports.clock.schedule(after: Self.interval, for: .node) { [weak self] in
            self?.timer = nil
            self?.addPending()
        }
    }

    private func addPending() {
        let names: Set<String> = Set(membership.members.map(\.name))
        // The status lists a node a moment before the log accepts it, so one look is not enough.
        let settled: Set<String> = known.intersection(names)
        known = names
        for (_, use) in invitations.pending(now: now) {
            if settled.contains(use.node) {
                close(use.node)
            } else if !names.contains(use.node), !adding.contains(use.node),
                let endpoint = NodeEndpoint(text: use.address)
            {
                add(use.node, at: endpoint)
            }
        }
        schedule()
        if timer == nil { known = [] }
    }

    private func add(_ node: String, at endpoint: NodeEndpoint) {
        do { try checkRoom(for: node, at: endpoint) } catch { return obstacles[node] = "\(error)" }
        adding.insert(node)
        membership.add(node, at: endpoint) { [weak self] obstacle in
            guard let self else { return }
            adding.remove(node)
            if let obstacle { obstacles[node] = obstacle } else { close(node) }
        }
    }

    private func close(_ node: String) {
        obstacles[node] = nil
        guard !invitations.close(for: node).isEmpty else { return }
        ports.log.notice("an invited node was added to the cell", ["member": node])
        storeClosure(for: node, isRetry: false)
    }

    /// A failed write is retried. Otherwise the next leader would add the node again, even after its removal.
    private func storeClosure(for node: String, isRetry: Bool) {
        let changes: [ConfigurationChange] = invitations.closed(for: node)
        guard !isStopped, !changes.isEmpty else { return }
        store.keep(changes) { [weak self] error in
            guard let self, let error else { return }
            if !isRetry { ports.log.warning("an invitation cannot be closed yet", ["error": "\(error)"]) }
            _ = ports.clock.schedule(after: Self.interval, for: .node) { [weak self] in
                self?.storeClosure(for: node, isRetry: true)
            }
        }
    }
}
