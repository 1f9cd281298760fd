import Foundation
import TestSupport
import Testing

extension NodeTests {
    /// Several nodes, each a process of its own.
    @Suite struct ClusterTests {
        /// Node names of the scripts with the accounts that their certificates cover.
        private static let forwarding = ["shop/shop-1=111122223333", "books/books-1=444455556666"]
        private static let chain = [
            "edge/edge-1=111122223333", "central/central-1=444455556666", "partner/partner-1=777788889999",
        ]
        private static let ten = (0..<10).map { "cell-\($0)/node-\($0)=10000000000\($0)" }

        @Test func anEdgeSendsAndReceivesThroughWhatItDials() async throws {
            let result = try await runWithCluster("edge.py", Self.chain)
            expectSuccess(result)
            reportFigures(result)
        }

        @Test func aTenantIsAddedUsedMovedAndRemovedByFiveCommands() async throws {
            let nodes = ["west/west-1=*", "east/east-1=*", "edge/edge-1=111122223333", "other/other-1=*"]
            let result = try await runWithCluster("tenant_life.py", nodes, with: [try Tools.aws().path])
            expectSuccess(result)
            reportFigures(result)
        }

        @Test(.enabled(if: TestScale.isLong, "runs with --long"), arguments: ["1800", "4000"])
        func aThinLinkCarriesALargeEventOnce(roundTrip: String) async throws {
            let result = try await runWithCluster(
                "thin_link.py",
                Self.chain,
                with: ["32", roundTrip, "250"],
                within: 500
            )
            expectSuccess(result)
            reportFigures(result)
        }

        @Test func aSlowLinkHasBatchesCompressedAndEventsIntact() async throws {
            let result = try await runWithCluster("slow_link.py", Self.forwarding, within: 240)
            expectSuccess(result)
            reportFigures(result)
        }

        @Test func acknowledgedEventsSurviveTheDeathOfAnyNode() async throws {
            let result = try await runWithCluster("crash_rounds.py", Self.chain, within: 300)
            expectSuccess(result)
            reportFigures(result)
        }

        @Test func aNodeFollowsSignalsBeforeItServes() async throws {
            expectSuccess(try await runWithCluster("early_signals.py", ["shop/shop-1=111122223333"]))
        }

        @Test func tenNodesNoticeADeathAndForgiveAPause() async throws {
            let result = try await runWithCluster("membership.py", Self.ten, within: 240)
            expectSuccess(result)
            reportFigures(result)
        }

        @Test func aClockThatIsSetWrongRaisesAnAlarmUntilItIsRight() async throws {
            let result = try await runWithCluster("clock_alarm.py", Array(Self.ten.prefix(3)))
            expectSuccess(result)
            reportFigures(result)
        }
    }
}
