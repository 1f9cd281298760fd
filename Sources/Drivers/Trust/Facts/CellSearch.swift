import Certificates
import Cluster
import EventModel
import Membership
import SansIO

/// Decides with which addresses a node exchanges successions, and where it finds the cells that do not respond.
struct CellSearch {
    private struct Home {
        let node: PeerNode
        let incarnation: Incarnation
        /// Whether a name of the cell or a configured address has led there, so that the cell need not have announced it.
        var isVouchedFor: Bool = false
    }

    /// The members that a standby has named.
    private struct Referral {
        let members: [PeerNode]
        /// Where the standby has responded.
        let entrance: NodeEndpoint
        /// Whether the standby is in the address book. At any other address, it may belong to a trial restore.
        let isTrusted: Bool
    }

    /// The addresses that are told of new successions.
    private(set) var endpoints: [NodeEndpoint] = []
    /// Whether the node asks around without having news, because others may have missed some, or it may be superseded itself.
    private(set) var asksAround: Bool = false
    /// For an edge, the cell that each of its seeds has led to.
    private(set) var cellsOfSeeds: [NodeEndpoint: CellIdentity] = [:]
    /// Where the latest incarnation of each relocated cell has responded.
    var homes: [CellIdentity: PeerNode] { found.mapValues(\.node) }

    private var rows: SuccessionRows = SuccessionRows()
    /// The cells that the node has to find after a promotion, each with its configured addresses.
    private var wanted: [CellIdentity: [NodeEndpoint]] = [:]
    /// See ``Neighbours/replacedSeeds``.
    private var replacedSeeds: [NodeEndpoint] = []
    private var connected: Set<CellIdentity> = []
    /// The members of the cells that gossip has known, and misses now.
    private var absent: [CellIdentity: [PeerNode]] = [:]
    private var found: [CellIdentity: Home] = [:]
    private var referrals: [CellIdentity: Referral] = [:]

    private static let searchInterval: Duration = .seconds(5)
    /// For a cell that is merely absent. It dials this node when it returns.
    private static let absentInterval: Duration = .seconds(60)
    /// While the cell responds, or an address keeps failing.
    private static let slowInterval: Duration = .seconds(300)

    /// Takes the present state. `hasBackup` tells whether a copy of this cell may be promoted.
    mutating func survey(_ neighbours: Neighbours, _ relay: SuccessionRelay, hasBackup: Bool) {
        let context: FactContext = relay.context
        rows = relay.set
        connected = neighbours.connected
        replacedSeeds = neighbours.replacedSeeds
        wanted = [:]
        absent = [:]
        cellsOfSeeds = [:]
        endpoints = neighbours.followed.compactMap(\.leader?.endpoint)
        for node in neighbours.configured where !context.retired.contains(CellIdentity(of: node.identity)) {
            endpoints.append(node.endpoint)
            wanted[CellIdentity(of: node.identity), default: []].append(node.endpoint)
        }
        if let seeds = neighbours.uplinkSeeds {
            surveyUplinks(seeds)
            asksAround = hasBackup && connected.isEmpty
        } else {
            if neighbours.peers != nil { surveyGossip(neighbours, context) }
            asksAround = hasBackup || relay.digest != nil
        }
        referrals = referrals.filter { misses($0.key) }
        for (cell, referral) in referrals where referral.isTrusted { absent[cell]? += referral.members }
        found = found.filter { wanted[$0.key] != nil && isCurrent($0.value, of: $0.key) }
        endpoints = Set(endpoints + found.values.map(\.node.endpoint)).sorted()
    }

    /// Whether the node looks for the leader of a cell.
    func misses(_ cell: CellIdentity) -> Bool {
        absent[cell] != nil || wanted[cell] != nil && !connected.contains(cell)
    }

    /// Takes the roster of a standby. Only the leader has the successions, and a name may always lead to the same member.
    mutating func refer(to members: [PeerNode], by standby: PeerNode) {
        let cell: CellIdentity = CellIdentity(of: standby.identity)
        let isTrusted: Bool = absent[cell]?.contains(standby) == true
        guard isTrusted || referrals[cell]?.isTrusted != true || members != referrals[cell]?.members else { return }
        referrals[cell] = Referral(members: members, entrance: standby.endpoint, isTrusted: isTrusted)
    }

    private mutating func surveyUplinks(_ seeds: [NodeEndpoint]) {
        endpoints += seeds
        for seed in seeds {
            let parts: [Substring] = rows.seeds[seed.description]?.split(separator: "/") ?? []
            guard parts.count == 2 else { continue }
            let cell: CellIdentity = CellIdentity(authority: String(parts[0]), cell: String(parts[1]))
            cellsOfSeeds[seed] = cell
            wanted[cell, default: []].append(seed)
        }
    }

    private mutating func surveyGossip(_ neighbours: Neighbours, _ context: FactContext) {
        endpoints += neighbours.gossipSeeds
        // Also nodes of the own cell, which may be of another incarnation.
        for peer in neighbours.peers ?? []
        where (peer.state == .alive || peer.isMissed) && !context.retired.contains(peer.cell) {
            endpoints.append(peer.node.endpoint)
            wanted[peer.cell, default: []] += []
        }
        // Gossip may have forgotten a lost cell. Those of edges have other authorities, and cannot make a node dial.
        for cell in rows.others.values.compactMap(\.identity) where cell.authority == context.trustDomain {
            wanted[cell, default: []] += []
        }
        let gossiping: Set<CellIdentity> = neighbours.gossiping
        for cell in rows.book.cells where cell != context.cell && !gossiping.contains(cell) {
            absent[cell] = rows.book.members(of: cell)
            endpoints += rows.book.members(of: cell).map(\.endpoint)
        }
    }

    /// A cell that was never promoted counts only at the addresses that it has announced as its own, or that are vouched for.
    private func isCurrent(_ home: Home, of cell: CellIdentity) -> Bool {
        if home.isVouchedFor { return home.incarnation == rows.others[cell.description]?.incarnation ?? .first }
        guard let succession = rows.others[cell.description], succession.incarnation == home.incarnation else {
            return false
        }
        return succession.incarnation > .first || succession.addresses.contains(home.node.endpoint.description)
    }

    var targets: [NodeEndpoint: FactTarget] {
        var targets: [NodeEndpoint: FactTarget] = [:]
        func target(_ endpoint: NodeEndpoint) -> FactTarget {
            targets[endpoint] ?? FactTarget(addresses: [PeerAddress(endpoint: endpoint, uri: nil)])
        }
        func probe(_ endpoint: NodeEndpoint, _ range: ClosedRange<Duration>) {
            var next: FactTarget = target(endpoint)
            if range.upperBound < next.probe?.upperBound ?? .seconds(Int32.max) { next.probe = range }
            targets[endpoint] = next
        }
        for endpoint in endpoints {
            var next: FactTarget = target(endpoint)
            next.retry = Self.slowInterval
            targets[endpoint] = next
        }
        for node in Array(absent.values.joined()) + referrals.values.flatMap(\.members) {
            probe(node.endpoint, Self.searchInterval...Self.absentInterval)
        }
        for (cell, configured) in wanted {
            // Any of these may lead to the cell again, and the failure of those in use justifies the others.
            if misses(cell), !replacedSeeds.isEmpty || rows.others[cell.description]?.endpoints.isEmpty == false {
                for endpoint in configured + replacedSeeds + [found[cell]?.node.endpoint].compactMap({ $0 }) {
                    probe(endpoint, Self.searchInterval...Self.searchInterval)
                }
            }
            guard let succession = rows.others[cell.description] else { continue }
            let isPromoted: Bool = succession.incarnation > .first
            let isThere: Bool = connected.contains(cell) && (!isPromoted || found[cell] != nil)
            let pause: Duration = isThere ? Self.slowInterval : Self.searchInterval
            for endpoint in (isPromoted ? configured : []) + succession.endpoints { probe(endpoint, pause...pause) }
        }
        return targets
    }

    /// Whether a cell that is missed counts at the address of its leader although it has not announced that.
    ///
    /// That is so if the addresses in use fail, and one of its `names` or a configured address has led to the leader, perhaps
    /// through a standby. A standby address proves nothing, because a trial restore may run there.
    private func isVouchedFor(_ leader: PeerNode, names: [String], works: (NodeEndpoint) -> Bool?) -> Bool {
        let cell: CellIdentity = CellIdentity(of: leader.identity)
        guard misses(cell), let configured = wanted[cell] else { return false }
        var entrances: [NodeEndpoint] = [leader.endpoint]
        if let referral = referrals[cell], referral.members.contains(leader) { entrances.append(referral.entrance) }
        let inUse: [NodeEndpoint] =
            found[cell].map { [$0.node.endpoint] } ?? configured + (absent[cell] ?? []).map(\.endpoint)
        return !inUse.isEmpty && inUse.allSatisfy { works($0) == false }
            && entrances.contains { names.contains($0.host) || configured.contains($0) || replacedSeeds.contains($0) }
    }

    /// Takes the response of a leader. Returns whether it is one of the nodes that were searched for.
    ///
    /// Of several addresses that lead to the same node, a configured one counts, and otherwise the first as long as it `works`.
    /// That is nil for an address that was not tried.
    mutating func note(
        _ node: PeerNode,
        of incarnation: Incarnation,
        named names: [String],
        rows: SuccessionRows,
        works: (NodeEndpoint) -> Bool?
    ) -> Bool {
        self.rows = rows
        let cell: CellIdentity = CellIdentity(of: node.identity)
        var home: Home = Home(node: node, incarnation: incarnation)
        if !isCurrent(home, of: cell) { home.isVouchedFor = isVouchedFor(node, names: names, works: works) }
        guard let configured = wanted[cell] ?? absent[cell].map({ _ in [] }), isCurrent(home, of: cell) else {
            let isLatest: Bool = incarnation == rows.others[cell.description]?.incarnation ?? .first
            return isLatest && absent[cell]?.contains { $0.endpoint == node.endpoint } == true
        }
        if let known = found[cell], isCurrent(known, of: cell), known.node != node,
            known.node.identity == node.identity,
            works(known.node.endpoint) == true,
            configured.contains(known.node.endpoint) || !configured.contains(node.endpoint)
        {
            return false
        }
        found[cell] = home
        return true
    }
}
