import Foundation
import TestSupport
import Testing

/// Scripts about what callers of AWS's APIs and of the last release expect.
@Suite(.serialized) struct CompatibilityTests {
    private let nodes = ["west/west-1=111122223333"]

    @Test(arguments: ["request_fields.py", "archive_commands.py"]) func script(name: String) async throws {
        expectSuccess(try await runWithCluster(name, nodes))
    }

    @Test func everyResponseFieldIsClassified() async throws {
        expectSuccess(try await runWithOwnNodes("response_fields.py"))
    }

    @Test(.enabled(if: Tools.lambdaPython != nil, "no Python with awslambdaric: deploy/test installs one"))
    func ordinaryLambdaCodeRuns() async throws {
        let arguments = [try #require(Tools.lambdaPython).path] + [Tools.formerBusbar].compactMap(\.self)
        expectSuccess(try await runWithOwnNodes("function_runtimes.py", arguments, within: 240))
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
