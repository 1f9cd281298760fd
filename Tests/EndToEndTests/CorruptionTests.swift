import Testing

/// Whole nodes whose stores have corrupt files.
@Suite struct CorruptionTests {
    private static let members = (1...3).map { "west/west-\($0)=111122223333" }

    @Test func aSingleNodeReportsCorruptionAndIsRepaired() async throws {
        expectSuccess(try await runWithCluster("corruption.py", Self.members, within: 300))
    }
}
