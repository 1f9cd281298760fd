import Cluster
import Enrollment
import EventModel
import Membership
import NodeCluster
import NodeSettings
import Rollouts
import Router
import SansIO

/// What a cell knows about its edges at one moment, by their URIs. The list, the doctor and the metrics are made from it, so that
/// they agree.
struct EdgeSurvey: Sendable {
    var now: Timestamp
    var records: [String: Enrollee] = [:]
    var contacts: [String: EdgeContact] = [:]
    /// The edges with an uplink to this node, and the accounts that they host.
    var connected: [String: [AccountID]] = [:]
    /// The edges that are not missed without an uplink: gossip knows that they dial another cell, or are revoked.
    var excused: Set<String> = []
    var clocks: [String: ClockSample] = [:]
    var clones: [String: EdgeClones] = [:]
    var waiting: [AccountID: UInt64] = [:]
    var signer: Signer?
    /// The lifetime of the certificates that this cell issues.
    var lifetime: Duration = .zero
    /// Of the enrolled edges that a template selects.
    var standings: [String: EdgeStanding] = [:]

    var uris: Set<String> { Set(records.keys).union(contacts.keys).union(connected.keys).union(clones.keys) }

    func contact(of uri: String) -> EdgeContact? { contacts[uri] ?? records[uri]?.contact }

    /// When the certificate in use expires. A later report shows whether the edge could install the latest one.
    func expiry(of uri: String) -> Int64? {
        let contact = contact(of: uri)
        guard let record = records[uri] else { return contact?.expires }
        return contact.flatMap { $0.time > record.issued ? min($0.expires, record.peer.end) : nil } ?? record.peer.end
    }

    func accounts(of uri: String) -> [String] { records[uri]?.accounts ?? connected[uri]?.map(\.description) ?? [] }

    /// The events that wait for an edge, in this cell and in those that it has enrolled.
    func waiting(for uri: String) -> Int {
        accounts(of: uri).compactMap { AccountID($0) }.reduce(0) { $0 + Int(clamping: waiting[$1] ?? 0) }
    }

    /// Without the other edges.
    func only(_ uri: String) -> EdgeSurvey {
        var survey = self
        (survey.records, survey.contacts) = (records.filter { $0.key == uri }, contacts.filter { $0.key == uri })
        (survey.connected, survey.clones) = (connected.filter { $0.key == uri }, [:])
        return survey
    }

    var listing: EdgeListing {
        let edges = uris.sorted().map { uri -> EdgeListing.Edge in
            let (record, contact, expires) = (records[uri], contact(of: uri), expiry(of: uri))
            return EdgeListing.Edge(
                name: NodeIdentity(uri: uri)?.node ?? uri,
                node: uri,
                accounts: accounts(of: uri),
                state: EdgeListing.State(
                    isRevoked: record?.revoked != nil,
                    isConnected: connected[uri] != nil,
                    expires: expires,
                    now: now
                ),
                isEnrolled: record != nil,
                version: contact?.version,
                backlog: contact?.backlog,
                waiting: waiting(for: uri),
                lastContact: contact?.time,
                expires: expires,
                trust: record.flatMap { signer?.trust(of: $0) },
                clones: clones[uri]?.others,
                keptAddress: clones[uri]?.kept,
                problems: EdgeProblem.Kind.allCases.filter { $0 != .unrouted && has($0, uri) }.map {
                    problem($0, of: uri)
                },
                unrouted: has(.unrouted, uri) ? problem(.unrouted, of: uri) : nil,
                keptLetters: contact?.keptLetters
            )
        }
        return EdgeListing(time: now.milliseconds, edges: edges)
    }
}

extension FleetNode {
    var survey: EdgeSurvey {
        func byURI<Value>(_ pairs: [(String, Value)]) -> [String: Value] { Dictionary(pairs) { first, _ in first } }
        var survey = EdgeSurvey(now: cluster.router.clock.wall, contacts: contacts)
        survey.connected = byURI(cluster.uplinks.nodes.map { ($0.node.uri, $0.accounts) })
        survey.clocks = byURI(cluster.uplinks.clocks.map { ($0.key.uri, $0.value) })
        survey.clones = byURI(cluster.uplinks.clones.map { ($0.node.uri, $0) })
        survey.waiting = cluster.router.eventsWaitingForOtherCells.merging(plane.backlogs.totals, uniquingKeysWith: +)
        survey.records = byURI(issuer?.registry.edges.values.map { ($0.uri, $0) } ?? [])
        let (own, gossip) = (CellIdentity(of: cluster.identity), cluster.gossip)
        for edge in gossip?.driver.edgeViews ?? [] {
            let uri = edge.identity.uri
            // The record knows better: the name may have enrolled again.
            let isRevoked =
                survey.records[uri] == nil && gossip?.credentials.certificate(edge.certificate)?.standing == .revoked
            if isRevoked || edge.sponsors.contains(where: { CellIdentity(of: $0) != own }) {
                survey.excused.insert(uri)
            }
        }
        guard let issuer else { return survey }
        (survey.signer, survey.lifetime) = (issuer.usableSigner(.edge), issuer.settings.lifetime)
        for (name, record) in issuer.registry.edges {
            survey.standings[record.uri] = rollouts?.plan?.standing(of: name)
        }
        return survey
    }
}

extension EdgeListing.State {
    init(isRevoked: Bool, isConnected: Bool, expires: Int64?, now: Timestamp) {
        self = isRevoked ? .revoked : isConnected ? .connected : expires ?? .max < now.milliseconds ? .expired : .away
    }
}
