import Foundation
import TestSupport
import Testing

@testable import NodeSettings

/// What a configuration must say before a node shows events to the network or to readers of its disk.
@Suite struct ExposureTests {
    private let users: String

    init() throws {
        let token = try TemporaryFolders.make("busbar-exposure").appendingPathComponent("admin.token")
        try Data(String(repeating: "a", count: 32).utf8).write(to: token)
        users = "users: [{name: a, role: operator, tokenFile: '\(token.path)'}]"
    }

    private func read(api: String = "", admin: String = "", more: String = "") throws -> ConfigurationFile.Reading {
        let text =
            "data: /d\nlisteners: [{port: 1, \(api)}]\nadmin: {port: 2, \(admin)}\nidentities: {file: /i}\n\(more)"
        return try ConfigurationFile.read(text, file: "/main.yaml", environment: [:])
    }

    private func expect(_ reading: ConfigurationFile.Reading, _ start: String, _ remedy: String? = nil) {
        let problems = reading.problems.map(\.description)
        #expect(
            problems.count == 1 && problems[0].hasPrefix(start) && remedy.map { problems[0].contains($0) } != false,
            "\(problems)"
        )
    }

    @Test(arguments: ["0.0.0.0", "'::'", "192.0.2.7", "node.example.com", "127.example.com"])
    func plainHTTPBeyondLoopbackNeedsASetting(name: String) throws {
        let (host, plain) = ("host: \(name)", "plainHTTP: true")
        expect(try read(api: host), "line 2: listeners[0].tls is missing", plain)
        expect(try read(api: "\(host), plainHTTP: false"), "line 2: listeners[0].tls is missing", plain)
        expect(try read(admin: "\(host), \(users)"), "line 3: admin.tls is missing", plain)
        expect(try read(more: "webhooks: {port: 3, \(host)}"), "line 5: webhooks.tls is missing", plain)
        let others = "webhooks: {port: 3, \(host), \(plain)}\nmonitoring: {port: 4, \(host)}"
        #expect(
            try read(api: "\(host), \(plain)", admin: "\(host), \(plain), \(users)", more: others).problems == []
        )
    }

    @Test(arguments: ["127.0.0.1", "127.8.0.1", "'::1'", "localhost"]) func loopbackNeedsNone(name: String) throws {
        #expect(try read(api: "host: \(name)", admin: "host: \(name)").problems == [])
    }

    @Test func theAdminAPINeedsUsersBeyondLoopback() throws {
        expect(try read(admin: "host: 0.0.0.0, plainHTTP: true"), "line 3: admin.users is missing", "tokenFile")
        expect(try read(admin: "host: 0.0.0.0, plainHTTP: true, users: []"), "line 3: admin.users needs at least one")
    }

    @Test func aTagInAnIdentityFileIsRefusedWithItsLine() throws {
        let text = "{\"accounts\": [\n{\"id\": !env ACCOUNT}]}"
        let failure = try #require(throws: IdentityFile.Failure.self) {
            try IdentityReading(Data(text.utf8), "identities.json", sealing: nil)
        }
        #expect(failure.description.contains("line 2"), "\(failure)")
    }

    @Test func encryptionIsTurnedOffOnlyExplicitly() throws {
        #expect(try !read().configuration.allowsUnencryptedStore)
        let off = try read(more: "encryption: {enabled: false}")
        #expect(off.problems == [] && off.configuration.allowsUnencryptedStore && off.configuration.encryption == nil)
        expect(try read(more: "encryption: {enabled: true}"), "line 5: encryption.rootKey is missing")
        expect(try read(more: "encryption: {enabled: false, rootKey: {file: /k}}"), "line 5: encryption.rootKey cannot")
        let offsite = try read(more: "encryption: {enabled: false}\noffsite: {url: 'file:///mnt/a'}")
        #expect(offsite.problems.contains { $0.description.contains("needs encryption.rootKey") })
    }
}
