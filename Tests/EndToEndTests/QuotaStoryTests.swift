import Foundation
import Testing

extension NodeTests {
    /// Two tenants of `busbar serve`, one of which wants everything.
    @Suite struct QuotaStoryTests {
        private static func configuration(_ place: URL, quotas: String) throws -> String {
            """
            data: \(place.path)/data
            listeners: [{port: 0}]
            admin: {port: 0}
            accounts:
              - id: "111122223333"
                keys: [{id: AKIATESTACCOUNTA, secret: an-account-a-secret-of-forty-characters!}]
                quotas: \(quotas)
              - id: "444455556666"
                keys: [{id: AKIATESTACCOUNTB, secret: an-account-b-secret-of-forty-characters!}]
            \(try defaultEncryption(in: place))
            store: {minimumFreeMegabytes: 16}
            log: {format: json}

            """
        }

        private static func endpoint(_ message: String, _ log: String) -> String? {
            for line in log.split(separator: "\n") {
                guard let entry = try? JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any],
                    entry.text("message") == message, let address = entry.text("address")
                else { continue }
                return "http://\(address)"
            }
            return nil
        }

        @Test func oneTenantFillsItsQuotasAndTheOtherNoticesNothing() async throws {
            let place = FileManager.default.temporaryDirectory
                .appendingPathComponent("busbar-quotas-\(UUID().uuidString)")
            try FileManager.default.createDirectory(at: place, withIntermediateDirectories: true)
            defer { try? FileManager.default.removeItem(at: place) }
            try await onThread {
                let file = place.appendingPathComponent("busbar.yaml").path
                let write = { (quotas: String) in
                    try Self.configuration(place, quotas: quotas).write(toFile: file, atomically: true, encoding: .utf8)
                }
                try write("{storedMegabytes: 2, queues: 1, callsPerSecond: 20}")
                let node = try ChildProcess(try Tools.busbar(), ["serve", "--config", file])
                let (api, admin) = try node.awaitErrors("addresses", within: 60) { log -> (String, String)? in
                    guard let api = Self.endpoint("serving the API", log),
                        let admin = Self.endpoint("serving health and metrics", log)
                    else { return nil }
                    return (api, admin)
                }
                let script = try ChildProcess(
                    try Tools.python(),
                    ["-u", Tools.scripts.appendingPathComponent("quotas.py").path],
                    environment: [
                        "BUSBAR_ENDPOINT": api, "BUSBAR_ADMIN": admin, "BUSBAR_WORK": place.path,
                        "PYTHONDONTWRITEBYTECODE": "1",
                    ]
                )
                _ = try script.waitFor("request for more", within: 90) { $0.contains("raise") ? true : nil }
                try write("{storedMegabytes: 20}")
                node.signal(SIGHUP)
                _ = try node.awaitErrors("a reload", within: 60) { $0.contains("are read again") ? true : nil }
                try script.send("raised")
                let result = try script.wait(within: 60)
                expectSuccess(result)
                print("quotas: \(result.output)")
                node.signal(SIGTERM)
                #expect(try node.wait(within: 30).status == 0)
            }
        }
    }
}
