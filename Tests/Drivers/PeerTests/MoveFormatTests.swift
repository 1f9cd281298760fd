import Assembly
import EventModel
import MemoryPorts
import PeerProtocol
import Router
import RuleCatalog
import ServiceKit
import Simulation
import StorePorts
import Testing

@testable import AccountMigration

/// Moves between cells of different versions.
@Suite struct MoveFormatTests {
    private let scene = AccountMoveScene()

    /// A paused rule needs format 7.
    private func setPaused(_ isPaused: Bool) {
        let rule = TaggedResource.rule("collect", scene.peers.bus(scene.a))
        let tag = EventModel.Tag(key: RulePause.tag, value: "\(isPaused)")
        scene.peers.cell(0).router.catalog.changeTags(of: rule, set: [tag], remove: []) { _ in }
        scene.peers.run(.seconds(1))
    }

    private func move() throws -> String {
        try scene.begin()
        scene.peers.run(.seconds(30))
        return try #require(scene.status?.text)
    }

    @Test func onlyAnAccountWithLaterRowsWaitsForTheUpgradeOfAllMembers() throws {
        scene.peers.machines[1].store.faults.commonFormat = StoreMark.oldestMemberFormat
        setPaused(true)
        var findings: MoveFindings?
        scene.peers.cell(0).parts.moves.check(scene.a, to: "c1") { findings = $0 }
        scene.peers.run(.seconds(2))
        #expect(findings?.obstacles.joined().contains("Upgrade all its members first") == true)
        #expect(try move().contains("Upgrade all its members first") && scene.hosts == [0])
        setPaused(false)
        #expect(try move().contains("has moved") && scene.hosts == [1])
    }

    @Test func aCellTakesOnlyTheFormatsThatItReads() throws {
        var offer = scene.peers.cell(0).parts.moves.offer(for: scene.a)
        offer.services["store-format"] = StoreMark.newestFormat + 1
        var refusal: String?
        scene.peers.cell(1).parts.moves.refusal(of: offer, for: scene.a) { refusal = $0 }
        scene.peers.run(.seconds(1))
        #expect(refusal?.contains("Upgrade all its members first") == true)
        setPaused(true)
        #expect(try move().contains("has moved") && scene.hosts == [1])
    }

    @Test func theFeaturesThatTheLastReleaseNamesAreAccepted() {
        var offer = scene.peers.cell(0).parts.moves.offer(for: scene.a)
        for name in ["quoted-paths", "networks", "remote-targets"] { offer.services[name] = 1 }
        var refusals: [String?] = []
        for _ in 0...1 {
            scene.peers.cell(1).parts.moves.refusal(of: offer, for: scene.a) { refusals.append($0) }
            offer.services["unknown"] = 1
            scene.peers.run(.seconds(1))
        }
        #expect(refusals.map { $0?.contains("lacks the service unknown") } == [nil, true])
    }

    @Test(arguments: [("missing-periods", "a release before 0.5.0"), ("store-format", "Upgrade all its members")])
    func theRefusalOfAnEarlierVersionNamesTheStep(service: String, step: String) {
        let refusal = "the cell lacks the service \(service), which the account uses. Upgrade it first"
        #expect(AccountMoves.explained(refusal).contains(step))
    }
}
