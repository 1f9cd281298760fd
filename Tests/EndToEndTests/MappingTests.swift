import TestSupport
import Testing

extension LightNodeTests {
    /// Event source mappings with real workers.
    @Suite struct MappingTests {
        @Test(.enabled(if: Tools.webhooksPython != nil, "no Powertools: deploy/test installs them"))
        func theGuideAndPowertoolsWork() async throws {
            let python = try #require(Tools.webhooksPython)
            expectSuccess(try await runWithCluster("mappings.py", ["west/west-1=111122223333"], with: [python]))
        }

        @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"))
        func faultsLoseNothingAndKeepTheOrder() async throws {
            expectSuccess(try await runWithCluster("mappings_faults.py", ["west/west-1=*"], within: 400))
        }
    }
}
