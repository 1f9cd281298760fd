import Assembly
import Cluster
import EventModel
import Membership
import PeerProtocol
import Router
import RuleCatalog
import ServiceKit
import Simulation
import Testing

@testable import AccountMigration

/// The offsite backups of two cells must agree on who hosts an account, whenever they end.
@Suite struct MoveBackupTests {
    private final class Grantor: MoveGrantor {
        var onGrant: () -> Void = {}

        func grant(
            _ account: AccountID,
            to cell: CellIdentity,
            isDryRun: Bool,
            completion: @escaping (Result<[String]?, MoveFault>) -> Void
        ) {
            onGrant()
            completion(.success([]))
        }
    }

    private let scene = AccountMoveScene()

    private func moves(_ index: Int) -> AccountMoves { scene.peers.cell(index).parts.moves }

    private func step(_ index: Int) -> String {
        switch scene.peers.cell(index).router.catalog.state.moves[scene.a] {
        case .departure(let departure, _)?: departure.phase.rawValue
        case .arrival(let arrival, _)?: arrival.isCommitted ? "committed" : "copying"
        case .purge?, nil: "none"
        }
    }

    @Test func eachDecisiveStepIsInTheBackupBeforeTheOtherCellTakesTheNext() throws {
        var held: [(cell: Int, release: () -> Void)] = []
        for index in 0...1 { moves(index).awaitBackup = { held.append((index, $0)) } }
        try scene.begin()
        var seen: [String] = []
        for _ in 0..<5 {
            scene.peers.run(.seconds(5))
            seen.append("\(step(0)) \(step(1)), waiting: \(held.map(\.cell))")
            held.popLast()?.release()
        }
        #expect(
            seen == [
                "committing copying, waiting: [0]", "committing committed, waiting: [1]",
                "leaving committed, waiting: [0]", "leaving none, waiting: [1]", "none none, waiting: []",
            ]
        )
        #expect(scene.hosts == [1] && scene.status?.isMoved == true)
    }

    @Test func aMoveThatHasLostItsGrantAsksForItAgain() throws {
        var release: (() -> Void)?
        moves(0).awaitBackup = { release = $0 }
        try scene.begin()
        scene.peers.run(.seconds(5))
        moves(0).awaitBackup = { $0() }
        scene.peers.renew(1, for: [scene.b])
        let grantor = Grantor()
        grantor.onGrant = { [scene] in scene.peers.renew(1, for: [scene.a, scene.b]) }
        moves(0).grantor = grantor
        scene.peers.run(.seconds(5))
        #expect(scene.hosts == [])
        release?()
        withExtendedLifetime(grantor) { scene.peers.run(.seconds(30)) }
        #expect(scene.hosts.count == 1 && scene.status?.isOver == true)
    }
}
