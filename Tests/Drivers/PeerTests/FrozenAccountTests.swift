import AccountMigration
import Assembly
import EventModel
import Simulation
import Testing

/// What an operator learns of an account whose move was interrupted.
@Suite struct FrozenAccountTests {
    private final class Findings {
        var all: [FrozenAccount] = []
    }

    private func watch(_ scene: AccountMoveScene) -> Findings {
        let findings = Findings()
        scene.peers.cell(0).parts.moves.onFrozen = { findings.all.append($0) }
        return findings
    }

    @Test func anAccountWhoseMoveWasInterruptedIsToldOfUntilItIsServed() throws {
        let scene = AccountMoveScene()
        let moves = scene.peers.cell(0).parts.moves
        let findings = watch(scene)
        #expect(moves.frozen == [])
        try scene.freeze()
        #expect(moves.frozen == [scene.a])
        scene.peers.crash(1)
        scene.peers.run(.seconds(300))
        #expect(moves.frozen == [scene.a])
        let finding = try #require(findings.all.first)
        #expect(finding.account == scene.a && finding.cell == "c1")
        #expect(finding.state.contains("waiting for cell c1"), "\(finding.state)")
        #expect(finding.advice.contains("busbar account move \(scene.a) --undo"), "\(finding.advice)")
        #expect(findings.all.count == 1)
        scene.peers.run(.seconds(3_600))
        #expect(findings.all.count == 2, "again after an hour")
        try moves.undo(scene.a)
        scene.peers.run(.seconds(120))
        #expect(moves.frozen == [] && scene.hosts == [0])
        scene.peers.run(.seconds(7_200))
        #expect(findings.all.count == 2)
    }

    @Test func theNodeKnowsAfterARestartWhatIsFrozen() throws {
        let scene = AccountMoveScene()
        try scene.freeze()
        scene.peers.crash(1)
        scene.peers.crash(0)
        scene.peers.restart(0)
        let findings = watch(scene)
        scene.peers.run(.seconds(300))
        #expect(scene.peers.cell(0).parts.moves.frozen == [scene.a])
        #expect(findings.all.map(\.account) == [scene.a])
        scene.peers.restart(1)
        scene.peers.run(.seconds(400))
        #expect(scene.peers.cell(0).parts.moves.frozen == [] && scene.hosts == [1])
    }

    @Test func aMoveThatGoesOnIsNotToldOf() throws {
        let scene = AccountMoveScene()
        let findings = watch(scene)
        scene.send(40)
        try scene.begin()
        scene.peers.run(.seconds(600))
        #expect(scene.hosts == [1])
        #expect(findings.all.isEmpty)
    }
}
