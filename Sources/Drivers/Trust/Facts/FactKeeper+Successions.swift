import Certificates
import Cluster
import EventModel
import Membership
import PeerProtocol
import SansIO

/// Keeps the address book, announces where the own cell is, and looks for other cells.
extension FactKeeper {
    private static let inquiryInterval: Duration = .seconds(30)
    /// Each attempt costs a metered edge a TLS handshake.
    private static let meteredSlowdown: Int = 12

    /// The nodes that respond over TCP while gossip misses them.
    package var blocked: [BlockedPeer] { datagrams.blocked(at: ports.clock.now) }

    /// Where the nodes of a cell were last known to be.
    package func addresses(of cell: CellIdentity) -> [PeerAddress] {
        let members: [PeerNode] = successions.set.book.members(of: cell)
        guard let home = search.homes[cell] else { return members.map(\.address) }
        return ([home] + members.filter { $0 != home }).map(\.address)
    }

    /// Takes the digest with which a cell has responded to this edge's report. Returns whether it is news.
    ///
    /// `links` have carried the report. A new connection to the same address could reach a standby, if that is a name of the cell.
    package func heard(
        _ digest: String?,
        from cell: CellIdentity,
        at address: PeerAddress,
        over links: any PeerLinkPort
    )
        -> Bool
    {
        guard let digest, heardDigests[cell] != digest else { return false }
        // An exchange that is in flight may have missed what the report has announced.
        inquiries.ask(address.endpoint, at: address, over: links) { [weak self] in
            self?.heardDigests[cell] = digest
        }
        return true
    }

    /// Signs where the members are now, so that other nodes follow the cell there although it was not promoted. Completes when that
    /// and the present names are durable.
    package func publishAddresses(hasMoved: Bool, completion: @escaping ((any Error)?) -> Void) {
        guard let members else { return completion(JoinFailure("the node does not serve as the leader")) }
        let place: Whereabouts = whereabouts(of: members().sorted { $0.identity < $1.identity })
        successions.update(
            { [context = successions.context, now = ports.clock.wall, listenerHosts] rows in
                if hasMoved { rows.confirmed = place.endpoints.map(\.description) }
                try rows.announce(place, listenerHosts: listenerHosts.map { $0() } ?? [], in: context, now: now)
            },
            completion: completion
        )
    }

    private func whereabouts(of members: [PeerNode]) -> Whereabouts {
        Whereabouts(endpoints: members.map(\.endpoint), standby: standby ?? [])
    }

    func announceSoon() {
        announced = nil
        wake()
    }

    func announce(_ members: [PeerNode], isEdge: Bool) {
        let place: Whereabouts = isEdge ? Whereabouts() : whereabouts(of: members)
        let isNeeded: Bool = successions.set.own != nil || !isEdge && (!place.standby.isEmpty || listenerHosts != nil)
        guard isNeeded, !successions.isBehind, isEdge || !members.isEmpty else { return }
        let now: Timestamp = ports.clock.wall
        let lost: Timestamp? = lostVersions.takeLatest(after: successions.set.own, now: now)
        // Until it is signed with a renewed certificate, a new peer could not learn the incarnation.
        let reloads: UInt64 = ports.trust.reloads
        guard
            announcement.isDue(every: Self.longestRest, now: ports.clock.now) || place != announced || lost != nil
                || reloads != announcedReloads
        else { return }
        announced = place
        announcedReloads = reloads
        successions.update { [context = successions.context, listenerHosts] rows in
            do {
                let hosts: [String]? = listenerHosts.map { $0() } ?? []
                try rows.announce(place, listenerHosts: hosts, after: lost, in: context, now: now)
            } catch {
                context.log.error("the cell cannot sign its succession", ["error": "\(error)"])
            }
        } completion: { _ in
            // A failed write is repeated, and the doctor reports it meanwhile.
        }
    }

    func noteOwnVersion(in message: SuccessionRows.Message) {
        guard let own = successions.set.own, let theirs = message.versions[own.cell],
            theirs.incarnation == own.incarnation, theirs.time > own.time
        else { return }
        lostVersions.note(theirs)
        wake()
    }

    /// Stores what the links have learned, and forgets retired cells.
    func learn(from neighbours: Neighbours, members: [PeerNode]) {
        let rows: SuccessionRows = successions.set
        let context: FactContext = successions.context
        var book: AddressBook = rows.book
        book.learn(from: neighbours, own: context.cell, now: ports.clock.wall)
        if neighbours.uplinkSeeds == nil, !members.isEmpty { book.note(own: context.cell, members: members) }
        book.remove(where: context.retired.contains)
        let seeds: [String: String] = cellsOfSeeds(neighbours)
        let gone: [String] = rows.others.values.filter { $0.identity.map(context.retired.contains) == true }.map(\.cell)
        guard !successions.isBehind, book != rows.book || seeds != rows.seeds || !gone.isEmpty else { return }
        successions.update { [book] next in
            next.book = book
            next.seeds = seeds
            for cell in gone { next.others[cell] = nil }
        } completion: { _ in
            // A failed write is repeated, and the doctor reports it meanwhile.
        }
    }

    /// After a restart, an edge must know which cell a seed has led to that no longer responds.
    private func cellsOfSeeds(_ neighbours: Neighbours) -> [String: String] {
        var seeds: [String: String] = [:]
        for seed in neighbours.uplinkSeeds ?? [] {
            let peer: NodeIdentity? = neighbours.uplinks.first { $0.node.endpoint == seed }?.node.identity
            let cell: String? = peer.map { CellIdentity(of: $0).description } ?? successions.set.seeds[seed.description]
            // Otherwise the edge has nowhere else to look for the cell.
            guard let cell, successions.set.others[cell] != nil || !neighbours.replacedSeeds.isEmpty else { continue }
            seeds[seed.description] = cell
        }
        return seeds
    }

    /// Returns the time until the next exchange.
    func inquire(among neighbours: Neighbours) -> Duration? {
        search.survey(neighbours, successions, hasBackup: standby != nil)
        ports.neighbours.follow(homes: search.homes, cellsOfSeeds: search.cellsOfSeeds)
        inquiries.slowdown = neighbours.isMetered ? Self.meteredSlowdown : 1
        var urgent: Set<NodeEndpoint> = []
        if search.asksAround, !search.endpoints.isEmpty,
            inquiryRound.isDue(every: Self.inquiryInterval * inquiries.slowdown, now: ports.clock.now),
            let any = search.endpoints.randomElement(using: &generator)
        {
            urgent.insert(any)
        }
        return inquiries.spread(to: search.targets, urgent: urgent)
    }

    func take(_ outcome: FactOutcome, from endpoint: NodeEndpoint, took time: Duration) {
        defer { wake() }
        if let standby = outcome.standby { askForRoster(PeerNode(identity: standby, endpoint: endpoint)) }
        guard members != nil, let leader = outcome.leader, let incarnation = outcome.incarnation else { return }
        let node: PeerNode = PeerNode(identity: leader, endpoint: endpoint)
        let isWanted: Bool = search.note(node, of: incarnation, named: outcome.names, rows: successions.set) {
            [inquiries] in inquiries.contacts[$0].map { $0.failures == 0 }
        }
        guard isWanted else { return }
        ports.neighbours.follow(homes: search.homes, cellsOfSeeds: search.cellsOfSeeds)
        let peer: Neighbours.Peer? = ports.neighbours.neighbours.corePeers.first { $0.node == node }
        if let peer, let blocked = datagrams.note(peer, took: time, now: ports.clock.now) {
            ports.log.warning(
                "a node responds over TCP, but not to gossip; allow UDP in both directions",
                ["peer": "\(blocked.node)", "address": "\(blocked.gossip)"]
            )
        }
        // A suspected node refutes the suspicion itself.
        if peer?.state != .suspect { ports.neighbours.meet(node) }
    }

    /// A failure needs no report: the search reaches the standby again.
    private func askForRoster(_ standby: PeerNode) {
        let cell: CellIdentity = CellIdentity(of: standby.identity)
        guard members != nil, cell != successions.context.cell, search.misses(cell) else { return }
        ports.links.exchange([], path: PeerPath.roster, with: standby.address, timeout: .seconds(30)) {
            [weak self] result in
            guard let self, case .success(let reply) = result, reply.status == 200,
                let roster = Self.roster(in: reply.body)
            else { return }
            let named: [PeerNode] = roster.members.compactMap { member in
                NodeIdentity(authority: cell.authority, cell: cell.cell, node: member.name).map {
                    PeerNode(identity: $0, endpoint: member.endpoint)
                }
            }
            search.refer(to: named, by: standby)
            wake()
        }
    }

    private static func roster(in body: [UInt8]) -> CellRoster? {
        do { return try CellRoster(decoding: body) } catch { return nil }
    }

    func successionsChanged(since former: SuccessionRows, hasNewDigest: Bool) {
        for (cell, new) in successions.set.others.sorted(by: { $0.key < $1.key }) where new != former.others[cell] {
            let known: CellSuccession? = former.others[cell]
            if new.incarnation > known?.incarnation ?? .first {
                ports.log.notice("a cell was promoted", ["cell": cell, "incarnation": "\(new.incarnation)"])
            } else if new.standby != known?.standby ?? [] {
                let standby: String = new.standby.joined(separator: " ")
                ports.log.info("a cell names its standby addresses", ["cell": cell, "standby": standby])
            }
        }
        wake()
        if hasNewDigest { onChange() }
    }
}
