import Foundation
import TLS
import Testing
import Transport

@testable import NodeSettings

/// The client certificates of API callers in the configuration.
@Suite struct ClientCertificateTests {
    private static let files = TestNodeFiles.shared

    private func file(tls more: String = "", admin: String = "", users: String = "[{name: u}]") -> String {
        let tls = "certificate: \"\(Self.files.path("node.pem"))\", key: \"\(Self.files.path("node.key"))\""
        return """
            data: /d
            listeners: [{port: 0, tls: {\(tls)\(more)}}]
            admin: {port: 0, tls: {\(tls)\(admin)}}
            accounts: [{id: "111122223333", users: \(users)}]
            """
    }

    private func read(_ text: String) throws -> ConfigurationFile.Reading {
        try ConfigurationFile.read(text, file: "busbar.yaml", environment: [:])
    }

    private var authorities: String { ", clientAuthorities: \"\(Self.files.path("ca.pem"))\"" }

    @Test func aListenerAsksForCertificates() throws {
        let users = #"[{name: u, certificates: ["spiffe://d/U", u.example.com]}]"#
        let reading = try read(file(tls: authorities, users: users))
        #expect(reading.problems.isEmpty && reading.configuration.warnings.isEmpty)
        var certificates = ListenerCertificates()
        _ = try certificates.context(for: reading.configuration.listeners[0].tls)
        _ = try certificates.context(for: reading.configuration.admin?.tls)
        #expect(certificates.stores.map(\.files.authorityFiles) == [[Self.files.path("ca.pem")], []])
        // The listener's own certificate may come from any authority.
        #expect(certificates.stores[0].poll().isEmpty)
        let user = reading.configuration.accounts[0].principals[0]
        #expect(user.certificates == ["spiffe://d/U", "u.example.com"])
    }

    @Test func mistakesAreNamed() throws {
        let two = "[{name: u, certificates: [a.example.com]}, {name: v, certificates: [a.example.com]}]"
        let cases = [
            (file(tls: ", clientAuthorities: /none"), "tls.clientAuthorities names a file that cannot be read"),
            (
                file(tls: ", clientRevocationLists: [\"\(Self.files.path("ca.pem"))\"]"),
                "tls.clientRevocationLists needs clientAuthorities"
            ),
            (file(admin: authorities), "admin cannot have tls.clientAuthorities"),
            (file(tls: authorities, users: "[{name: u, certificates: [A.example.com]}]"), "DNS names in lower case"),
            (file(tls: authorities, users: two), "gives the client certificate a.example.com to two users"),
        ]
        for (text, complaint) in cases {
            let problems = try read(text).problems.map(\.description)
            #expect(problems.count == 1 && problems[0].contains(complaint), "\(problems)")
        }
        let warnings = try read(file(users: "[{name: u, certificates: [a.example.com]}]")).configuration.warnings
        #expect(warnings.count == 1 && warnings[0].contains("no listener has tls.clientAuthorities"), "\(warnings)")
    }

    @Test func aReloadTakesCertificatesAway() throws {
        let bench = try ReloadBench()
        let names = { try bench.account("111122223333").principals.flatMap(\.certificates) }
        let with = { (alice: String, bob: String) in
            bench.configuration.replacing("- name: alice", with: "- name: alice\n        certificates: [\(alice)]")
                .replacing("- name: bob", with: "- name: bob\n        certificates: [\(bob)]")
        }
        #expect(try bench.reload(with("a.example.com", "b.example.com")) == [])
        #expect(try names() == ["a.example.com", "b.example.com"])
        // A name of two users is a mistake of both, so that the former user keeps it.
        let refused = try bench.reload(with("a.example.com", "a.example.com"))
        #expect(refused.count == 2 && refused.allSatisfy { $0.contains("which another user has too") }, "\(refused)")
        #expect(try names() == ["a.example.com"])
        // A mistake elsewhere in the user keeps no certificate that the file takes away.
        let wrong = bench.configuration.replacing("- name: alice", with: "- name: alice\n        policy: x")
        #expect(try bench.reload(wrong).count == 1)
        #expect(try names() == [])
    }

    @Test func aReloadFindsTheRevocationListsOfAListener() throws {
        let reading = try read(file(tls: authorities))
        var tls = try #require(reading.configuration.listeners[0].tls)
        let former = tls.certificateFiles
        tls.revocationListFiles = ["new.pem"]
        var changed = reading.configuration
        changed.listeners[0].tls = tls
        #expect(changed.listenerFiles(replacing: former).revocationListFiles == ["new.pem"])
        // The listeners have shared their files so far, and only one of them names the list.
        changed.listeners.insert(reading.configuration.listeners[0], at: 0)
        #expect(changed.listenerFiles(replacing: former).revocationListFiles == ["new.pem"])
        changed.listeners.removeFirst()
        // Other authorities need a restart.
        tls.peerVerification = .optional(caFile: "other.pem")
        changed.listeners[0].tls = tls
        #expect(changed.listenerFiles(replacing: former) == former)
    }
}
