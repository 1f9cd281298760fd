import Cluster
import EventModel
import SansIO

/// A node that responds over TCP while gossip misses it.
package struct BlockedPeer: Equatable {
    package let node: NodeIdentity
    /// Where it should receive datagrams.
    package let gossip: NodeEndpoint
}

/// Tells a network that drops UDP from a node that is down.
struct DatagramWatch {
    private struct Evidence {
        var peer: BlockedPeer
        var count: Int
        var last: Timestamp
    }

    private var evidence: [NodeIdentity: Evidence] = [:]

    /// A node that has just restarted also responds over TCP before gossip knows.
    private static let enough: Int = 3
    private static let spacing: Duration = .seconds(4)
    /// A slower response may be that of a node that was stalled.
    private static let longestResponse: Duration = .seconds(1)
    private static let memory: Duration = .seconds(60)

    /// In order.
    func blocked(at now: Timestamp) -> [BlockedPeer] {
        evidence.values.filter { $0.count >= Self.enough && now - $0.last <= Self.memory }.map(\.peer)
            .sorted { $0.node < $1.node }
    }

    /// Notes a response over TCP. Returns the peer if that completes the evidence.
    mutating func note(_ peer: Neighbours.Peer, took time: Duration, now: Timestamp) -> BlockedPeer? {
        evidence = evidence.filter { (.zero...Self.memory).contains(now - $0.value.last) }
        let known: Evidence? = evidence[peer.node.identity]
        guard peer.isMissed, !peer.hasOtherKey, time <= Self.longestResponse,
            known.map({ now - $0.last >= Self.spacing }) ?? true
        else { return nil }
        let blocked: BlockedPeer = BlockedPeer(node: peer.node.identity, gossip: peer.gossip)
        let count: Int = (known?.count ?? 0) + 1
        evidence[blocked.node] = Evidence(peer: blocked, count: count, last: now)
        return count == Self.enough ? blocked : nil
    }
}
