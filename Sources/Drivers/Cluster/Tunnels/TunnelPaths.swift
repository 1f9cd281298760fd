import EventModel
import Membership
import PeerProtocol
import SansIO

/// Finds the neighbours that lead to an account, and opens streams to them. Each node decides only the next hop.
final class TunnelPaths {
    enum Hop {
        case uplink(UplinkSession)
        case dial(PeerNode)

        var node: NodeIdentity {
            switch self {
            case .uplink(let session): session.peer
            case .dial(let node): node.identity
            }
        }
    }

    /// One relay for the edge at each end.
    static let maximumRelays: UInt8 = 2

    let own: NodeIdentity
    let pool: TrunkPool
    weak var keeper: UplinkKeeper?
    var endpoint: (NodeIdentity) -> NodeEndpoint? = { _ in nil }
    private weak var forwarder: PeerForwarder?
    private var generator: SeededGenerator

    init(own: NodeIdentity, forwarder: PeerForwarder, seed: UInt64) {
        (self.own, self.forwarder) = (own, forwarder)
        pool = TrunkPool(links: forwarder.links, clock: forwarder.clock)
        generator = SeededGenerator(seed: seed)
    }

    /// The cell of an account, if this node knows it without asking a relay.
    func cell(hosting account: AccountID) -> CellIdentity? {
        forwarder?.uplinks.cell(hosting: account) ?? forwarder?.directory.route(to: account)?.cell
    }

    /// The hops to try, in order. Relays come in random order, so that a faulty one cannot attract every attempt.
    func hops(to account: AccountID, mayUseRelay: Bool = true) -> [Hop] {
        guard let forwarder else { return [] }
        if let cell = forwarder.uplinks.cell(hosting: account) {
            return forwarder.uplinks.sessions(of: cell).map(Hop.uplink)
        }
        let route = forwarder.directory.route(to: account)
        var hops: [Hop] = []
        if let route, !route.nodes.isEmpty {
            let leader = forwarder.follower?[route.cell]?.leader
            hops = ([leader].compactMap(\.self) + route.nodes.filter { $0 != leader }).map(Hop.dial)
        } else if mayUseRelay {
            hops = (route?.sponsors ?? []).compactMap { sponsor in
                endpoint(sponsor).map { Hop.dial(PeerNode(identity: sponsor, endpoint: $0)) }
            }
            hops += keeper?.sessions.map(Hop.uplink) ?? []
            hops.shuffle(using: &generator)
        }
        hops.removeAll { $0.node == own }
        return hops.filter { !isSilent($0) } + hops.filter(isSilent)
    }

    private func isSilent(_ hop: Hop) -> Bool {
        switch hop {
        case .uplink(let session): session.silentFor != nil
        case .dial(let node): pool.isSilent(node)
        }
    }

    /// Tries hops in turn, until `finish` succeeds with the stream of one. May complete at once.
    func open<Value>(
        _ hops: ArraySlice<Hop>,
        to account: AccountID,
        relays: UInt8,
        after failure: TunnelEnd? = nil,
        finish: @escaping (TunnelStream, Hop, @escaping (Result<Value, TunnelEnd>) -> Void) -> Void,
        completion: @escaping (Result<Value, TunnelEnd>) -> Void
    ) {
        guard let hop = hops.first else { return completion(.failure(failure ?? .noRoute(to: account))) }
        let next: (Result<Value, TunnelEnd>) -> Void = { [weak self] result in
            guard case .failure(var end) = result, let self else { return completion(result) }
            if let failure, failure.code.rawValue >= end.code.rawValue { end = failure }
            open(hops.dropFirst(), to: account, relays: relays, after: end, finish: finish, completion: completion)
        }
        stream(over: hop, to: account, relays: relays) { result in
            switch result {
            case .success(let stream): finish(stream, hop, next)
            case .failure(let end): next(.failure(end))
            }
        }
    }

    private func stream(
        over hop: Hop,
        to account: AccountID,
        relays: UInt8,
        completion: @escaping (Result<TunnelStream, TunnelEnd>) -> Void
    ) {
        let use: (Result<UplinkSession, TunnelEnd>) -> Void = { result in
            if case .failure(let end) = result { return completion(.failure(end)) }
            guard case .success(let session) = result, let trunk = session.multiplexer as? TunnelTrunk else {
                return completion(.failure(TunnelEnd(.unreachable, "The link to node \(hop.node.label) has ended.")))
            }
            // Later hops give up first, so that the reason names the node that is silent.
            trunk.open(to: account, relays: relays, timeout: .seconds(8 + 2 * Int(relays)), completion: completion)
        }
        switch hop {
        case .uplink(let session): use(.success(session))
        case .dial(let node): pool.session(to: node, completion: use)
        }
    }
}

extension TunnelEnd {
    static func noRoute(to account: AccountID) -> TunnelEnd {
        TunnelEnd(.noRoute, ForwardFailure.noRoute(to: account).message)
    }
}
