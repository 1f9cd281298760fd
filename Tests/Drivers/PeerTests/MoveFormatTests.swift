import Assembly
import EventModel
import MemoryPorts
import PeerProtocol
import Queues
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

    private func move() throws -> String {
        try scene.begin()
        scene.peers.run(.seconds(30))
        return try #require(scene.status?.text)
    }

    private func refusal(ofFormat format: UInt8) -> String? {
        var offer = scene.peers.cell(0).parts.moves.offer(for: scene.a)
        offer.services["store-format"] = format
        var refusal: String? = "no answer"
        scene.peers.cell(1).parts.moves.refusal(of: offer, for: scene.a) { refusal = $0 }
        scene.peers.run(.seconds(1))
        return refusal
    }

    @Test func onlyAnAccountWithLaterRowsWaitsForTheUpgradeOfAllMembers() throws {
        scene.peers.machines[1].store.faults.commonFormat = StoreMark.oldestMemberFormat
        let queues = scene.peers.cell(0).parts.router.queues
        let key = QueueKey(region: "us-east-1", account: scene.a, name: "pulled")
        queues.create(key, attributes: [.pull], tags: []) { _ in }
        scene.peers.run(.seconds(1))
        #expect(try move().contains("Upgrade all its members first") && scene.hosts == [0])
        queues.remove(key) { _ in }
        scene.peers.run(.seconds(1))
        #expect(try move().contains("has moved") && scene.hosts == [1])
    }

    @Test func aCellTakesOnlyTheFormatsThatItReads() {
        #expect(refusal(ofFormat: StoreMark.newestFormat) == nil)
        #expect(refusal(ofFormat: StoreMark.newestFormat + 1)?.contains("Upgrade all its members first") == true)
    }

    /// A cell of the last release may still have members of the one before.
    @Test func everyOfferNamesAFormat() {
        let offer = scene.peers.cell(0).parts.moves.offer(for: scene.a)
        #expect(offer.services["store-format"] == StoreMark.oldestMemberFormat)
    }

    @Test func theRefusalOfAnEarlierVersionNamesTheStep() {
        let refusal = "the cell lacks the service store-format, which the account uses. Upgrade it first"
        #expect(AccountMoves.explained(refusal).contains("a release before 0.6.0. Upgrade it to 0.6.0"))
    }
}
