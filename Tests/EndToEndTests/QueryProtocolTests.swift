import Foundation
import Testing

extension ClientTests {
    /// Queues over the query protocol (spec: control §13.1).
    @Suite struct QueryProtocolTests {
        @Test func aCurrentClientWithTheOldNames() async throws {
            expectSuccess(try await withNode { node in try node.run("queues_query.py") })
        }

        @Test(.enabled(if: OldClient.found != nil, "no boto3 here is as old as that of Debian 12"))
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

        @Test func theCurrentCommand() async throws {
            let aws = try Tools.aws().path
            expectSuccess(try await withNode { node in try node.run("aws_command.py", [aws]) })
        }

        @Test(.enabled(if: OldCommand.found != nil, "the aws command of Debian 12 is not here: deploy/test fetches it"))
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

/// The aws command of Debian 12, unpacked into `.build-tools/debian-aws`.
private enum OldCommand {
    /// The words that run it.
    static let found: [String]? = {
        let folder = Tools.root.appendingPathComponent(".build-tools/debian-aws/usr").path
        let words = ["PYTHONPATH=\(folder)/lib/python3/dist-packages", "/usr/bin/python3", "\(folder)/bin/aws"]
        let check = try? ChildProcess(URL(fileURLWithPath: "/usr/bin/env"), words + ["--version"])
        return (try? check?.wait(within: 30))?.status == 0 ? ["/usr/bin/env"] + words : nil
    }()
}

/// A boto3 that speaks the query protocol to queues: the system's, or an unpacked one in the folder `BUSBAR_OLD_BOTO3`.
private struct OldClient {
    let python = URL(fileURLWithPath: "/usr/bin/python3")
    let environment: [String: String]

    static let found: OldClient? = {
        let folder = ProcessInfo.processInfo.environment["BUSBAR_OLD_BOTO3"] ?? ""
        let client = OldClient(environment: ["PYTHONPATH": folder])
        let question = """
            import boto3, botocore.loaders
            model = botocore.loaders.Loader().load_service_model("sqs", "service-2")
            assert model["metadata"]["protocol"] == "query"
            """
        let check = try? ChildProcess(client.python, ["-c", question], environment: client.environment)
        return (try? check?.wait(within: 30))?.status == 0 ? client : nil
    }()
}
