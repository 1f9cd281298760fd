import ArgumentParser
import Backups
import EventModel
import Foundation
import MemoryNode
import MemoryPorts
import Replication
import SansIO
import ServiceKit
import StorePorts
import TLS
import Testing

@testable import NodeSettings
@testable import busbar

/// The files of an escrow, from the leader to another machine.
@Suite final class RecoveryFilesTests {
    private let scene: RecoveryKitTests
    private var folder: String { scene.folder }

    init() throws { scene = try RecoveryKitTests() }

    private var target: JoinLayout {
        JoinLayout(
            configuration: folder + "/new/etc/b.yaml",
            data: folder + "/new/data",
            certificate: nil,
            key: nil,
            roots: nil
        )
    }

    private func escrow(for kit: RecoveryKit, environment: [String: String] = [:]) throws -> RecoveryKit {
        try kit.recoveryFiles(escrow: EscrowReading(configuration: scene.file, environment: environment).content)
    }

    private func write(_ text: String, to name: String) throws {
        let path = URL(fileURLWithPath: "\(folder)/\(name)")
        try FileManager.default.createDirectory(at: path.deletingLastPathComponent(), withIntermediateDirectories: true)
        try DurableFile.write(text, to: path.path)
    }

    @Test func laterFilesReachAnotherLayoutAndANewIdentity() throws {
        let kit = try scene.install()
        #expect(try KitRecord(beside: scene.file)?.recipient == kit.secret?.recipient && kit.secret != nil)
        let token = try SealingKey.generate()
        try write(token, to: "etc/hub.admin.token")
        var files = try escrow(for: kit)
        #expect(files.secret == nil && files.authority == nil)
        try scene.remove("etc", "data")
        try files.relocate(to: target, trusting: nil)
        #expect(try files.move(to: "10.1.0.1", now: .system))
        try files.issue(as: "hub-9", now: .system)
        _ = try files.overwrite(asCaller: true)
        #expect(try scene.contents().keys.allSatisfy { $0.hasPrefix("new/") || $0 == "hub.kit" })
        #expect(try ConfigurationFile.load(target.configuration).cellMembers?.members.map(\.name) == ["hub-9"])
        #expect(try TextFile.read(target.beside("admin.token")) == token)
    }

    @Test func anEscrowChoosesNoDirectoryAndHasNoLoginToVault() throws {
        try write("s.first", to: "etc/vault.token")
        try write(SealingKey.generate(), to: "elsewhere/sealing.key")
        let text = """
            data: \(folder)/data
            listeners: [{port: 0}]
            admin: {port: 0}
            accounts: [{id: "111122223333", keys: [{id: AKIAEXAMPLE000000001, secretEnvironment: KIT_SECRET}]}]
            identities: {file: \(folder)/elsewhere/identities.json, sealingKeyFile: ../elsewhere/sealing.key}
            audit: {file: \(folder)/elsewhere/audit.jsonl}
            encryption: {rootKey: {vault: {url: "http://127.0.0.1:1", key: busbar, tokenFile: vault.token}}}
            """
        try write(text, to: "etc/hub.yaml")
        try write("KIT_SECRET=\(String(repeating: "a", count: 40))\n", to: "etc/hub.env")
        let kit = try RecoveryKit(configuration: scene.file, now: .system)
        try write("s.second", to: "etc/vault.token")
        let secret = String(repeating: "b", count: 40)
        let content = try EscrowReading(configuration: scene.file, environment: ["KIT_SECRET": secret]).content
        try scene.remove("etc", "elsewhere")
        var moved = try JSONDecoder().decode(RecoveryKit.self, from: Data(content))
        moved.configuration.content = Data(text.replacing("127.0.0.1:1", with: "127.0.0.1:2").utf8)
        let other = [UInt8](try JSONEncoder().encode(moved))
        #expect(scene.failure { try kit.recoveryFiles(escrow: other) }.contains("--key-holder"))
        _ = try kit.recoveryFiles(escrow: other, accepted: ["http://127.0.0.1:2"])
        var files = try kit.recoveryFiles(escrow: content)
        try files.relocate(to: target, trusting: kit)
        _ = try files.overwrite(asCaller: true)
        #expect(try scene.contents().keys.allSatisfy { $0.hasPrefix("new/") })
        #expect(try TextFile.read(target.folder + "/vault.token") == "s.first")
        let node = try TenantFiles(target.configuration, environment: [:]).configuration
        #expect(node.accounts.first?.keys.first?.secret == secret && node.audit.file == nil)
        #expect(node.identities?.file.hasPrefix(target.data + "/") == true)
        try files.isolate(adminToken: "token") { 0 }
        let variables = files.withFiles { TenantFiles.environment([:], beside: target.configuration) }
        #expect(variables == ["BUSBAR_REHEARSED_KIT_SECRET": secret])
        #expect(try files.reading().configuration.accounts.first?.keys.first?.secret == secret)
    }

    @Test func anEscrowWithOtherPathsWritesNothingThere() throws {
        let kit = try scene.install()
        try write("mine", to: "elsewhere/node.key")
        var altered = try escrow(for: kit)
        let text = String(decoding: altered.configuration.content, as: UTF8.self)
            .replacing(folder + "/etc/hub.node.key", with: folder + "/elsewhere/node.key")
        altered.configuration.content = Data((text + "secrets: \(folder)/elsewhere/secrets\n").utf8)
        altered.rotated = String(decoding: HeldSecrets().jsonBytes, as: UTF8.self)
        for path in ["elsewhere/new", "data/../elsewhere/new", "data/link/new"] {
            altered.files.append(.init("\(folder)/\(path)", Data("theirs".utf8)))
        }
        var files = try kit.recoveryFiles(escrow: [UInt8](JSONEncoder().encode(altered)))
        try files.relocate(to: kit.layout, trusting: kit)
        try FileManager.default.createSymbolicLink(
            atPath: folder + "/data/link",
            withDestinationPath: folder + "/elsewhere"
        )
        #expect(scene.failure { try files.overwrite(asCaller: true) }.contains("is a link"))
        try scene.remove("data/link")
        _ = try files.overwrite(asCaller: true)
        #expect(try files.namedPaths().allSatisfy { !$0.path.contains("elsewhere") })
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder + "/elsewhere") == ["node.key"])
        #expect(try TextFile.read(folder + "/elsewhere/node.key") == "mine")
    }

    @Test func anEscrowPlantsNothingBesideTheConfiguration() throws {
        let kit = try scene.install()
        var altered = try escrow(for: kit)
        for name in ["other.yaml", "other.d/new"] { altered.files.append(.init("\(folder)/etc/\(name)", Data([1]))) }
        for layout in [kit.layout, target] {
            var files = altered
            try files.relocate(to: layout, trusting: kit)
            #expect(files.files.allSatisfy { $0.path.hasPrefix(layout.beside("")) || $0.path.hasPrefix(layout.data) })
        }
    }

    @Test func aLargeIdentityFileIsLeftToTheStore() throws {
        try write(SealingKey.generate(), to: "etc/hub.sealing.key")
        let empty = #"{"version":1,"accounts":[]}"#
        try write(empty, to: "etc/hub.identities.json")
        let identities = "identities: {file: hub.identities.json, sealingKeyFile: hub.sealing.key}"
        try write("data: \(folder)/data\nlisteners: [{port: 0}]\nadmin: {port: 0}\n\(identities)\n", to: "etc/hub.yaml")
        func files() throws -> RecoveryKit {
            let reading = try EscrowReading(configuration: scene.file, environment: [:])
            return try JSONDecoder().decode(RecoveryKit.self, from: Data(reading.content))
        }
        #expect(try files().omittedIdentityFile() == nil)
        try write(empty + String(repeating: " ", count: 1 << 20), to: "etc/hub.identities.json")
        var lacking = try files()
        #expect(try lacking.omittedIdentityFile() == folder + "/etc/hub.identities.json")
        try lacking.relocate(to: target, trusting: nil)
        #expect(try lacking.reading().configuration.identities?.file.hasPrefix(target.data + "/") == true)
    }

    @Test func anUnfinishedRecoveryDoesNotServe() throws {
        let subject = Recovery.Subject(
            cell: "hub",
            node: "hub-1",
            issuer: .own,
            hasCredential: false,
            isRegistered: false,
            isCertificateExpired: false
        )
        var progress = RecoveryProgress(
            .init(source: "backup", purpose: .disaster, address: nil, until: nil),
            recovery: Recovery(.disaster, of: subject, now: .system, random: 1)
        )
        try RecoveryProgress.requireFinished(in: folder)
        while progress.recovery.next != .serve {
            try progress.write(in: folder)
            #expect(throws: RecoveryFailure.self) { try RecoveryProgress.requireFinished(in: folder) }
            try progress.recovery.finish(.done)
        }
        try progress.write(in: folder)
        try RecoveryProgress.requireFinished(in: folder)
    }

    @Test func aStandInIsTrustedOnlyByItself() throws {
        var files = try escrow(for: scene.install())
        let roots = try TextFile.read(folder + "/data/roots.pem")
        try files.relocate(to: target, trusting: nil)
        var port: UInt16 = 20_000
        try files.isolate(adminToken: SealingKey.generate()) {
            port += 1
            return port
        }
        try files.standIn(as: "hub-9", now: .system)
        _ = try files.overwrite(asCaller: true)
        let node = try ConfigurationFile.load(target.configuration)
        #expect(node.allListeners.allSatisfy { $0.host == "127.0.0.1" && $0.port > 20_000 })
        #expect(node.cluster?.gossip?.host == "127.0.0.1")
        try DurableFile.write(roots, to: target.inData("roots.pem"))
        #expect(scene.failure { try ConfigurationFile.load(target.configuration) }.contains("peers."))
    }

    @Test func aNodeCAThatHasIssuedNoPresentCertificateIsKnownToBeReplaced() throws {
        let second = try RecoveryKitTests()
        let (kit, store) = (try scene.install(), MemoryStore { $0() })
        let (own, other) = (try #require(try kit.nodeAuthority()), try second.begin().kit)
        func isReplaced() throws -> Bool {
            try Acquaintances(in: store, own: nil).hasReplaced(own, using: OpenSSLCertificates())
        }
        #expect(try !isReplaced())
        for (issuer, expected) in [(other, true), (kit, false)] {
            let leaf = try #require(try issuer.peerCertificate())
            let record = JSONValue.object(["peer": .object(["pem": .string(leaf.pem)])]).bytes
            try store.overwrite([ConfigurationChange(key: "enrolled-node/hub/hub-1", value: record)])
            #expect(try isReplaced() == expected)
        }
    }

    @Test func theSecretOfAKitHasAChecksumOfItsOwn() throws {
        let secret = try #require(try scene.install().secret)
        let text = try TextFile.read(scene.kitFile)
        try DurableFile.write(text.replacing(secret.recipient.publicKey, with: "00"), to: scene.kitFile)
        #expect(scene.failure { try RecoveryKit(file: scene.kitFile) }.contains("checksum"))
    }

    @Test func formerDataIsMovedAndNeverOverwritten() throws {
        let directory = RecoveryDirectory(path: folder + "/data")
        let swap = StoreSwap(data: directory.path)
        #expect(try swap.setEverythingAside() == nil)
        for name in ["former", "former-2"] {
            try write(name, to: "data/rocksdb/CURRENT")
            #expect(try directory.content(for: "s3://backups") == .store)
            #expect(try swap.setEverythingAside() == "\(folder)/data/\(name)")
        }
        #expect(try TextFile.read(folder + "/data/former/rocksdb/CURRENT") == "former")
        #expect(try directory.content(for: "s3://backups") == .noStore)
    }

    @Test(arguments: [
        ("backup --planned", "need the URL"), ("s3://backups --planned --until 2026-12-22T10:04:00Z", "excludes"),
        ("s3://backups --until noon", "RFC 3339"), ("s3://backups --address a:1", "without a port"),
        ("s3://backups --rehearse --start", "takes only"), ("s3://backups --scratch s", "needs --rehearse"),
        ("s3://backups --without-bucket", "needs a directory"), ("s3://backups --issuer hub", "--issuer must"),
    ])
    func aRecoveryRefusesOptionsThatItWouldIgnore(arguments: String, reason: String) throws {
        let error = try #require(throws: (any Error).self) {
            try RecoverCommand.parse(arguments.split(separator: " ").map(String.init) + ["--kit", "k"])
        }
        #expect(RecoverCommand.message(for: error).contains(reason))
    }
}
