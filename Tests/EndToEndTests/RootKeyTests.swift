import Foundation
import TestSupport
import Testing

extension ClientTests {
    @Suite struct RootKeyTests {
        private static let nodes = (1...3).map { "west/west-\($0)=111122223333" }

        @Test func aStoreOpensOnlyWithItsRootKey() async throws {
            expectSuccess(try await runWithCluster("root_key.py", Self.nodes, within: 240))
        }

        @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"))
        func onlyAMemberWithTheRootKeyLeads() async throws {
            expectSuccess(try await runWithCluster("root_key_cell.py", Self.nodes, within: 360))
        }

        @Test(
            .enabled(if: TestScale.isLong, "runs with deploy/test --long"),
            .enabled(if: Tools.moto != nil, "no moto: deploy/test installs it")
        )
        func kmsHoldsTheRootKey() async throws {
            expectSuccess(
                try await runWithCluster("root_key_kms.py", Self.nodes, with: [try #require(Tools.moto).path])
            )
        }

        @Test(
            .enabled(if: TestScale.isLong, "runs with deploy/test --long"),
            .enabled(if: !TestScale.isLong || Tools.vault != nil, "no Vault: set BUSBAR_VAULT, or install micromamba")
        )
        func vaultHoldsTheRootKey() async throws {
            let vault = try #require(Tools.vault)
            expectSuccess(try await runWithCluster("root_key_vault.py", Self.nodes, with: [vault], within: 240))
        }
    }
}
