import Foundation
import TestSupport
import Testing

@testable import NodeSettings

@Suite struct EndpointConfigurationTests {
    private func parse(_ section: String, environment: [String: String] = [:]) throws -> NodeConfiguration {
        let text = """
            data: /d
            listeners: [{port: 0}]
            admin: {port: 0}
            accounts:
              - id: "444455556666"
                keys: [{id: AKIAEXAMPLE, secret: 0123456789abcdef0123}]
            \(section)
            """
        return try ConfigurationFile.parse(text, file: "f", environment: environment)
    }

    private func problem(_ section: String) -> String {
        do {
            _ = try parse(section)
            return ""
        } catch {
            return "\(error)"
        }
    }

    @Test func networksAndTheSealingKeyAreRead() throws {
        let key = String(repeating: "0f", count: 32)
        let section = #"endpoints: {allowedNetworks: ["10.0.0.0/8", "::1"], sealingKeyEnvironment: KEY}"#
        let endpoints = try parse(section, environment: ["KEY": key]).endpoints
        #expect(endpoints.allowedNetworks.count == 2 && endpoints.sealing != nil)
        #expect(try parse("").endpoints.sealing == nil)
    }

    /// The node starts with such a file, so that `busbar config check`, which runs before it, must not fail.
    @Test func anEmptyFileOfAuthoritiesIsWarnedOf() throws {
        let file = try TemporaryFolders.make("busbar-authorities").appendingPathComponent("ca.pem")
        try Data().write(to: file)
        let configuration = try parse("endpoints: {authorities: \"\(file.path)\"}")
        #expect(configuration.obstacles.isEmpty)
        #expect(configuration.warnings.contains { $0.contains("endpoints.authorities cannot be used") })
    }

    @Test func mistakesAreNamed() {
        #expect(problem("endpoints: {maximumTimeoutSeconds: 101}").contains("100"))
        #expect(problem("endpoints: {maximumConcurrency: 0}").contains("512"))
        #expect(problem(#"endpoints: {allowedNetworks: ["example.com"]}"#).contains("not 'example.com'"))
        #expect(problem("endpoints: {sealingKeyEnvironment: MISSING}").contains("MISSING"))
        #expect(problem("endpoints: {authorities: /nowhere.pem}").contains("cannot be read"))
        #expect(problem("endpoints: {allowedNetwork: []}").contains("allowedNetworks"))
    }
}
