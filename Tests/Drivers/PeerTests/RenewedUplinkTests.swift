import Cluster
import EventModel
import Membership
import PeerProtocol
import Router
import SansIO
import Simulation
import Testing

/// Uplinks stay open for months, longer than certificates are valid (architecture §6, §7).
@Suite struct RenewedUplinkTests {
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let c = PeerScene.c

    /// Cell 0 hosts a; cell 1 is an edge and hosts b.
    private func openScene() -> PeerScene {
        // With this seed, the random moment of a renewal is not within the first second.
        let scene = PeerScene(seed: 2)
        scene.addCell([a])
        scene.addCell([b], uplinkTo: [0])
        return scene
    }

    @Test func anAccountThatAnEdgeGainsIsReachedOverItsUplink() throws {
        let scene = openScene()
        // Gossip has announced the account already, and that nobody can dial its cell.
        let edge = CellIdentity(of: try #require(NodeIdentity(uri: PeerScene.uri(1))))
        scene.directory.routes[c] = AccountRoute(cell: edge, nodes: [])
        scene.renew(1, for: [b, c])
        scene.host([b, c], on: 1)
        scene.collect(c, on: 1)
        scene.allow(a, on: c, of: 1)
        scene.cell(1).keeper?.announce()
        scene.forward(a, on: 0, to: c)
        var changes: [UplinkRegistry.Change] = []
        let onChange = scene.cell(0).registry.onChange
        scene.cell(0).registry.onChange = { change in
            changes.append(change)
            onChange(change)
        }
        scene.put("1", by: a, on: 0)
        scene.run(.seconds(1))
        #expect(scene.cell(1).router.statistics.peers.entries == 0, "no verdict on it would be believed yet")
        scene.run(UplinkKeeper.renewalTime + .seconds(1))
        #expect(scene.numbers(c, on: 1) == ["1"])
        #expect(
            changes == [.up(try #require(NodeIdentity(uri: PeerScene.uri(1))), accounts: [b, c])],
            "it was never down"
        )
        #expect(scene.drain(a, on: 0, queue: "dlq").isEmpty)
    }

    @Test func anAccountThatACentreGainsReachesTheEdges() {
        let scene = openScene()
        scene.collect(b, on: 1)
        scene.allow(c, on: b, of: 1)
        scene.renew(0, for: [a, c])
        scene.host([a, c], on: 0)
        scene.forward(c, on: 0, to: b)
        scene.put("1", by: c, on: 0)
        scene.run(UplinkKeeper.renewalTime + .seconds(5))
        #expect(scene.numbers(b, on: 1) == ["1"])
    }

    @Test func nothingIsLostOrRepeatedWhileBothEndsRenew() {
        let scene = openScene()
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        scene.forward(a, on: 0, to: b)
        for number in 0..<3_000 {
            if number == 100 { scene.renew(1, for: [b]) }
            if number == 1_500 { scene.renew(0, for: [a]) }
            scene.put("\(number)", by: a, on: 0)
            scene.run(.milliseconds(20))
        }
        scene.run(.seconds(1))
        #expect(scene.numbers(b, on: 1).count == 3_000)
        #expect(scene.cell(0).forwarder.statistics.failures.isEmpty)
        #expect(scene.cell(1).router.statistics.peers.entries == 3_000)
        #expect(scene.cell(0).registry.nodes.count == 1)
    }

    /// When a node gets a new certificate, all its edges dial again, spread over some time.
    @Test func edgesTakeTheirTimeAndDialOnce() {
        let scene = PeerScene()
        scene.addCell([a])
        for _ in 0..<10 { scene.addCell([b], uplinkTo: [0]) }
        var times: [Duration] = []
        scene.cell(0).registry.onChange = { if case .up = $0 { times.append(scene.world.elapsed) } }
        let start = scene.world.elapsed
        scene.renew(0, for: [a])
        scene.run(.seconds(600))
        #expect(times.count == 10)
        let seconds = Set(times.map { ($0 - start).milliseconds / 1_000 })
        #expect(seconds.count >= 5 && seconds.allSatisfy { $0 <= 15 }, "\(seconds.sorted())")
    }
}
