import Testing

/// The limits for the input of one tenant, with real nodes.
@Suite(.serialized) struct TenantLimitTests {
    @Test func aNodeWithOneGigabyteServesOthersAtEveryLimit() async throws {
        expectSuccess(try await runWithOwnNodes("tenant_limits.py", within: 300))
    }

    @Test func anEdgeStaysWithinItsMemoryAndItsDescriptors() async throws {
        let result = try await runWithCluster("small_node.py", ["central/central-1=*", "edge/edge-1=*"], within: 280)
        expectSuccess(result)
    }

    @Test func whatIsAcknowledgedLoadsAgainAndMoves() async throws {
        expectSuccess(try await runWithCluster("round_trip.py", ["west/west-1=*", "east/east-1=*"], with: ["1"]))
    }
}
