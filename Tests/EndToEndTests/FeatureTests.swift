import Foundation
import TestSupport
import Testing

/// Scripts that each try one feature with real nodes. They have no short deadlines, so other suites run beside them.
@Suite(.serialized) struct FeatureTests {
    /// Node names of the scripts with the accounts that their certificates cover.
    private static let forwarding = ["shop/shop-1=111122223333", "books/books-1=444455556666"]

    @Test func addressesThatAreNotAllowedGetNoConnection() async throws {
        expectSuccess(try await runWithOwnNodes("refused_addresses.py"))
    }

    @Test func aFailingDeviceHoldsUpOnlyItself() async throws {
        expectSuccess(try await runWithOwnNodes("ordered_webhook.py", within: 240))
    }

    @Test func archivesKeepEventsForTheirDays() async throws {
        expectSuccess(try await runWithOwnNodes("archives.py"))
    }

    @Test func changesAndRefusalsAreInTheAuditLog() async throws {
        expectSuccess(try await runWithOwnNodes("audit.py", [try Tools.aws().path]))
    }

    @Test(arguments: ["sessions.py", "web_identity.py"]) func clientsAssumeRoles(script: String) async throws {
        expectSuccess(try await runWithOwnNodes(script, within: 240))
    }

    @Test func tenantsManageTheirIdentities() async throws {
        expectSuccess(try await runWithOwnNodes("iam.py", within: 240))
    }

    @Test func anEventsWayIsATreeOfSpans() async throws {
        expectSuccess(try await runWithOwnNodes("traces.py"))
    }

    @Test func clientCertificatesBringCloudEvents() async throws {
        expectSuccess(try await runWithOwnNodes("client_certificates.py"))
    }

    @Test func deliveriesWithCertificates() async throws {
        let result = try await withNode(certificates: true) { node in try node.run("delivery.py") }
        expectSuccess(result)
    }

    @Test func missingServicesAreRefusedReadablyAndTheMapIsFiltered() async throws {
        let result = try await withNode { node in
            try node.run("missing_services.py", [try Tools.busbar().path, try Tools.aws().path])
        }
        expectSuccess(result)
    }

    @Test func cloudWatchHasTheFailuresOfARule() async throws {
        expectSuccess(try await runWithOwnNodes("cloudwatch.py", [try Tools.aws().path]))
    }

    @Test(.needsOldBoto3) func theBoto3OfDebian12ReadsCloudWatch() async throws {
        expectSuccess(try await runWithOwnNodes("cloudwatch.py", ["--old-boto3"]))
    }

    @Test func eventsCrossCellsWhereThePolicyAllows() async throws {
        expectSuccess(try await runWithCluster("forwarding.py", Self.forwarding))
    }

    @Test func theCauseIsExplainedWhenNothingArrived() async throws {
        let nodes = ["shop/shop-1=111122223333,777788889999", "books/books-1=444455556666"]
        expectSuccess(try await runWithCluster("explain.py", nodes))
    }

    private static let hops = [
        "west/west-1=111122223333", "east/east-1=444455556666", "shop/shop-1=100000000001",
        "depot/depot-1=100000000002",
    ]

    @Test func anEventIsExplainedThroughEdgesAndCells() async throws {
        expectSuccess(try await runWithCluster("explain_hops.py", Self.hops))
    }

    @Test(.enabled(if: TestScale.isLong || Tools.formerBusbar != nil, "runs with deploy/test --long"))
    func aHopOfTheLastReleaseIsExplainedOrNamed() async throws {
        for former in try Tools.earlierReleases() {
            expectSuccess(try await runWithCluster("explain_hops.py", Self.hops, with: [former]))
        }
    }

    @Test func aPartnerSendsToACustomerInAnotherCell() async throws {
        expectSuccess(try await runWithCluster("partners.py", ["west/west-1=*", "east/east-1=*"]))
    }

    @Test func aMoveNeedsTheSettingsThatTheAccountUses() async throws {
        expectSuccess(try await runWithCluster("move_checks.py", ["west/west-1=*", "east/east-1=*"]))
    }

    @Test func aDisabledKeyPausesThroughACrashAndAMove() async throws {
        expectSuccess(
            try await runWithCluster("tenant_keys.py", ["west/west-1=*", "east/east-1=*", "plain/plain-1=*"])
        )
    }

    @Test func pipesWaitForRemoteKeysAndReportsQuoteNoEncryptedData() async throws {
        expectSuccess(try await runWithCluster("tenant_keys_reports.py", ["west/west-1=*", "east/east-1=*"]))
    }

    @Test func aReloadDoesWhatItCan() async throws {
        let nodes = ["shop/shop-1=111122223333,222233334444", "books/books-1=444455556666"]
        expectSuccess(try await runWithCluster("reload.py", nodes))
    }

    @Test func aTenantCostsOneCommand() async throws {
        let nodes = ["edge/edge-1=111122223333,222233334444@o-a1b2c3", "central/central-1=*@*"]
        expectSuccess(try await runWithCluster("tenants.py", nodes))
    }

    @Test func twoCellsAreRestartedOneAfterTheOther() async throws {
        try await replaceProgram(try Tools.busbar().path)
    }

    /// `deploy/test --long` builds the last release, unless `BUSBAR_FORMER_BINARY` already names a program.
    @Test(.enabled(if: TestScale.isLong || Tools.formerBusbar != nil, "runs with deploy/test --long"))
    func twoCellsAreUpgradedFromTheLastRelease() async throws {
        for former in try Tools.earlierReleases() {
            let current = try Tools.busbar().path
            try #require(!FileManager.default.contentsEqual(atPath: former, andPath: current))
            try await replaceProgram(former)
        }
    }

    @Test(.enabled(if: TestScale.isLong || Tools.formerBusbar != nil, "runs with deploy/test --long"))
    func anAccountMovesFromAndToTheLastRelease() async throws {
        for former in try Tools.earlierReleases() {
            let nodes = ["west/west-1=*", "east/east-1=*"]
            expectSuccess(try await runWithCluster("move_between_releases.py", nodes, with: [former]))
        }
    }

    private func replaceProgram(_ former: String) async throws {
        let nodes = ["west/west-1=111122223333", "east/east-1=444455556666"]
        let result = try await runWithCluster("rolling_upgrade.py", nodes, with: [former], within: 240)
        expectSuccess(result)
        reportFigures(result)
    }

    @Test func aNodeIsRestoredFromABackupAndDrained() async throws {
        let result = try await runWithCluster("backup.py", Self.forwarding)
        expectSuccess(result)
        reportFigures(result)
    }
}
