import Delivery
import EventModel
import Simulation
import Testing

@testable import Router
@testable import RuleCatalog

@Suite struct PipeGateTests {
    @Test func staysClosedWhileTheAccountOfALocalBusMoves() throws {
        let scene = AccountMoveScene()
        scene.peers.putRule("on", on: scene.peers.bus(scene.a), of: 0, to: scene.peers.bus(scene.a, "other").arn)
        try scene.freeze()
        let router = scene.peers.cell(0).router
        let kinds = router.catalog.state.index.revisions(of: scene.a).compactMap { router.targets.target($0) }
        let bus = try #require(kinds.first { $0 is LocalBusTarget })
        let waiting = DeliveryFailure(code: "THROTTLING", message: "Account \(scene.a) is moving.", isRetryable: true)
        #expect(PipeGate().poll(bus, source: "s", detailType: "t", in: router.context) == .failure(waiting))
    }
}
