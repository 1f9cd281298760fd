import Foundation
import Testing

extension NodeTests {
    /// Scripts that drive a node through boto3, or through raw sockets.
    @Suite struct ScriptTests {
        @Test(arguments: ["events_api.py", "queues_api.py", "queues_users.py", "bad_input.py", "shares.py"])
        func script(name: String) async throws {
            let result = try await withNode { node in try node.run(name) }
            expectSuccess(result)
        }

        @Test func attacksOnARealProcessCostItLittle() async throws {
            let result = try await withNode(certificates: true) { node in
                try node.run("abuse.py", [String(node.process.identifier)])
            }
            expectSuccess(result)
            print("attacks: \(result.transcript)")
        }
    }
}

extension LightNodeTests {
    /// Scripts that wait for the timers of a node.
    @Suite struct ScriptTests {
        @Test func webhooksAndTheirFailures() async throws {
            let secret = "a-password-that-nobody-sees"
            let (result, log) = try await withNode { node in
                let result = try node.run("endpoints.py", [try Tools.busbar().path, secret])
                return (result, try node.terminate().errors)
            }
            expectSuccess(result)
            #expect(log.contains("no luck with ***") && !log.contains(secret))
        }

        @Test func schedules() async throws {
            let result = try await withNode { node in try node.run("schedules.py", [try Tools.aws().path]) }
            expectSuccess(result)
        }

        @Test func aListenersCertificateIsReplacedWithoutAFailure() async throws {
            let make = Tools.root.appendingPathComponent("certs/make-dev-certs").path
            let result = try await withNode(certificates: true) { node in
                try node.run("listener_certificate.py", [make])
            }
            expectSuccess(result)
        }
    }
}
