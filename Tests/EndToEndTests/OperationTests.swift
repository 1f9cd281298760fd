import Foundation
import TestSupport
import Testing

/// What operators do with a cell: its runbooks, drains, joins and the doctor.
extension LightNodeTests {
    @Suite struct OperationTests {
        /// The two cells mostly wait, so they run side by side.
        @Test(.long) func theRunbooksWorkAsWrittenWithAndWithoutGossip() async throws {
            async let plain = runWithCluster("cell_runbooks.py", members, within: 480)
            expectSuccess(try await runWithCluster("cell_runbooks.py", members, with: ["--gossip"], within: 480))
            expectSuccess(try await plain)
        }

        @Test func drainsAndJoinTokensHoldAcrossFailovers() async throws {
            expectSuccess(try await runWithCluster("cell_operations.py", members, within: 280))
        }

        @Test(.needsMounts, .needsNetworkNamespaces) func tokensAloneGrowACellAndAddAnother() async throws {
            expectSuccess(try await runWithOwnNodes("joining.py", within: 400))
        }

        @Test func theDoctorChecksOtherCellsAndEdges() async throws {
            let nodes = ["west", "east", "shop", "edge"].map { "\($0)/\($0)-1=*" }
            expectSuccess(try await runWithCluster("doctor.py", nodes))
        }
    }
}

extension NodeTests {
    @Suite struct CellUpgradeTests {
        @Test(.enabled(if: TestScale.isLong || Tools.formerBusbar != nil, "runs with deploy/test --long"))
        func aCellIsUpgradedFromTheLastReleaseUnderLoad() async throws {
            for former in try Tools.earlierReleases() {
                let result = try await runWithCluster("cell_upgrade.py", members, with: [former], within: 480)
                expectSuccess(result)
                reportFigures(result)
            }
        }
    }
}

private let members = (1...3).map { "west/west-\($0)=*" }

/// The manual's commands, as they are written.
@Suite struct ManualTests {
    @Test(arguments: ["platform", "forwarding", "edges", "mqtt"])
    func aTutorialPrintsWhatItSays(name: String) async throws {
        expectSuccess(
            try await runWithCluster(
                "tutorial.py",
                ["west/west-1=*"],
                with: ["docs/tutorials/\(name).md", try Tools.aws().path],
                within: 220
            )
        )
    }

    @Test(arguments: ["manual_examples.py", "manual_programs.py", "terminal.py"])
    func theExamplesWorkAsWritten(script: String) async throws {
        let busbar = try Tools.busbar().path
        expectSuccess(try await withNode { node in try node.run(script, [busbar]) })
    }

    @Test func theCommandReferenceIsCurrent() async throws {
        expectSuccess(try await runWithOwnNodes("command_reference.py"))
    }

    @Test func theOperationsAgreeWithAWSsAuthorizationReference() async throws {
        expectSuccess(try await runWithOwnNodes("authorization_reference.py"))
    }
}
