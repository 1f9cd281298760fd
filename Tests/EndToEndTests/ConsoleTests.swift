import TestSupport
import Testing

extension ClientTests {
    @Suite struct ConsoleTests {
        private static let nodes = ["west/west-1=*"]

        @Test func tenantsAreIsolatedAndSessionsAreLimited() async throws {
            expectSuccess(try await runWithCluster("console_api.py", Self.nodes))
        }

        @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"))
        func chromiumManagesSourcesAndShowsFunctions() async throws {
            expectSuccess(try await runWithCluster("console_sources.py", Self.nodes, within: 600))
        }

        @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"))
        func chromiumManagesSchedulesArchivesAndPipes() async throws {
            expectSuccess(try await runWithCluster("console_timed.py", Self.nodes, within: 600))
        }

        @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"))
        func chromiumRoutesAnEventToAWebhook() async throws {
            expectSuccess(try await runWithCluster("console_webhooks.py", Self.nodes, within: 600))
        }

        @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"))
        func chromiumFindsAndFixesALostEvent() async throws {
            expectSuccess(try await runWithCluster("console_browser.py", Self.nodes, within: 600))
        }

        @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"))
        func chromiumAppliesRemediesMakesRulesAndSharesABus() async throws {
            expectSuccess(try await runWithCluster("console_remedies.py", Self.nodes, within: 600))
        }

        @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"))
        func anArchiveIsSearchedThroughAStandbyAndAGateway() async throws {
            expectSuccess(try await runWithCluster("archive_search.py", Self.nodes, within: 300))
        }
    }
}
