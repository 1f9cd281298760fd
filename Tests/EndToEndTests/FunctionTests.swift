import Foundation
import Testing

extension LightNodeTests {
    /// Rules that invoke programs, through `busbar function run`.
    @Suite struct FunctionTests {
        @Test func programsRunTheEventsOfRules() async throws {
            let result = try await withNode { node in try node.run("functions.py", [try Tools.busbar().path]) }
            expectSuccess(result)
        }

        @Test(arguments: ["deployed_functions.py", "deployed_worker.py"])
        func workersRunDeployedCode(script: String) async throws {
            expectSuccess(try await runWithOwnNodes(script, within: 240))
        }

        @Test(.needsMounts, arguments: ["bubblewrap", "plain"])
        func functionsDoNotReachEachOther(host: String) async throws {
            expectSuccess(try await runWithOwnNodes("function_isolation.py", [host]))
        }

        @Test func logGroupsGetOutputAndEvents() async throws {
            expectSuccess(try await runWithOwnNodes("log_groups.py", within: 240))
        }

        @Test(
            .long,
            .enabled(if: OldCommand.found != nil, "the aws command of Debian 12 is not here: deploy/test fetches it")
        )
        func logsCanBeTailed() async throws {
            expectSuccess(try await runWithOwnNodes("log_groups.py", try #require(OldCommand.found), within: 240))
        }

        @Test(.long) func largeZipsPassStandbysAndGateways() async throws {
            expectSuccess(try await runWithOwnNodes("function_uploads.py", within: 900))
        }

        @Test(
            .long,
            .enabled(
                if: Tools.onPath("terraform") != nil && Tools.terraformMirror != nil,
                "terraform, or a local mirror of its AWS provider, is not on this machine"
            ),
            .disabled(
                if: ProcessInfo.processInfo.environment["BUSBAR_CLOCK_AHEAD_DAYS"] != nil,
                "terraform bypasses the C library's clock, and so BUSBAR_CLOCK_AHEAD_DAYS"
            )
        )
        func terraformManagesAFunction() async throws {
            let arguments = [try #require(Tools.onPath("terraform")), try #require(Tools.terraformMirror).path]
            expectSuccess(try await runWithOwnNodes("function_terraform.py", arguments, within: 900))
        }

        @Test func aURLRunsAFunction() async throws {
            let result = try await withNode { node in try node.run("function_url.py", [try Tools.busbar().path]) }
            expectSuccess(result)
        }

        @Test(.enabled(if: Tools.lambdaPython != nil, "no Python with awslambdaric: deploy/test installs one"))
        func handlersOfAWSRunUnchanged() async throws {
            let python = try #require(Tools.lambdaPython).path
            let result = try await withNode { node in
                try node.run("functions.py", [try Tools.busbar().path, python])
            }
            expectSuccess(result)
        }
    }
}
