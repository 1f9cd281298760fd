import ArgumentParser
import Foundation
import Logging
import SansIO
import TestSupport
import Testing

@testable import AdminAPI
@testable import NodeSettings
@testable import RootKeys
@testable import Trust
@testable import busbar

/// How rotated secrets stand in for configured files.
@Suite struct RotatedSecretsTests {
    private let folder: String
    private let oldToken = String(repeating: "a", count: 32)
    private let newToken = String(repeating: "b", count: 32)
    private let oldKey = Hexadecimal.text([UInt8](1...32))
    private let newKey = Hexadecimal.text([UInt8](2...33))
    private var file: String { folder + "/main.yaml" }

    init() throws {
        folder = try TemporaryFolders.make("busbar-rotated").path
        try DurableFile.write(oldToken, to: folder + "/admin.token")
        try DurableFile.write(oldKey.uppercased() + "\n", to: folder + "/root.key")
    }

    private func read(_ extra: String = "") throws -> ConfigurationFile.Reading {
        let text = """
            data: \(folder)/data
            listeners: [{port: 0}]
            identities: {file: \(folder)/data/identities.json}
            admin: {port: 9090, users: [{name: admin, role: operator, tokenFile: admin.token}]}
            encryption: {rootKey: {file: root.key}}
            \(extra)
            """
        try DurableFile.write(text, to: file)
        return try ConfigurationFile.read(text, file: file, environment: [:])
    }

    private func rotate() throws -> NodeConfiguration {
        var held = HeldSecrets()
        held.version = 1
        held.rootKeys = [newKey, oldKey]
        held.replacements = [(Secret.Kind.adminToken, oldToken, newToken), (.rootKey, oldKey, newKey)].map {
            SecretReplacement(secret: Secret($0, key: $2), replaced: [Secret($0, key: $1).digest])
        }
        let node = try read().configuration
        try node.secrets.save(held)
        return node
    }

    @Test func theDirectoryIsOutsideTheData() throws {
        #expect(RotatedSecrets(data: "/var/lib/busbar/hub/").file == "/var/lib/busbar-secrets/hub/hub.json")
        #expect(RotatedSecrets(data: "/srv/hub").file == "/srv/hub.secrets/hub.json")
        #expect(try read("secrets: kept").configuration.secrets.file == folder + "/kept/data.json")
        #expect(try read("secrets: data/kept").problems.map(\.path) == ["secrets"])
        #expect(
            RotatedSecrets(data: folder, directory: folder + "/no/such").obstacle?.contains("cannot be written") == true
        )
        let beside = RotatedSecrets(data: folder)
        #expect(beside.obstacle(toRootKeyOf: "/dev/null")?.contains("another device") == true)
        #expect(beside.obstacle(toRootKeyOf: folder + "/root.key") == nil)
    }

    @Test func theGateAndCommandsUseTheNewToken() throws {
        let node = try rotate()
        let gate = AdminGate(node, log: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })
        func admits(_ token: String) -> Bool {
            var request = HTTPRequest.admin("GET", "/doctor", "")
            request.headers.append(HTTPField("authorization", "Bearer \(token)"))
            return gate.admit(request, KeptReply(), audit: nil) != nil
        }
        #expect(admits(newToken) && !admits(oldToken))
        for options in [[], ["--token-file", folder + "/admin.token"]] {
            let client = try AdminCredentials.parse(options).client(
                "http://127.0.0.1:9090",
                environment: [:],
                folder: folder
            )
            #expect(client.token == newToken)
        }
        try DurableFile.write("{", to: node.secrets.file)
        #expect(!admits(newToken) && !admits(oldToken))
    }

    @Test func theNewRootKeyWrapsAndTheFormerOneStillOpens() throws {
        _ = try read()
        let ring = RootKeyRing(try EncryptionSettings.load(from: file), proxy: ProxySettings())
        let key = StoreKey(bytes: Array(1...32))
        let before = try ring.wrap(key)
        let node = try rotate()
        let after = try ring.wrap(key)
        #expect(after.rootKey.hasPrefix(node.secrets.file))
        #expect(try ring.unwrap(after) == (key, false) && ring.unwrap(before) == (key, true))
        try node.secrets.setAside()
        #expect(throws: RootKeyFailure.self) { try ring.unwrap(after) }
        #expect(try TextFile.read(node.secrets.file + ".former-1").contains(newKey))
    }

    @Test func theSecretsFollowAChangeOfTheirDirectory() throws {
        try FileManager.default.createDirectory(atPath: folder + "/data", withIntermediateDirectories: true)
        let usual = try rotate().secrets
        let chosen = try read("secrets: kept").configuration.secrets
        #expect(try chosen.load().tokens(for: [oldToken]) == [newToken])
        let client = try AdminCredentials.parse([]).client("http://127.0.0.1:9090", environment: [:], folder: folder)
        #expect(client.token == newToken)

        var held = try chosen.loadAndSettle()
        #expect(try TextFile.read(chosen.file).contains(newToken))
        held.version = 2
        try chosen.save(held)
        // The first directory still has version 1.
        #expect(try usual.loadAndSettle() == held)
        try FileManager.default.removeItem(atPath: chosen.directory)
        #expect(try usual.load() == held)
    }

    @Test func theRootKeyIsNamedWhereItIsNow() async throws {
        try FileManager.default.createDirectory(atPath: folder + "/data", withIntermediateDirectories: true)
        let before = try rotate()
        let wrapped = try RootKeyRing(before.encryption, proxy: ProxySettings()).wrap(StoreKey(bytes: Array(1...32)))
        let node = try read("secrets: kept").configuration
        let cache = StoreKeyCache(node, file: file, log: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })
        cache.follow(wrapped)
        await cache.check()
        #expect(cache.status.rootKey == wrapped.rootKey && wrapped.rootKey.hasPrefix(before.secrets.file))
        _ = try node.secrets.loadAndSettle()
        await cache.check()
        #expect(cache.status.rootKey == wrapped.rootKey.replacing(before.secrets.file, with: node.secrets.file))
    }

    @Test func secretsThatCannotMoveAreReported() throws {
        try FileManager.default.createDirectory(atPath: folder + "/data", withIntermediateDirectories: true)
        let usual = try rotate().secrets
        let node = try read("secrets: no/such").configuration
        #expect(try node.secrets.loadAndSettle() == usual.load())
        let warning = try #require(node.secrets.warning)
        #expect(warning.hasPrefix("do not delete \(usual.file),") && warning.contains("no/such cannot be written"))
        #expect(node.allWarnings(with: PolicyCommand.vocabulary()).contains(warning))

        try FileManager.default.createDirectory(atPath: node.secrets.directory, withIntermediateDirectories: true)
        _ = try node.secrets.loadAndSettle()
        #expect(node.secrets.source == node.secrets.file && node.secrets.warning == nil)
    }

    @Test func aLostFileBringsNoReplacedSecretBack() throws {
        try FileManager.default.createDirectory(atPath: folder + "/data", withIntermediateDirectories: true)
        let node = try rotate()
        let held = try node.secrets.load()
        let gate = AdminGate(node, log: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })
        try FileManager.default.removeItem(atPath: node.secrets.directory)
        #expect(gate.heldSecrets() == nil)
        // As when another member sends its copy.
        try node.secrets.save(held)
        #expect(gate.heldSecrets() == held)
        try node.secrets.setAside()
        #expect(gate.heldSecrets() == HeldSecrets())
    }

    @Test func aJoiningMemberGetsThePresentSecrets() throws {
        _ = try rotate()
        let files = try JoinBundle(file: file, environment: [:]).files.mapValues { String(decoding: $0, as: UTF8.self) }
        #expect(files == [folder + "/admin.token": newToken + "\n", folder + "/root.key": newKey + "\n"])
    }

    @Test func theAuditLogHasNoSecret() throws {
        let authorities = [Secret.Kind.nodeAuthority, .edgeAuthority].map {
            Secret($0, key: "hidden", certificate: "shown")
        }
        var input = RotationInput(
            id: "r",
            subject: .rootAuthority,
            replacement: .init(authorities: authorities, root: "", list: "")
        )
        input.token = "hidden"
        AdminRoutes.shared.beginRotation.audit.hide(&input)
        #expect(!"\(input)".contains("hidden") && "\(input)".contains("shown"))
    }
}
