import TestSupport
import Testing

/// Scripts about what callers of AWS's APIs and of the last release expect.
@Suite(.serialized) struct CompatibilityTests {
    private let nodes = ["west/west-1=111122223333"]

    @Test(arguments: ["request_fields.py", "archive_commands.py"]) func script(name: String) async throws {
        expectSuccess(try await runWithCluster(name, nodes))
    }

    @Test(.enabled(if: TestScale.isLong || Tools.formerBusbar != nil, "runs with deploy/test --long"))
    func theLastReleaseKeepsTheOrderOfAGroup() async throws {
        for former in try Tools.earlierReleases() {
            expectSuccess(try await runWithCluster("fifo_between_releases.py", nodes, with: [former]))
        }
    }

    @Test(.enabled(if: TestScale.isLong || Tools.formerBusbar != nil, "runs with deploy/test --long"))
    func theLastReleaseLosesNoResidentMessage() async throws {
        for former in try Tools.earlierReleases() {
            expectSuccess(try await runWithOwnNodes("resident_messages.py", [former]))
        }
    }
}
