import Foundation
import TestSupport
import Testing

extension NodeTests {
    /// A cell of three nodes, each a process of its own.
    @Suite struct CellTests {
        /// `BUSBAR_ROUNDS=60` kills the active member 60 times, and `BUSBAR_GAP=3` allows three seconds for each takeover.
        @Test func nothingIsLostWhileMembersFail() async throws {
            try await runWithCell("cell.py", within: 1_800)
        }

        @Test func aLoneNodeBecomesACellAndAloneAgain() async throws {
            try await runWithCell("cell_forming.py", within: 480)
        }

        @Test func membersNoticeDisksThatFailOrGoBackInTime() async throws {
            try await runWithCell("cell_disks.py", within: 240)
        }

        /// `BUSBAR_FAULTS=56` applies every fault to every kind of file.
        @Test func aCorruptMemberHealsFromTheOthers() async throws {
            try await runWithCell("cell_corruption.py", within: 1_200)
        }

        @Test(.needsMounts, .needsNetworkNamespaces) func nothingIsLostWhileLinksAndDisksFail() async throws {
            try await runWithCell("cell_network.py", within: 600)
        }
    }
}

extension LightNodeTests {
    /// A cell of three nodes without load.
    @Suite struct CellTests {
        @Test func theLastOfThreeMachinesGoesOnAlone() async throws {
            try await runWithCell("cell_last.py", within: 240)
        }

        @Test func aRestoreGivesTheReportedRecoveryPoint() async throws {
            try await runWithCell("offsite_upload.py", within: 360)
        }

        @Test(.long) func noLeaderOfARestoredCellUploadsBeforeItsPromotion() async throws {
            try await runWithCell("offsite_directory_cell.py", within: 360)
        }

        @Test func aPromotedCopySupersedesAllMembers() async throws {
            try await runWithCell("promotion.py", within: 240)
        }

        @Test func accountsAndKeysFollowTheCell() async throws {
            try await runWithCell("cell_tenants.py", within: 240)
        }

        @Test func aFailoverChangesNoSettingKeyOrRevocation() async throws {
            try await runWithCell("cell_state.py", within: 300)
        }

        @Test func anAccountMovesInAndOutAcrossFailovers() async throws {
            try await runWithCell("cell_moves.py", accounts: "*", within: 240)
        }

        @Test func sessionsCrossCellsAndSurviveAMoveAndAFailover() async throws {
            try await runWithCell("cell_sessions.py", accounts: "*", within: 240)
        }

        @Test func aPurgeDeletesATenantOnAllMembers() async throws {
            try await runWithCell("tenant_purge.py", accounts: "*", within: 240)
        }

        @Test func anUnfitMemberCostsNoData() async throws {
            try await runWithCell("cell_fitness.py", within: 360)
        }

        @Test func aMistakeIsTakenBackWithABackupAndTheLog() async throws {
            try await runWithCell("cell_history.py", accounts: "*", within: 240)
        }

        @Test func anEventIsExplainedAfterATakeover() async throws {
            try await runWithCell("cell_explain.py", within: 240)
        }
    }
}

private func runWithCell(_ script: String, accounts: String = "111122223333", within seconds: TimeInterval) async throws
{
    let result = try await runWithCluster(script, (1...3).map { "west/west-\($0)=\(accounts)" }, within: seconds)
    expectSuccess(result)
    reportFigures(result)
}
