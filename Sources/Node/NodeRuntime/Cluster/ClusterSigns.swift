import Cluster
import EventModel
import Logging
import Membership
import NodeSettings
import Router
import SansIO

/// What a node notices about other nodes besides their state in gossip: wrong clocks, links that have fallen silent, events
/// that wait for edges, and datagrams that it cannot read. For `GET /cluster` and the metrics.
struct ClusterSigns {
    /// The edges that do not answer over their uplinks.
    struct SilentEdge {
        var node: NodeIdentity
        var time: Duration
        var waitingEvents: UInt64
    }

    let clocks: ClockComparison
    private let own: NodeIdentity
    private let credentials: NodeCredentials?
    private let silences: [NodeIdentity: Duration]
    private let waiting: [AccountID: UInt64]
    private let uplinks: [(node: NodeIdentity, accounts: [AccountID])]
    private let unknownKeys: [(source: UnknownKeySource, member: NodeIdentity?)]

    init(of cluster: ClusterNode, waiting: [AccountID: UInt64]) {
        own = cluster.identity
        credentials = cluster.gossip?.credentials
        clocks = ClockComparison(own: own, others: cluster.clockSamples)
        silences = Dictionary(uniqueKeysWithValues: cluster.uplinks.silences.map { ($0.node, $0.time) })
        uplinks = cluster.uplinks.nodes
        unknownKeys = cluster.gossip?.driver.unknownKeys ?? []
        self.waiting = waiting
    }

    /// This node's clock, and every clock that is a second or more away from most nodes' clocks.
    var notableClocks: [(node: NodeIdentity, lead: Duration)] {
        clocks.leads.filter { $0.key == own || $0.value >= .seconds(1) || $0.value <= .seconds(-1) }
            .sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    var silentEdges: [SilentEdge] {
        uplinks.compactMap { node, accounts in
            silences[node].map { SilentEdge(node: node, time: $0, waitingEvents: events(waitingFor: accounts)) }
        }
    }

    /// The uplinks that end here.
    var uplinksJSON: JSONValue {
        .array(
            uplinks.map { node, accounts in
                var object: JSONObject = [
                    "node": .string(node.uri), "accounts": .array(accounts.map { .string($0.description) }),
                ]
                add(to: &object, node, waitingEvents: events(waitingFor: accounts))
                return .object(object)
            }
        )
    }

    func json(_ member: Member) -> JSONValue {
        var object = member.json
        add(to: &object, member.identity, waitingEvents: nil)
        return .object(object)
    }

    func json(_ edge: EdgeView) -> JSONValue {
        var object = edge.json
        if credentials?.certificate(edge.certificate)?.standing == .revoked { object["isRevoked"] = true }
        add(to: &object, edge.identity, waitingEvents: events(waitingFor: edge.accounts))
        return .object(object)
    }

    private func events(waitingFor accounts: [AccountID]) -> UInt64 {
        waiting.isEmpty ? 0 : accounts.reduce(0) { $0 + (waiting[$1] ?? 0) }
    }

    private func add(to object: inout JSONObject, _ node: NodeIdentity, waitingEvents: UInt64?) {
        if let lead = clocks.leads[node] {
            object["clockAheadSeconds"] = .number(lead.tenths)
            object["isClockWrong"] = .bool(clocks.wrong.contains(node))
        }
        if let time = silences[node] { object["silentSeconds"] = .integer(time.milliseconds / 1_000) }
        if let waitingEvents { object["waitingEvents"] = .integer(Int64(clamping: waitingEvents)) }
    }

    /// The sources of datagrams under keys that the ring does not have.
    var unknownKeysJSON: JSONValue {
        .array(
            unknownKeys.map { source, member in
                .object([
                    "address": .string(source.endpoint.description), "node": member.map { .string($0.uri) } ?? .null,
                    "key": .string(GossipKeyRing.Key.name(source.key)), "datagrams": .integer(Int64(source.datagrams)),
                ])
            }
        )
    }

    var unknownKeyCount: Int { unknownKeys.count }
}

extension ClusterNode {
    /// How far the clocks of other nodes are ahead of this node's, by gossip and by uplinks at either end.
    var clockSamples: [NodeIdentity: ClockSample] {
        var samples = uplinks.clocks
        samples.merge(dialledClocks) { first, _ in first }
        samples.merge(gossip?.driver.clocks ?? [:]) { $1 }
        samples[identity] = nil
        return samples
    }

    /// Raises an alarm when a clock becomes wrong.
    func watchClocks() -> ClockWatch {
        let watch = ClockWatch(own: identity, clock: router.clock) { [weak self] in self?.clockSamples ?? [:] }
        watch.onWrong = { [weak self] finding in
            let alarm = MembershipAlarm.clockWrong(
                finding.node,
                lead: finding.lead,
                isOwn: finding.isOwn,
                isCertain: finding.isCertain
            )
            guard let self else { return }
            guard let gossip else {
                return log.error("the cluster raises an alarm", metadata: ["event": "alarm", "what": "\(alarm.text)"])
            }
            gossip.recent.write(.alarm(alarm), now: router.now)
        }
        watch.onRight = { [log] node in log.notice("a clock is right again", metadata: ["node": "\(node)"]) }
        return watch
    }
}

extension Duration {
    /// Seconds with one decimal.
    var tenths: String {
        let tenths = (milliseconds + (milliseconds < 0 ? -50 : 50)) / 100
        let size = tenths.magnitude
        return "\(tenths < 0 ? "-" : "")\(size / 10).\(size % 10)"
    }
}
