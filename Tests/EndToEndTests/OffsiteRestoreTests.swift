import TestSupport
import Testing

extension ClientTests {
    @Suite struct OffsiteRestoreTests {
        @Test(.long, .needsMounts, .needsNetworkNamespaces, arguments: ["cell", "single"])
        func aBucketIsRehearsedFollowedAndRestoredToAnEarlierTime(kind: String) async throws {
            expectSuccess(try await runWithOwnNodes("offsite_restore.py", [kind], within: 600))
        }

        @Test(.long, .needsMounts, .needsNetworkNamespaces, arguments: ["cell", "single"])
        func aBackupFromADirectoryStaysOutOfTheBucketUntilItIsPromoted(kind: String) async throws {
            expectSuccess(try await runWithOwnNodes("offsite_directory.py", [kind], within: 600))
        }
    }
}
