import Foundation
import Testing

extension LightNodeTests {
    /// Rules that invoke programs, through `busbar function run`.
    @Suite struct FunctionTests {
        @Test func programsRunTheEventsOfRules() async throws {
            let result = try await withNode { node in try node.run("functions.py", [try Tools.busbar().path]) }
            expectSuccess(result)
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
