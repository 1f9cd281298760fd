import EventModel
import PeerProtocol
import Router
import SansIO
import Simulation
import Testing

/// The frames of other cells are work of the accounts that they are for.
@Suite struct FrameTurnsTests {
    @Test(arguments: [false, true]) func aFloodOfFramesWaitsOnlyBesideOtherAccounts(isShared: Bool) throws {
        let (scene, a, b) = (PeerScene(), PeerScene.a, PeerScene.b)
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        let (receiver, turns) = (scene.cell(1).receiver, scene.machines[1].turns)
        if isShared { turns.run(for: WorkOwner(accountNumber: 1), as: "call") {} }
        let before = turns.nanoseconds(of: .account(b))
        var verdicts: [PeerVerdict] = []
        for number in 1...100 as ClosedRange<UInt64> {
            let frame = ForwardFrame.encode([try #require(scene.entry(number))], origin: 1)
            receiver.handle(frame, from: scene.machines[0].certificate.identity) { verdicts += $0.verdicts }
        }
        let entered = scene.cell(1).router.statistics.peers.entries
        #expect(isShared ? entered <= 10 : entered == 100)
        scene.run(.seconds(1))
        #expect(verdicts == Array(repeating: .accepted, count: 100))
        #expect(turns.nanoseconds(of: .account(b)) - before >= 100 * 100_000)
        #expect(turns.nanoseconds(of: .account(a)) == 0, "the cell does not host the sender")
    }
}
