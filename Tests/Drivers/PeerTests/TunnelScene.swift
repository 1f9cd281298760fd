import EventModel
import PeerProtocol
import Router
import SansIO

@testable import Cluster
@testable import Simulation

/// Two relays, a third cell and two edges, each with one account whose queue takes the events of everyone.
final class TunnelScene {
    static let (west, east, north, shop, mill) = (0, 1, 2, 3, 4)
    let peers = PeerScene()
    let accounts = (0..<5).map(CellPlan.account)

    /// The shop dials west.
    init(relays: Set<Int> = [0, 1], millDials: [Int] = [1]) {
        let authority = SimulatedAuthority(world: peers.world, trustDomain: PeerScene.trustDomain)
        let seeds = (1...2).map { NodeEndpoint(host: "192.0.2.\($0)", port: 7443) }
        let gossip = GossipPlan(authority: authority, ring: SimulatedKeyRing(world: peers.world), seeds: seeds)
        peers.tellsAccounts = true
        peers.adjust = { index, plan in
            plan.gossip = gossip
            plan.tunnels = authority
            plan.relay.isEnabled = relays.contains(index)
        }
        for (index, dials) in [[], [], [], [0], millDials].enumerated() {
            peers.addCell([accounts[index]], uplinkTo: dials)
            peers.collect(accounts[index], on: index)
            peers.allowEveryone(on: accounts[index], of: index)
        }
        peers.run(.seconds(5))
    }

    subscript(index: Int) -> TunnelNode {
        guard let tunnels = peers.cell(index).tunnels else { preconditionFailure("cell \(index) has no tunnels") }
        return tunnels
    }

    /// Puts an event to the bus of another cell, and returns the error; empty if there is none.
    func put(from: Int, to: Int, _ text: String = "x") -> String {
        var outcome: String?
        peers.put(text, by: accounts[from], on: from, bus: peers.bus(accounts[to]).arn) { result in
            if case .success(let all) = result, case .accepted? = all.first {
                outcome = ""
            } else {
                outcome = "\(result)"
            }
        }
        for _ in 0..<600 where outcome == nil { peers.run(.milliseconds(50)) }
        return outcome ?? "no response"
    }

    func arrived(at index: Int) -> [String] { peers.numbers(accounts[index], on: index).sorted() }

    /// Opens a channel, and returns both ends.
    func channel(from: Int, to: Int) throws -> (near: any PeerChannel, far: any PeerChannel) {
        final class Acceptor: PeerChannelAcceptor {
            var channels: [any PeerChannel] = []
            func refusal(path: String, connection: HTTPConnectionInfo) -> HTTPResponse? { nil }
            func accepted(_ channel: any PeerChannel, path: String) { channels.append(channel) }
        }
        let acceptor = Acceptor()
        self[to].acceptors["/test"] = acceptor
        var result: Result<any PeerChannel, TunnelEnd> = .failure(TunnelEnd(.unreachable, "no result"))
        self[from].openChannel(path: "/test", to: accounts[to]) { result = $0 }
        peers.run(.seconds(1))
        return (try result.get(), acceptor.channels[0])
    }
}
