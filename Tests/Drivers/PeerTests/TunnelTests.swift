import EventModel
import Foundation
import PeerProtocol
import Router
import SansIO
import TestSupport
import Testing

@testable import Cluster
@testable import Simulation

private let (west, east, north) = (TunnelScene.west, TunnelScene.east, TunnelScene.north)
private let (shop, mill) = (TunnelScene.shop, TunnelScene.mill)

@Suite struct TunnelTests {
    @Test func everyCellReachesEveryOtherAndIdleTunnelsClose() {
        let scene = TunnelScene()
        for to in 0..<5 {
            let senders = (0..<5).filter { $0 != to }
            for from in senders { #expect(scene.put(from: from, to: to, "\(from)") == "") }
            #expect(scene.arrived(at: to) == senders.map { "\($0)" })
        }
        #expect(scene[shop].outbound.map(\.peer.cell) == ["c1", "c2", "c4"])
        #expect(scene.peers.cell(east).registry.nodes.count == 1, "a trunk is no uplink")
        scene.peers.run(.seconds(320))
        for node in (0..<5).map({ scene[$0] }) {
            #expect(node.accounts.isEmpty && node.inboundCount == 0 && node.relay.count == 0)
        }
    }

    @Test func eventsWaitWhileTheRelayIsOff() {
        let scene = TunnelScene(relays: [west])
        for from in [north, shop] { #expect(scene.put(from: from, to: mill).contains("Cell c1 does not relay")) }
        scene.peers.forward(scene.accounts[shop], on: shop, to: scene.accounts[mill])
        scene.peers.put("1", by: scene.accounts[shop], on: shop)
        scene.peers.run(.seconds(200))
        scene[east].relay.settings.isEnabled = true
        scene.peers.run(.seconds(25))
        #expect(scene.arrived(at: mill) == ["1"])
        scene[east].relay.settings.isEnabled = false
        scene.peers.run(.seconds(1))
        #expect(scene.put(from: shop, to: mill).contains("does not relay"))
    }

    @Test func anEdgeFollowsAnAccountThatMoves() {
        let scene = TunnelScene()
        let moving = scene.accounts[north]
        #expect(scene.put(from: shop, to: north) == "")
        scene.peers.cell(north).host([])
        scene.peers.renew(east, for: [moving, scene.accounts[east]])
        scene.peers.cell(east).host([moving, scene.accounts[east]])
        scene.peers.run(.seconds(5))
        scene.peers.collect(moving, on: east)
        scene.peers.allowEveryone(on: moving, of: east)
        #expect(scene.put(from: shop, to: north) == "")
        #expect(scene[shop].status(of: moving)?.peer.cell == "c1")
    }

    @Test func eventsThatWaitForADialledCellFollowTheirAccountAtOnce() {
        let scene = TunnelScene()
        let moving = scene.accounts[west]
        scene.peers.forward(scene.accounts[shop], on: shop, to: moving)
        scene.peers.crash(west)
        for number in 0..<10 { scene.peers.put("\(number)", by: scene.accounts[shop], on: shop) }
        scene.peers.rewrite([], on: west)
        scene.peers.renew(east, for: [moving, scene.accounts[east]])
        scene.peers.cell(east).host([moving, scene.accounts[east]])
        scene.peers.run(.seconds(5))
        scene.peers.collect(moving, on: east)
        scene.peers.allowEveryone(on: moving, of: east)
        scene.peers.run(.seconds(900))
        scene.peers.restart(west)
        for _ in 0..<120 where scene.peers.cell(west).registry.nodes.isEmpty { scene.peers.run(.seconds(1)) }
        scene.peers.run(.seconds(15))
        #expect(scene.peers.numbers(moving, on: east).count == 10)
    }

    @Test(arguments: [shop, west, east, mill]) func aRenewalReplacesTheTunnelWithoutAFailure(renewed: Int) {
        let scene = TunnelScene()
        #expect(scene.put(from: shop, to: mill) == "")
        scene.peers.renew(renewed, for: [scene.accounts[renewed]])
        for _ in 0..<60 {
            #expect(scene.put(from: shop, to: mill) == "")
            scene.peers.run(.seconds(1))
        }
        #expect((2...4).contains(scene[shop].openedCount))
        #expect(scene[mill].inboundCount == 1)
    }

    @Test(arguments: [(shop, mill), (mill, shop)]) func eachEndChecksRevocationsItself(knowing: Int, revoked: Int) {
        let scene = TunnelScene()
        #expect(scene.put(from: shop, to: mill) == "")
        scene.peers.machines[knowing].revokedSerials.insert(scene.peers.machines[revoked].certificate.serial)
        scene.peers.run(.seconds(3))
        #expect(scene.put(from: shop, to: mill).contains("revoked"))
    }

    @Test func aSecondRelayReplacesOneThatSwallowsEverything() throws {
        let scene = TunnelScene(millDials: [west, east])
        #expect(scene.put(from: north, to: mill, "0") == "")
        let used = try #require([west, east].first { scene[$0].relay.count == 1 })
        RelayLie.swallow.begin(at: scene[used], accounts: [], seed: 1)
        scene.peers.forward(scene.accounts[north], on: north, to: scene.accounts[mill])
        scene.peers.put("1", by: scene.accounts[north], on: north)
        scene.peers.run(.seconds(45))
        #expect(scene.arrived(at: mill) == ["0", "1"])
    }

    @Test(arguments: [west, north]) func nothingIsSentToAnotherCell(wrong: Int) {
        let scene = TunnelScene()
        scene[west].misroute = { [account = scene.accounts[wrong]] _ in account }
        #expect(scene.put(from: shop, to: mill).contains("not entitled"))
        #expect(scene.peers.cell(wrong).router.statistics.peers.frames == 0)
    }

    /// As docs/concepts/threat-model.md#relays says.
    @Test func aRelayThatCoversAnAccountDeceivesItsEdgesButNoCell() {
        let scene = TunnelScene(millDials: [west])
        scene.peers.renew(west, for: Set(scene.accounts))
        scene.peers.run(.seconds(30))
        scene[west].misroute = { [account = scene.accounts[west]] _ in account }
        #expect(scene.put(from: north, to: mill).contains("not entitled"))
        #expect(scene.put(from: shop, to: mill).contains("Cell c0 does not host"), "only the relay itself objects")
    }

    @Test func unfinishedHandshakesOfOneEdgeLeaveRoomForOthers() throws {
        let scene = TunnelScene()
        let session = try #require(scene.peers.cell(shop).keeper?.sessions.first)
        let open = TunnelFrame.open(scene.accounts[west], relays: 0).encoded
        for index in 0..<UInt64(2_500) {
            session.send(ChannelMessage(.tunnel, number: 1_001 + 2 * index, body: open))
            if index % 250 == 249 { scene.peers.run(.seconds(1)) }
        }
        #expect(scene[west].inboundCount == 2_048)
        #expect(scene.put(from: mill, to: west) == "")
        scene.peers.run(.seconds(25))
        _ = try scene.channel(from: shop, to: west)
        #expect(scene[west].inboundCount == 2)
    }

    @Test func anEdgeWithoutAnUplinkSaysSo() {
        let scene = TunnelScene()
        #expect(scene.put(from: shop, to: mill) == "")
        scene.peers.machines[west].crash()
        scene.peers.cell(shop).keeper?.sessions.first?.close()
        for _ in 0..<3 { #expect(scene.put(from: shop, to: mill).contains("This edge has no uplink")) }
    }

    @Test(arguments: RelayLie.allCases) func eachLieDelaysEventsAndRepeatsNone(lie: RelayLie) {
        let scene = TunnelScene()
        scene.peers.forward(scene.accounts[shop], on: shop, to: scene.accounts[mill])
        #expect(scene.put(from: shop, to: mill, "0") == "")
        var lies = 0
        lie.begin(at: scene[east], accounts: scene.accounts, seed: 1) { lies += 1 }
        for number in 1...9 {
            scene.peers.put("\(number)", by: scene.accounts[shop], on: shop)
            scene.peers.run(.seconds(3))
        }
        RelayLie.end(at: scene[east])
        scene.peers.run(.seconds(120))
        #expect(lies > 0 && scene[shop].openedCount > 1)
        #expect(scene.arrived(at: mill) == (0...9).map { "\($0)" })
        for other in [west, east, north] { #expect(scene.arrived(at: other) == []) }
    }

    @Test func aQuotaOfTunnelsLimitsOnlyItsCell() {
        let scene = TunnelScene()
        scene[west].relay.settings.tunnelsPerCell = 1
        scene[west].relay.settings.maximumTunnels = 2
        #expect(scene.put(from: shop, to: mill) == "")
        #expect(scene.put(from: shop, to: north).contains("relay.tunnelsPerCell"))
        #expect(scene.put(from: north, to: shop) == "")
        #expect(scene.put(from: east, to: shop).contains("relay.maximumTunnels"))
    }

    @Test func aSlowReaderAndTheRateHoldBackTheSender() throws {
        let scene = TunnelScene()
        let (near, far) = try scene.channel(from: shop, to: mill)
        let message = [UInt8](repeating: 7, count: 2 << 20)
        near.send(message)
        scene.peers.run(.seconds(5))
        #expect(near.unsentBytes >= message.count - 3 * TunnelFrame.streamWindow)
        #expect(scene.put(from: shop, to: mill) == "")
        scene[east].relay.settings.bytesPerSecondPerCell = 256 << 10
        var received: [Bool] = []
        far.onMessage = { received.append($0 == message) }
        far.onClose = { received.append($0 == nil) }
        near.close()
        scene.peers.run(.seconds(5))
        #expect(received.isEmpty)
        scene.peers.run(.seconds(3))
        #expect(received == [true, true])
    }

    @Test func aChannelOverAnUplinkNeedsNoRelay() throws {
        let scene = TunnelScene(relays: [])
        #expect(try scene.channel(from: west, to: shop).far.identity.uris == [PeerScene.uri(west)])
    }

    @Test func arbitraryFramesOfAnEdgeHarmNoOtherTunnel() throws {
        let scene = TunnelScene()
        #expect(scene.put(from: north, to: mill) == "")
        let session = try #require(scene.peers.cell(shop).keeper?.sessions.first)
        let frames: [TunnelFrame] = [
            .hello(isTrunk: true), .open(scene.accounts[mill], relays: 255), .open(scene.accounts[west], relays: 0),
            .accept, .data([1, 2, 3]), .data(.init(repeating: 0, count: TunnelFrame.streamWindow + 1)), .credit(.max),
            .received(.max), .retire, .close(TunnelEnd(.quota, "a\u{1B}b")),
        ]
        for frame in frames { #expect(try TunnelFrame.decode(frame.encoded) == frame) }
        var random = SeededGenerator(seed: 1)
        for _ in 0..<2_000 {
            var bytes = frames[random.below(frames.count)].encoded
            if random.chance(0.3) { bytes[random.below(bytes.count)] = UInt8(random.below(256)) }
            if random.chance(0.1) { bytes.removeLast() }
            guard (try? TunnelFrame.decode(bytes)) != nil else { continue }
            session.send(ChannelMessage(.tunnel, number: UInt64(random.below(12)), body: bytes))
            scene.peers.run(.milliseconds(2))
        }
        scene.peers.run(.seconds(30))
        #expect(scene.put(from: north, to: mill) == "")
        #expect(scene[west].relay.count == 0 && scene[west].inboundCount == 0)
        #expect(scene[east].relay.count == 1)
    }

    private func storm(_ seed: UInt64, _ faults: [FaultKind], seconds: Int) -> SimulationReport {
        let options = SimulationOptions(seed: seed, nodes: 5, duration: .seconds(seconds), faults: faults)
        return SimulationRun(options) { Scenario.forwarding(in: $0, cells: 5, isGossiping: true, hasTunnels: true) }
            .run()
    }

    @Test(arguments: TestScale.seeds(1, long: 5)) func stormsLoseNothingAndLetNothingCross(seed: UInt64) {
        #expect(storm(seed, FaultKind.ofEveryWorkload + [.lie], seconds: 900).violations == [])
    }

    @Test func lyingRelaysOnlyDelayEvents() {
        let report = storm(1, [.lie, .crash, .partition], seconds: 400)
        #expect(report.violations == [])
        #expect(report.figures["lies of relays", default: 0] > 0)
        #expect(report.faults[.crash, default: 0] > 0 && report.faults[.partition, default: 0] > 0)
    }

    @Test func gossipAboutManyEdgesEndsSoon() {
        let world = FleetWorld(cells: 3, edges: 450, seed: 1)
        #expect(world.converge() ?? .max <= 10)
        world.restartCell()
        #expect(world.converge() ?? .max <= 15)
    }
}
