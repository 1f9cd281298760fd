import Foundation
import Testing

extension ClientTests {
    /// Queues over the query protocol (spec: control §13.1).
    @Suite struct QueryProtocolTests {
        @Test func aCurrentClientWithTheOldNames() async throws {
            expectSuccess(try await withNode { node in try node.run("queues_query.py") })
        }

        @Test(.needsOldBoto3)
        func theClientOfDebian12() async throws {
            let client = try #require(OldClient.found)
            let result = try await withNode { node in
                let script = Tools.scripts.appendingPathComponent("queues_query.py").path
                let environment = node.environment.merging(client.environment) { $1 }
                let child = try ChildProcess(client.python, ["-u", script], environment: environment)
                try child.closeInput()
                return try child.wait(within: 120)
            }
            expectSuccess(result)
        }

        @Test(.long) func theCurrentCommand() async throws {
            let aws = try Tools.aws().path
            expectSuccess(try await withNode { node in try node.run("aws_command.py", [aws]) })
        }

        @Test(
            .long,
            .enabled(if: OldCommand.found != nil, "the aws command of Debian 12 is not here: deploy/test fetches it")
        )
        func theCommandOfDebian12() async throws {
            let words = try #require(OldCommand.found)
            expectSuccess(try await withNode { node in try node.run("aws_command.py", words) })
        }

        @Test func theCurrentCommandInOurInstructions() async throws {
            let aws = try Tools.aws().path
            expectSuccess(try await Self.followInstructions(with: [aws]))
        }

        @Test(.enabled(if: OldCommand.found != nil, "the aws command of Debian 12 is not here: deploy/test fetches it"))
        func theCommandOfDebian12InOurInstructions() async throws {
            let words = try #require(OldCommand.found)
            expectSuccess(try await Self.followInstructions(with: words))
        }

        /// Types what `busbar dev`, `deploy/run` and the README say into a shell. The words run its `aws` command.
        private static func followInstructions(with words: [String]) async throws -> ChildProcess.Result {
            try await withNode { node in
                let busbar = try Tools.busbar().path
                return try node.run("printed_commands.py", [node.process.outputSoFar, busbar] + words)
            }
        }
    }
}
