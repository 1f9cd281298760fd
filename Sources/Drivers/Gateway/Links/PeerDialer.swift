import Cluster
import EventModel
import Membership
import SansIO

/// Dials the leaders of core cells over peer links, and edges through their uplinks.
package final class PeerDialer: GatewayDialer {
    package typealias Completion = (Result<any PeerChannel, DialFailure>) -> Void

    package var onLeader: (NodeIdentity) -> Void = { _ in }
    /// Nil on a standby, which takes no part in gossip.
    package var releases: PeerReleases?

    private let links: any PeerLinkPort
    private let follower: CellFollower
    private let dialEdge: (AccountID, @escaping Completion) -> Void

    private static let preflightTimeout: Duration = .seconds(4)

    /// The dialer must be the only user of `follower`.
    package init(
        links: any PeerLinkPort,
        follower: CellFollower,
        dialEdge: @escaping (AccountID, @escaping Completion) -> Void
    ) {
        (self.links, self.follower, self.dialEdge) = (links, follower, dialEdge)
        follower.onChange = { [weak self] cell, former in
            guard let self, let leader = self.follower[cell]?.leader, leader != former?.leader else { return }
            onLeader(leader.identity)
        }
    }

    package func dial(_ route: GatewayRoute, attempt: Int, completion: @escaping Completion) {
        switch route.path {
        case .tunnel(let account): dialEdge(account, completion)
        case .direct(let nodes):
            follower.use(route: nodes, of: route.cell)
            dial(choose(from: nodes, of: follower[route.cell], attempt: attempt), completion: completion)
        }
    }

    private func dial(_ node: PeerNode, completion: @escaping Completion) {
        links.exchange([], path: GatewayProtocol.preflightPath, with: node.address, timeout: Self.preflightTimeout) {
            [links, follower, releases] result in
            if let refusal = releases?.refusal(of: node.identity) {
                return completion(.failure(DialFailure(.unsupported, refusal)))
            }
            if let failure = Self.failure(of: result) {
                // A lone node may have become a standby.
                if (try? result.get().status) == 503 { follower.refresh(node.endpoint) }
                return completion(.failure(failure))
            }
            links.openChannel(path: GatewayProtocol.channelPath, with: node.address) { result in
                completion(result.mapError { DialFailure(.unreachable, $0.description) })
            }
        }
    }

    package func release(_ cell: CellIdentity) { follower.use(route: nil, of: cell) }

    /// The leader if one is known, and otherwise each member in turn.
    private func choose(from nodes: [PeerNode], of cell: RemoteCell?, attempt: Int) -> PeerNode {
        if let leader = cell?.leader { return leader }
        let candidates = nodes + (cell?.members ?? []).filter { !nodes.contains($0) }
        return candidates[attempt % candidates.count]
    }

    private static func failure(of preflight: Result<PeerReply, PeerLinkError>) -> DialFailure? {
        switch preflight {
        case .failure(let error): DialFailure(.unreachable, error.description)
        case .success(let reply):
            switch reply.status {
            case 204: nil
            case 403: DialFailure(.rejected, String(decoding: reply.body.prefix(400), as: UTF8.self))
            case 404: DialFailure(.unsupported, "its release is too old. \(PeerReleases.remedy)")
            default: DialFailure(.unreachable, "the node does not serve at present (status \(reply.status))")
            }
        }
    }
}
