import TestSupport
import Testing

extension ClientTests {
    /// Webhook sources with the libraries of real senders, and with MinIO.
    @Suite(.enabled(if: Tools.webhooksPython != nil, "no webhook libraries: deploy/test installs them"))
    struct WebhookSourceTests {
        private static let nodes = ["west/west-1=111122223333"]

        @Test func theRecipesOfTheGuidesWork() async throws {
            let python = try #require(Tools.webhooksPython)
            expectSuccess(try await runWithCluster("sources.py", Self.nodes, with: [python]))
        }

        @Test(
            .enabled(if: TestScale.isLong, "runs with deploy/test --long"),
            .enabled(if: !TestScale.isLong || Tools.minio != nil, "no MinIO: set BUSBAR_MINIO, or install micromamba")
        )
        func minIOFiresRulesWrittenForS3() async throws {
            let programs = [try #require(Tools.webhooksPython), try #require(Tools.minio)]
            expectSuccess(try await runWithCluster("sources_minio.py", Self.nodes, with: programs, within: 240))
        }
    }
}

extension LightNodeTests {
    @Suite struct WebhookSourceTests {
        @Test func aDeliveryMakesOneEventAcrossAMoveAndAFailover() async throws {
            expectSuccess(try await runWithCluster("sources_cell.py", ["west/west-1=*"], within: 240))
        }
    }
}
