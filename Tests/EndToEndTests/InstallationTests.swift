import Foundation
import TestSupport
import Testing

extension ClientTests {
    /// What works without the files of the repository.
    @Suite struct InstallationTests {
        @Test func aDevelopmentNodeMakesItsOwnCertificate() async throws {
            expectSuccess(try await runWithOwnNodes("own_certificate.py"))
        }

        @Test(.needsMounts, .needsNetworkNamespaces) func theInstallationPageLeadsToACellThatCanBeRestored()
            async throws
        {
            expectSuccess(try await runWithOwnNodes("installation.py", within: 600))
        }

        @Test(.needsMounts, .needsNetworkNamespaces) func aRangeOfAccountsIsReservedForEdges() async throws {
            expectSuccess(try await runWithOwnNodes("edge_range.py", ["fresh"], within: 400))
        }

        @Test(.needsMounts, .needsNetworkNamespaces, .enabled(if: TestScale.isLong, "runs with --long"))
        func anInstallationChangesToARangeOfEdgeAccounts() async throws {
            expectSuccess(try await runWithOwnNodes("edge_range.py", ["changed"], within: 400))
        }

        @Test(.long, .needsMounts, .needsNetworkNamespaces) func aGatewayJoinsAnInstallation() async throws {
            expectSuccess(try await runWithOwnNodes("installed_gateway.py", within: 400))
        }

        @Test(.long, .needsMounts, .needsNetworkNamespaces) func cellsSpeakOnlyForTheAccountsThatTheyHost() async throws
        {
            expectSuccess(try await runWithOwnNodes("grants.py", within: 600))
        }

        @Test(.long, .needsMounts, .needsNetworkNamespaces) func everyCertificateOfAnInstallationRenewsUnderLoad()
            async throws
        {
            expectSuccess(try await runWithOwnNodes("installation.py", ["24"], within: 600))
        }

        /// Builds a small package, which takes half a minute.
        @Test(.long) func anotherPackageUsesTheEventPatterns() async throws {
            expectSuccess(try await runWithOwnNodes("event_pattern.py", within: 600))
        }

        @Test func everyCommandHasAManualPageWithItsOptions() async throws {
            expectSuccess(try await runWithOwnNodes("manual_pages.py"))
        }
    }
}
