import Assembly
import EventModel
import MemoryNode
import PeerProtocol
import Router
import ServiceKit
import Simulation
import Testing

@testable import AccountMigration

/// No move waits for a cell that is retired, or that an operator has given up.
@Suite struct GoneCellMoveTests {
    private final class Retired { var cells: Set<String> = [] }

    private let scene = AccountMoveScene()
    private let retired = Retired()

    init() {
        scene.peers.use { [retired] _, environment in
            environment.goneCells = { name in retired.cells.contains { name == $0 || name.hasSuffix("/" + $0) } }
        }
        scene.peers.run(.seconds(5))
        scene.send(10)
        scene.peers.run(.seconds(5))
    }

    private func moves(_ index: Int) -> AccountMoves { scene.peers.cell(index).parts.moves }

    private func record(_ index: Int) -> MoveRecord? { scene.peers.cell(index).router.catalog.state.moves[scene.a] }

    /// Begins the move, and holds it at one of its waits for a backup: 1 before the commit, 2 after it, 3 after the removal.
    /// Returns what lets it go on.
    private func hold(at step: Int) throws -> () -> Void {
        var (count, held): (Int, (() -> Void)?) = (0, nil)
        for index in 0...1 {
            moves(index).awaitBackup = { next in
                count += 1
                if count == step { held = next } else { next() }
            }
        }
        try scene.begin()
        scene.peers.run(.seconds(5))
        return try #require(held)
    }

    /// Loses the destination while the account is copied (0), or at a step of ``hold(at:)``.
    private func loseDestination(at step: Int) throws {
        if step == 0 { try scene.freeze() }
        let release = step == 0 ? nil : try hold(at: step)
        scene.peers.crash(1)
        if step != 2 { release?() }
        scene.peers.run(.seconds(100))
        #expect(scene.hosts == [] && scene.status?.isOver == false)
    }

    private func expectServedAtTheSource() {
        #expect(scene.hosts == [0] && record(0) == nil)
        #expect(scene.status?.isOver == true && scene.status?.isMoved == false)
        scene.peers.claim([scene.a], by: 0)
        scene.send(5)
        scene.peers.run(.seconds(300))
        #expect(scene.differences(on: 0).missing == [])
    }

    @Test(arguments: 0...2, [false, true]) func theSourceServesAgain(step: Int, restarts: Bool) throws {
        try loseDestination(at: step)
        if restarts { scene.peers.crash(0) }
        retired.cells = ["c1"]
        if restarts { scene.peers.restart(0) }
        scene.peers.run(.seconds(3))
        #expect(scene.status?.text.contains("cell c1 is retired") == true)
        expectServedAtTheSource()
        #expect(throws: MoveFault.self) { try scene.begin() }
    }

    @Test func aRequestInFlightDelaysNothing() throws {
        let release = try hold(at: 2)
        scene.peers.run(.seconds(10))
        #expect(scene.status?.text == "waiting for cell c1: it has not responded yet")
        retired.cells = ["c1"]
        scene.peers.run(.seconds(2))
        #expect(record(0) == nil)
        // The late response must not make the source remove the account.
        release()
        scene.peers.run(.seconds(5))
        scene.peers.crash(1)
        expectServedAtTheSource()
    }

    @Test func anUndoSaysWhatItWaitsForAndCanBeForced() throws {
        try loseDestination(at: 1)
        try moves(0).undo(scene.a)
        scene.peers.run(.seconds(100))
        let advice = moves(0).advice(on: scene.a).joined()
        #expect(scene.hosts == [] && advice.contains("`busbar cell retire c1`") && advice.contains("--undo --force"))
        try moves(0).abandonDeparture(of: scene.a)
        scene.peers.run(.seconds(3))
        expectServedAtTheSource()
        #expect(moves(0).advice(on: scene.a) == [])
    }

    @Test(arguments: [false, true]) func aSourceThatHasRemovedTheAccountForgetsTheMove(isForced: Bool) throws {
        try loseDestination(at: 3)
        #expect(moves(0).advice(on: scene.a).joined().contains("which has the account"))
        if isForced { try moves(0).abandonDeparture(of: scene.a) } else { retired.cells = ["c1"] }
        scene.peers.run(.seconds(3))
        #expect(record(0) == nil && scene.status?.isOver == true && scene.status?.isMoved == true)
    }

    @Test(arguments: 1...3, ["retired", "restarted", "forced"])
    func theDestinationKeepsOnlyACommittedAccount(step: Int, how: String) throws {
        _ = try hold(at: step)
        scene.peers.crash(0)
        scene.peers.run(.seconds(30))
        #expect(moves(1).purges.obstacle(for: scene.a) != nil)
        var isAcknowledged = false
        if how == "forced" {
            moves(1).abandonArrival(of: scene.a) { isAcknowledged = true }
        } else {
            retired.cells = ["c0"]
        }
        if how == "restarted" {
            scene.peers.crash(1)
            scene.peers.restart(1)
        }
        scene.peers.run(.seconds(5))
        #expect(
            record(1) == nil && moves(1).purges.obstacle(for: scene.a) == nil && isAcknowledged == (how == "forced")
        )
        guard step > 1 else {
            #expect(scene.hosts == [] && scene.peers.cell(1).router.durableServices.inventory(of: scene.a).isEmpty)
            return
        }
        #expect(scene.hosts == [1] && moves(1).obstacle(toLeaving: scene.a, for: "c2") == nil)
        #expect(scene.differences(on: 1).missing == [])
    }
}
