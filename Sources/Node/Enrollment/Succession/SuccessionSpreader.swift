import Cluster
import EventModel
import Membership
import NodeSettings
import SansIO
import TLS

/// What a node knows of the cells around it, apart from successions.
struct Neighbourhood {
    /// The peer listeners that it can dial.
    var endpoints: [NodeEndpoint] = []
    /// The cells that it has to find after a promotion, each with its configured addresses.
    var cells: [CellIdentity: [NodeEndpoint]] = [:]
    /// The cells that are known to respond.
    var connected: Set<CellIdentity> = []
    /// Whether it asks around without having news, because others may have missed some, or it may be superseded itself.
    var asksAround: Bool = false
    var isMetered: Bool = false
}

/// Tells other nodes of new successions, and looks for promoted cells at their addresses and standby addresses. Belongs to the shard.
final class SuccessionSpreader {
    private struct Contact {
        /// The relay's digest at the last settled exchange.
        var agreed: String?
        var failures: Int = 0
        /// When the last exchange began.
        var last: Timestamp?
        var isBusy: Bool = false
    }

    /// Where the latest incarnation of each promoted cell has responded.
    var homes: [CellIdentity: PeerNode] { found.mapValues(\.node) }
    /// Called each time that a promoted cell responds at its home.
    var onFound: (PeerNode) -> Void = { _ in }

    private let relay: SuccessionRelay
    private let links: any PeerLinkPort
    private let clock: any ClockPort
    private var around: Neighbourhood = Neighbourhood()
    private var contacts: [NodeEndpoint: Contact] = [:]
    private var found: [CellIdentity: (node: PeerNode, incarnation: Incarnation)] = [:]
    private var lastRound: Timestamp?
    /// The digest in the last response of each cell to this edge's report, once the edge has exchanged successions with it.
    private var heard: [CellIdentity: String] = [:]

    private static let roundInterval: Duration = .seconds(30)
    private static let searchInterval: Duration = .seconds(5)
    /// While the cell responds, or an address keeps failing.
    private static let slowInterval: Duration = .seconds(300)
    /// Each attempt costs a metered edge a TLS handshake.
    private static let meteredFactor: Int = 12

    /// `links` must be for inquiries, so that they reach superseded nodes, and work for one.
    init(_ relay: SuccessionRelay, links: any PeerLinkPort, clock: any ClockPort) {
        (self.relay, self.links, self.clock) = (relay, links, clock)
    }

    /// Starts the exchanges that are due.
    func spread(in around: Neighbourhood) {
        self.around = around
        found = found.filter {
            around.cells[$0] != nil && relay.rows.others[$0.description]?.incarnation == $1.incarnation
        }
        var pauses: [(endpoint: NodeEndpoint, pause: Duration)] = searches
        let wanted = Set(around.endpoints + pauses.map(\.endpoint))
        contacts = contacts.filter { wanted.contains($0.key) || $0.value.isBusy }
        for endpoint in around.endpoints where relay.digest != contacts[endpoint]?.agreed {
            let failures = contacts[endpoint]?.failures ?? 0
            pauses.append((endpoint, failures == 0 ? .zero : min(.seconds(1 << min(failures, 9)), Self.slowInterval)))
        }
        if around.asksAround, hasPassed(Self.roundInterval, since: lastRound),
            let any = around.endpoints.randomElement()
        {
            lastRound = clock.now
            pauses.append((any, .zero))
        }
        for (endpoint, pause) in pauses where hasPassed(pause, since: contacts[endpoint]?.last) { ask(endpoint) }
    }

    private func hasPassed(_ pause: Duration, since last: Timestamp?) -> Bool {
        last.map { clock.now >= $0 + pause * (around.isMetered ? Self.meteredFactor : 1) } ?? true
    }

    /// The addresses at which a promoted cell may be, and how often each is tried.
    private var searches: [(endpoint: NodeEndpoint, pause: Duration)] {
        around.cells.flatMap { cell, configured -> [(endpoint: NodeEndpoint, pause: Duration)] in
            guard let succession = relay.rows.others[cell.description] else { return [] }
            let isPromoted = succession.incarnation > .first
            let isThere = around.connected.contains(cell) && (!isPromoted || found[cell] != nil)
            let pause = isThere ? Self.slowInterval : Self.searchInterval
            return ((isPromoted ? configured : []) + succession.endpoints).map { ($0, pause) }
        }
    }

    /// Takes the digest with which a cell has responded to this edge's report. Returns whether it is news.
    func heard(_ digest: String?, from cell: CellIdentity, at endpoint: NodeEndpoint) -> Bool {
        guard let digest, heard[cell] != digest else { return false }
        ask(endpoint) { [self] in heard[cell] = digest }
        return true
    }

    private func ask(_ endpoint: NodeEndpoint, onSettled: (() -> Void)? = nil) {
        // An exchange that is under way may have missed what a report has announced.
        guard contacts[endpoint]?.isBusy != true || onSettled != nil else { return }
        contacts[endpoint, default: Contact()].isBusy = true
        contacts[endpoint]?.last = clock.now
        relay.synchronize(with: endpoint, over: links) { [self] outcome in
            var contact = contacts[endpoint] ?? Contact()
            (contact.isBusy, contact.failures) = (false, outcome.isSettled ? 0 : contact.failures + 1)
            if outcome.isSettled { contact.agreed = relay.digest }
            contacts[endpoint] = contact
            if outcome.isSettled { onSettled?() }
            if let node = outcome.promoted { note(PeerNode(identity: node, endpoint: endpoint)) }
        }
    }

    /// Of several addresses that lead to the same node, a configured one counts, and otherwise the first as long as it works.
    private func note(_ node: PeerNode) {
        let cell = CellIdentity(of: node.identity)
        guard let configured = around.cells[cell], let incarnation = relay.rows.others[cell.description]?.incarnation
        else { return }
        if let home = found[cell], home.incarnation == incarnation, home.node != node,
            home.node.identity == node.identity, contacts[home.node.endpoint]?.failures == 0,
            configured.contains(home.node.endpoint) || !configured.contains(node.endpoint)
        {
            return
        }
        found[cell] = (node, incarnation)
        onFound(node)
    }
}
