import TestSupport
import Testing

private let members = (1...3).map { "west/west-\($0)=111122223333" }

/// Enrolled edges. The scripts mostly wait.
@Suite struct EnrollmentTests {
    @Test func tokensAndRevocationsHoldAcrossFailovers() async throws {
        expectSuccess(try await runWithCluster("edge_enrollment.py", members, with: ["failover"], within: 280))
    }

    @Test func certificatesAreRenewedAlsoAfterTheirExpiry() async throws {
        expectSuccess(try await runWithCluster("edge_enrollment.py", members, with: ["expiry"], within: 280))
    }

    @Test func wrongClocksAndAReplacementLoseNothing() async throws {
        expectSuccess(try await runWithCluster("edge_clock.py", members, within: 280))
    }

    @Test func theCentreNamesAndExaminesUnhealthyEdges() async throws {
        expectSuccess(try await runWithCluster("edge_health.py", members, within: 280))
    }

    @Test func anEdgeTakesItsTemplateBeforeItsBacklog() async throws {
        expectSuccess(try await runWithCluster("edge_agent.py", members, within: 400))
    }

    @Test func aRolloutConvergesThroughAFailover() async throws {
        let edges = "\(TestScale.count(3, long: 30))"
        expectSuccess(try await runWithCluster("fleet_rollout.py", members, with: [edges], within: 900))
    }

    @Test func aMeteredEdgeSendsLittle() async throws {
        expectSuccess(try await runWithCluster("metered_edge.py", members, within: 280))
    }

    @Test func aRestoreTakesNoRevocationBack() async throws {
        expectSuccess(try await runWithCluster("edge_enrollment.py", members, with: ["restore"], within: 280))
    }

    @Test(.enabled(if: TestScale.isLong, "runs with --long"))
    func aRevokedEdgeLosesItsUplinkAndTunnels() async throws {
        expectSuccess(try await runWithCluster("edge_enrollment.py", members, with: ["tunnel"], within: 280))
    }

    @Test(.enabled(if: TestScale.isLong, "runs with --long"), arguments: ["roots", "clones", "forgotten", "gift"])
    func anEdgeLosesNothingInItsOrdinaryLife(scenario: String) async throws {
        expectSuccess(try await runWithCluster("edge_enrollment.py", members, with: [scenario], within: 280))
    }
}

extension LightNodeTests {
    /// The script mostly waits, but its certificates must be renewed within twenty seconds.
    @Suite struct NodeCertificateTests {
        @Test(.long, .needsMounts, .needsNetworkNamespaces) func theyRenewUnderLoadAndAfterTheirExpiry() async throws {
            expectSuccess(try await runWithOwnNodes("node_renewal.py", within: 400))
        }
    }

    @Suite struct SharedMachinesTests {
        @Test func theCellsOfComposeSpreadLeadersAndAccounts() async throws {
            expectSuccess(try await runWithOwnNodes("shared_machines.py", ["compose"], within: 280))
        }

        @Test func theCellsOfKubernetesSpreadLeadersAndAccounts() async throws {
            expectSuccess(try await runWithOwnNodes("shared_machines.py", ["kubernetes"], within: 280))
        }
    }
}
