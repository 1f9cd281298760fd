import TestSupport
import Testing

@Suite struct TenantKeyCellTests {
    @Test(.long) func aDisabledKeyPausesThroughAFailover() async throws {
        let nodes = (1...3).map { "west/west-\($0)=111122223333" }
        expectSuccess(try await runWithCluster("tenant_keys_cell.py", nodes, within: 300))
    }
}
