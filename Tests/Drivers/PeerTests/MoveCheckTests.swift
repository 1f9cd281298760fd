import Assembly
import Cluster
import EventModel
import Router
import Simulation
import Testing

@testable import AccountMigration

/// The receiver of a move must have the settings that the account needs.
@Suite struct MoveCheckTests {
    private let scene = AccountMoveScene()

    private func moves(_ index: Int) -> AccountMoves { scene.peers.cell(index).parts.moves }

    private func accept(_ regions: [String], on index: Int) {
        scene.peers.adjust = { [former = scene.peers.adjust] cell, plan in
            former(cell, &plan)
            if cell == index { plan.regions = regions }
        }
        scene.peers.restartAll()
    }

    private func check() throws -> MoveFindings {
        var findings: MoveFindings?
        moves(0).check(scene.a, to: "c1") { findings = $0 }
        scene.peers.run(.seconds(2))
        return try #require(findings)
    }

    @Test(arguments: [false, true]) func aMissingRegionKeepsTheAccountUnlessForced(force: Bool) throws {
        accept(["eu-west-1", "us-east-1", "us-west-2"], on: 0)
        accept(["eu-west-1"], on: 1)
        #expect(try check().gaps == ["`regions` lacks us-east-1"])
        try moves(0).move(scene.a, to: "c1", force: force)
        scene.peers.run(.seconds(30))
        let status = try #require(scene.status)
        #expect(status.isOver && scene.hosts == [force ? 1 : 0])
        #expect((force ? status.warnings.joined() : status.text).contains("`regions` lacks us-east-1"))
    }

    @Test func aDryRunFindsTheRefusalsOfAnOfferAndMovesNothing() throws {
        for index in 0...1 { accept(["us-east-1"], on: index) }
        let findings = try check()
        #expect(findings.obstacles + findings.gaps + findings.warnings == [])
        scene.peers.host([scene.a, scene.b], on: 1)
        #expect(try check().obstacles.joined().contains("already") && scene.status == nil)
    }

    @Test func aMoveToACellWithoutABackupWarnsAndGoesOn() throws {
        moves(0).hasOffsiteBackup = { true }
        moves(1).hasOffsiteBackup = { true }
        #expect(try check() == MoveFindings())
        moves(1).hasOffsiteBackup = { false }
        #expect(try check().warnings.joined().contains("has no offsite backup"))
        try moves(0).move(scene.a, to: "c1")
        scene.peers.run(.seconds(30))
        #expect(scene.hosts == [1] && scene.status?.warnings.joined().contains("has no offsite backup") == true)
    }

    @Test func aRequirementThatTheReceiverDoesNotKnowIsAWarning() throws {
        let future = CellRequirement("future", needs: { _ in ["on"] }) { _, _ in nil }
        let router = scene.peers.cell(0).router
        let later = AccountMoves(
            router,
            keeper: scene.keepers[0],
            requirements: [future],
            findCell: moves(0).findCell,
            isGone: moves(0).isGone
        )
        try later.move(scene.a, to: "c1")
        scene.peers.run(.seconds(30))
        #expect(scene.hosts == [1])
        #expect(later.status(of: scene.a)?.warnings.joined().contains("could not be checked") == true)
    }
}
