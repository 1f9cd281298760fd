import Cluster
import EventModel
import Logging
import Membership
import NodeSettings
import Router
import SansIO

/// What a node notices about other nodes besides their state in gossip: wrong clocks, links that have fallen silent, events
/// that wait for edges, and datagrams that it cannot read. For `GET /cluster` and the metrics.
package struct ClusterSigns {
    /// The edges that do not answer over their uplinks.
    package struct SilentEdge {
        package var node: NodeIdentity
        package var time: Duration
        package var waitingEvents: UInt64
    }

    package let clocks: ClockComparison
    private let own: NodeIdentity
    private let credentials: NodeCredentials?
    private let silences: [NodeIdentity: Duration]
    private let waiting: [AccountID: UInt64]
    private let uplinks: [(node: NodeIdentity, accounts: [AccountID])]
    private let unknownKeys: [(source: UnknownKeySource, member: NodeIdentity?)]

    package init(of cluster: ClusterNode, waiting: [AccountID: UInt64]) {
        own = cluster.identity
        credentials = cluster.gossip?.credentials
        clocks = ClockComparison(own: own, others: cluster.clockSamples)
        silences = Dictionary(uniqueKeysWithValues: cluster.uplinks.silences.map { ($0.node, $0.time) })
        uplinks = cluster.uplinks.nodes
        unknownKeys = cluster.gossip?.driver.unknownKeys ?? []
        self.waiting = waiting
    }

    /// This node's clock, and every clock that is a second or more away from most nodes' clocks.
    package var notableClocks: [(node: NodeIdentity, lead: Duration)] {
        clocks.leads.filter { $0.key == own || $0.value >= .seconds(1) || $0.value <= .seconds(-1) }
            .sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    package var silentEdges: [SilentEdge] {
        uplinks.compactMap { node, accounts in
            silences[node].map { SilentEdge(node: node, time: $0, waitingEvents: events(waitingFor: accounts)) }
        }
    }

    /// The uplinks that end here.
    package var uplinkViews: [ClusterView.Node] {
        uplinks.map { node, accounts in
            adding(to: .init(node: node.uri, accounts: accounts.map(\.description)), node, waitingFor: accounts)
        }
    }

    package func view(_ member: Member) -> ClusterView.Node {
        adding(to: member.view, member.identity, waitingFor: nil)
    }

    package func view(_ edge: EdgeView) -> ClusterView.Node {
        var view = adding(to: edge.view, edge.identity, waitingFor: edge.accounts)
        if credentials?.certificate(edge.certificate)?.standing == .revoked { view.isRevoked = true }
        return view
    }

    private func events(waitingFor accounts: [AccountID]) -> UInt64 {
        waiting.isEmpty ? 0 : accounts.reduce(0) { $0 + (waiting[$1] ?? 0) }
    }

    private func adding(to view: ClusterView.Node, _ node: NodeIdentity, waitingFor: [AccountID]?) -> ClusterView.Node {
        var view = view
        if let lead = clocks.leads[node] {
            (view.clockAheadSeconds, view.isClockWrong) = (.number(lead.tenths), clocks.wrong.contains(node))
        }
        view.silentSeconds = silences[node].map { Int($0.milliseconds / 1_000) }
        view.waitingEvents = waitingFor.map { Int(clamping: events(waitingFor: $0)) }
        return view
    }

    package var unknownKeyViews: [ClusterView.UnknownKey] {
        unknownKeys.map { source, member in
            let key = GossipKeyRing.Key.name(source.key)
            return .init(address: "\(source.endpoint)", node: member?.uri, key: key, datagrams: Int(source.datagrams))
        }
    }

    package var unknownKeyCount: Int { unknownKeys.count }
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
