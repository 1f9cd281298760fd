import ArgumentParser
import Enrollment
import Foundation
import Replication
import SansIO
import TLS
import Testing

@testable import CellMember
@testable import NodeSettings
@testable import busbar

@Suite final class RecoveryKitTests {
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent("busbar-kit-\(UUID().uuidString)").path
    var file: String { folder + "/etc/hub.yaml" }
    var kitFile: String { folder + "/hub.kit" }

    init() throws {
        try FileManager.default.createDirectory(atPath: folder + "/etc", withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    func begin(hosts: [String] = ["127.0.0.1", "api.example.com"]) throws -> UnfinishedInit {
        var node = CellFounding(
            configuration: file,
            data: folder + "/data",
            cell: "hub",
            node: "hub-1",
            trustDomain: "busbar.internal",
            address: NodeEndpoint(host: "127.0.0.1", port: 7401),
            ipAddress: "127.0.0.1",
            issuer: ("hub", ["127.0.0.1:7410"])
        )
        node.enrollment = (7410, nil)
        // `kit write` would call a node at a fixed port.
        node.admin.port = 0
        return try UnfinishedInit(FirstKit.make(for: node, hosts: hosts, now: .system), kitFile: kitFile) {}
    }

    @discardableResult func install() throws -> RecoveryKit {
        let run = try begin()
        _ = try run.kit.install()
        run.complete()
        return run.kit
    }

    func failure(_ work: () throws -> some Any) -> String {
        do { _ = try work() } catch { return "\(error)" }
        return "no failure"
    }

    func contents() throws -> [String: Data] {
        try FileManager.default.subpathsOfDirectory(atPath: folder).reduce(into: [:]) {
            $0[$1] = FileManager.default.contents(atPath: "\(folder)/\($1)")
        }
    }

    func remove(_ names: String...) throws {
        for name in names { try FileManager.default.removeItem(atPath: "\(folder)/\(name)") }
    }

    @Test(arguments: [false, true]) func onlyANewNodeFoundsACellWithoutAStore(founds: Bool) throws {
        let kit = try begin().kit
        _ = try kit.install(founds: founds)
        let members = CellSettings(members: [.init(name: "hub-1", endpoint: NodeEndpoint(host: "::1", port: 7401))])
        try KnownMembers.checkFounding(members, in: kit.data, hasStore: true)
        let refusal = failure { try KnownMembers.checkFounding(members, in: kit.data, hasStore: false) }
        #expect(refusal.contains("second, empty cell") != founds)
        #expect(try KnownMembers.applied(to: members, in: kit.data).members == members.members)
    }

    @Test func aKitCanMakeANewNode() throws {
        let former = try begin().kit
        var kit = former
        #expect(failure { try kit.rename(to: "hub-1", now: .system) }.contains("no node has had"))
        try kit.rename(to: "hub-9", now: .system)
        let changed = zip(former.files, kit.files).filter { $0 != $1 }.map { $1.path.split(separator: "/").last ?? "" }
        #expect(changed.sorted() == ["api.pem", "hub.api.key", "hub.node.key", "node.pem"])
        _ = try kit.install()
        #expect(try RecoveryKit(configuration: file, now: .system).node == "hub-9")
    }

    @Test func aKitMovesToAnotherHost() throws {
        try install()
        try remove("etc", "data")
        func restore(_ host: String, _ more: String...) throws {
            try KitCommand.Restore.parse([kitFile, "--alone", "--address", host] + more).run()
        }
        #expect(failure { try restore("10.1.0.1:7401") }.contains("a host name or an IP address"))
        try restore("10.1.0.1")
        try restore("10.1.0.1")
        #expect(failure { try restore("10.1.0.2", "--replace") }.contains("is not empty"))
        let lines = try TextFile.read(file).split(separator: "\n")
        #expect(lines.count { $0.contains("127.0.0.1") } == 1, "only the admin listener stays")
        let node = try ConfigurationFile.load(file)
        #expect(node.cellMembers?.members.map(\.endpoint) == [NodeEndpoint(host: "10.1.0.1", port: 7401)])
        #expect(node.cluster?.peers.registrar?.addresses == [NodeEndpoint(host: "10.1.0.1", port: 7410)])
        let api = try X509Certificate.parse(TextFile.read(folder + "/data/api.pem"), name: "api")[0]
        #expect(api.identity.dnsNames == ["api.example.com"] && api.ipAddresses == ["10.1.0.1"])
    }

    @Test(arguments: [
        ("s3://backups --data d", "use --config"), ("s3://backups --kit k", "busbar recover"),
        ("s3://backups --config c --log l", "--log is only"), ("s3://backups --config c --until noon", "RFC 3339"),
        ("s3://backups --config c --follow --until 2026-12-22T10:04:00Z", "excludes"),
        ("https://backups --config c", "s3://BUCKET"), ("backups --config c --follow", "needs the URL"),
    ])
    func aRestoreRefusesOptionsThatItWouldIgnore(arguments: String, reason: String) throws {
        let error = try #require(throws: (any Error).self) {
            try RestoreCommand.parse(arguments.split(separator: " ").map(String.init))
        }
        #expect(RestoreCommand.message(for: error).contains(reason))
    }

    @Test func aKitIsNotInstalledUnlessItOpensTheBackup() async throws {
        try install()
        try remove("etc", "data")
        try FileManager.default.createDirectory(atPath: folder + "/bucket", withIntermediateDirectories: true)
        try DurableFile.write("", to: folder + "/bucket/.busbar-bucket")
        for (url, reason) in [("s3://backups", "no section `offsite`"), ("file://\(folder)/bucket", "no backup")] {
            let command = try RecoverCommand.parse([url, "--kit", kitFile, "--yes"])
            let error = await #expect(throws: (any Error).self) { try await command.run() }
            #expect(String(describing: error).contains(reason))
        }
        #expect(try contents().keys.sorted() == ["bucket/.busbar-bucket", "hub.kit"])
    }

    @Test func aNewNodeHasNoProblemAndOnlyItsKitHasTheRootsKey() throws {
        let root = try #require(try install().authority)
        let (node, problems) = try ConfigurationFile.check(file)
        #expect(problems == [] && node.warnings == [] && node.adminWarning == nil)
        #expect(node.encryption != nil && node.console != nil && node.cluster?.enrollment?.nodes != nil)
        let api = try X509Certificate.parse(TextFile.read(folder + "/data/api.pem"), name: "api")[0]
        #expect(api.identity.dnsNames == ["api.example.com"] && api.ipAddresses == ["127.0.0.1"])
        let line = root.key.split(separator: "\n")[2]
        #expect(try contents().filter { String(decoding: $1, as: UTF8.self).contains(line) }.map(\.key) == ["hub.kit"])
    }

    @Test func anInterruptedInitKeepsItsKeys() throws {
        let first = try begin().kit
        #expect(failure { try begin(hosts: ["127.0.0.1"]) }.contains("had other options"))
        _ = try first.install()
        let complete = try contents()
        let paths = (first.files + [first.configuration]).map(\.path)
        for written in 0...paths.count {
            for path in paths.dropFirst(written) { try FileManager.default.removeItem(atPath: path) }
            #expect(try begin().kit.install().count == paths.count - written)
            #expect(try contents() == complete)
        }
    }

    @Test func initOverwritesNothing() throws {
        for name in ["etc/hub.yaml", "etc/hub.root.key", "etc/hub.node-ca.key", "hub.kit"] {
            try DurableFile.write("mine", to: "\(folder)/\(name)")
            #expect(failure { try begin() }.contains("\(name) exists"))
            #expect(try contents() == [name: Data("mine".utf8)])
            try remove(name)
        }
        try FileManager.default.createDirectory(atPath: folder + "/data/journal", withIntermediateDirectories: true)
        #expect(failure { try begin() }.contains("has the data of a node"))
        try remove("data")
        try install()
        try remove("etc", "data")
        #expect(failure { try begin() }.contains("hub.kit exists"), "the kit of a completed run is not used again")
    }

    @Test func twoRunsExcludeEachOther() throws {
        withExtendedLifetime(try begin()) { #expect(failure { try begin() }.contains("is running")) }
    }

    @Test func aLaterKitHasTheSameFilesAndBringsThemBack() throws {
        let first = try install()
        let later = try RecoveryKit(configuration: file, now: .system)
        #expect(later.files == first.files.sorted { $0.path < $1.path } && later.authority == nil)
        try KitCommand.Write.parse([folder + "/2.kit", "--config", file, "--from", kitFile]).run()
        #expect(try RecoveryKit(file: folder + "/2.kit").authority == first.authority)
        let before = try contents()
        try remove("etc", "data")
        try KitCommand.Restore.parse([folder + "/2.kit"]).run()
        #expect(try contents() == before)
    }

    @Test func anExistingInstallationIsRestoredOverThePackagesFiles() throws {
        let key = folder + "/etc/root.key"
        let text = """
            data: \(folder)/data
            listeners: [{port: 0}]
            admin: {port: 0}
            accounts: [{id: "111122223333", keys: [{id: AKIAEXAMPLE000000001, secretEnvironment: KIT_SECRET}]}]
            encryption: {rootKey: {file: \(key)}}
            """
        try DurableFile.write(text, to: file)
        try DurableFile.write("KIT_SECRET=\(String(repeating: "s", count: 40))\n", to: folder + "/etc/hub.env")
        let (original, generated) = (try SealingKey.generate(), try SealingKey.generate())
        try DurableFile.write(original, to: key)
        let kit = try RecoveryKit(configuration: file, now: .system)
        try remove("etc/hub.yaml", "etc/hub.env")
        try DurableFile.write(generated, to: key)
        #expect(failure { try kit.install() }.contains(key))
        #expect(try contents().count == 1)
        _ = try kit.install(replacing: true)
        #expect(try [key, key + ".before-restore"].map { try TextFile.read($0) } == [original, generated])
        #expect(try ConfigurationFile.check(file).configuration.accounts.count == 1)
    }

    @Test func aRotationMakesTheKitStaleAndARenewalDoesNot() throws {
        #expect(try KitRecord(beside: file) == nil)
        try install()
        for name in ["data/node.pem", "data/api.pem", "data/revocations.pem"] {
            try DurableFile.write(TextFile.read("\(folder)/\(name)") + "\n", to: "\(folder)/\(name)")
        }
        #expect(try KitRecord(beside: file)?.changedFiles == [])
        for name in ["etc/hub.root.key", "etc/hub.admin.token", "etc/hub.identities.key", "data/gossip.keys"] {
            try DurableFile.write(SealingKey.generate(), to: "\(folder)/\(name)")
            #expect(try KitRecord(beside: file)?.changedFiles == ["\(folder)/\(name)"])
            try RecoveryKit(configuration: file, now: .system).record()
        }
        #expect(try KitRecord(beside: file)?.changedFiles == [])
    }

    @Test func aDamagedKitIsRefused() throws {
        try install()
        let text = try TextFile.read(kitFile)
        for (damaged, reason) in [
            (String(text.dropLast(20)), "truncated"),
            (text.replacing("hub.root.key", with: "hub.rout.key"), "checksum"),
            (text.replacing("BEGIN PRIVATE", with: "BEGIN PRIVATF"), "checksum"),
            (text.replacing(#/"format" ?: 1/#, with: #""format": 2"#), "later release"),
        ] {
            try DurableFile.write(damaged, to: kitFile)
            #expect(failure { try RecoveryKit(file: kitFile) }.contains(reason))
        }
        try DurableFile.write(text.replacing("\n", with: "\r\n"), to: kitFile)
        #expect(try RecoveryKit(file: kitFile).node == "hub-1")
    }

    @Test func aRestoredMemberCanFormItsCellAlone() throws {
        var kit = try begin().kit
        let text = String(decoding: kit.configuration.content, as: UTF8.self)
        kit.configuration.content = Data(text.replacing("members: {", with: "members: {hub-2: 10.0.0.2:7401, ").utf8)
        try kit.dropOtherMembers()
        _ = try kit.install()
        #expect(try ConfigurationFile.load(file).cellMembers?.members.map(\.name) == ["hub-1"])
    }

    @Test func thePackagesConfigurationCountsOnceItHasData() throws {
        let packaged = try TextFile.read(TestNodeFiles.root.appendingPathComponent("deploy/debian/main.yaml").path)
        try DurableFile.write(packaged.replacing("/var/lib/busbar", with: folder), to: folder + "/etc/main.yaml")
        try FileManager.default.createDirectory(atPath: folder + "/main", withIntermediateDirectories: true)
        #expect(ConfigurationFolder.names(in: folder + "/etc") == ["main.yaml"])
        try install()
        #expect(ConfigurationFolder.names(in: folder + "/etc") == ["hub.yaml"])
        try DurableFile.write("{}", to: folder + "/main/identities.json")
        #expect(ConfigurationFolder.names(in: folder + "/etc") == ["hub.yaml", "main.yaml"])
    }

    @Test(arguments: [
        ["--address", "10.0.0.1:443"], ["--address", "0.0.0.0"], ["--address", "10.0.0.256"],
        ["--name", "*.example.com"],
        ["--cell", "../x"], ["--trust-domain", "Example.com"], ["--admin-listen", "0.0.0.0:9090"],
        ["--peer-port", "443"],
        ["--certificate-seconds", "1"], ["--start", "--config", "/tmp/hub.yaml"],
    ])
    func badOptionsAreRefused(options: [String]) throws {
        let good = ["--address", "node.example.com"]
        _ = try InitCommand.parse(good)
        let text = failure { try InitCommand.parse(options[0] == "--address" ? options : good + options) }
        #expect(text.contains(options[0]) || text.contains("ports must differ"))
    }
}
