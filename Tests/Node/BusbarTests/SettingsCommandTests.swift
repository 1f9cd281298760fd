import Authorization
import EventModel
import Foundation
import Replication
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import NodeSettings

/// Commands on a single node, whose store is a dictionary of rows.
@Suite final class SettingsCommandTests {
    private let folder: String
    private let now = Timestamp(milliseconds: 1_000)
    private var rows: [String: [UInt8]] = [:]
    private var settings: SingleNodeSettings
    private var marker: String { folder + "/settings.seen" }

    init() throws {
        folder = try TemporaryFolders.make("busbar-settings").path
        try DurableFile.write(String(repeating: "ab", count: 32), to: folder + "/key")
        settings = SingleNodeSettings(try Self.write("", in: folder), at: now)
    }

    @discardableResult
    private static func write(_ text: String, in folder: String) throws -> LoadedConfiguration {
        let rootKey = try TemporaryFolders.make("busbar-root").path + "/root.key"
        let start = """
            data: \(folder)
            listeners: [{port: 0}]
            admin: {port: 0}
            identities: {file: identities.json, sealingKeyFile: key}
            encryption: {rootKey: {file: \(rootKey)}}

            """
        try DurableFile.write(String(repeating: "cd", count: 32), to: rootKey)
        try DurableFile.write(start + text, to: folder + "/node.yaml")
        return try LoadedConfiguration(folder + "/node.yaml", environment: [:])
    }

    private var entries: [ConfigurationEntry] {
        rows.map { ConfigurationEntry(key: $0.key, value: $0.value, revision: 1) }
    }

    private func save() throws {
        for change in try settings.unsaved() { rows[change.key] = change.value }
        try settings.noteSaved()
    }

    private func start(_ text: String) throws {
        settings = SingleNodeSettings(try Self.write(text, in: folder), at: now)
        _ = try settings.resume(from: entries, at: now)
        try save()
    }

    private func reload(_ text: String, isConfirmed: Bool = false, except held: [String] = []) throws {
        let file = try Self.write(text, in: folder).file
        let reading = try ConfigurationFile.read(TextFile.read(file), file: file, environment: [:])
        settings.take(reading, isConfirmed: isConfirmed, except: held, at: now)
        try save()
    }

    private var refused: [String] { settings.refusals.compactMap(\.entry) }

    private func run(_ command: SettingsCommand) throws {
        settings = settings.accepting(try settings.editor.draft(command, on: settings.state, by: "user ada", at: now))
        try save()
    }

    private func set(_ name: String, _ text: String?) throws {
        try run(.set(name: name, value: try text.map { try SettingText.parse($0) }))
    }

    private var node: NodeConfiguration {
        var node = settings.editor.own
        #expect(settings.apply(to: &node).isEmpty)
        return node
    }

    @Test func aNodeThatUsesOnlyItsFileFollowsItAfterARestore() throws {
        try start("maximumHops: 2")
        try start("maximumHops: 3")
        #expect(node.maximumHops == 3 && settings.state.ledger == SettingsLedger())
        try FileManager.default.removeItem(atPath: marker)
        try start("maximumHops: 2")
        #expect(node.maximumHops == 2 && refused.isEmpty)
    }

    @Test func anEarlierFileAppliesOnlyWithAConfirmation() throws {
        try start("maximumHops: 2")
        try reload("maximumHops: 3\nquotas: {queues: 7}")
        for step in [{ try self.reload("maximumHops: 2") }, { try self.start("maximumHops: 2") }] {
            try step()
            #expect(node.maximumHops == 3 && node.accountQuotas.count == 1)
            #expect(refused == ["maximumHops", "quotas.queues"] && settings.refusals[0].needsConfirmation)
        }
        try set("regions", "[eu-west-1]")
        try start("maximumHops: 2")
        #expect(node.maximumHops == 3, "a command confirms nothing else")
        try reload("maximumHops: 2", isConfirmed: true)
        try start("maximumHops: 2")
        #expect(node.maximumHops == 2 && node.accountQuotas.isEmpty && refused.isEmpty)
    }

    @Test func anEditThatWasHeldBackAppliesAtTheNextStart() throws {
        try start("")
        try reload("maximumHops: 1\nquotas: {queues: 7}", except: ["maximumHops"])
        #expect(node.maximumHops == 16 && node.accountQuotas.count == 1)
        try start("maximumHops: 1\nquotas: {queues: 7}")
        #expect(node.maximumHops == 1 && refused.isEmpty)
    }

    @Test func anEarlierFileSuspendsTheGrantsThatItLacks() throws {
        let earlier = "networks: {erp: {accounts: ['111122223333'], networks: [10.1.0.0/16]}}"
        let newest = """
            networks: {erp: {accounts: ['111122223333'], networks: [10.0.0.0/8]}, all: {accounts: ['*'], networks: [10.9.0.0/16]}}
            mqtt: {brokers: [{url: 'mqtt://broker.test', accounts: ['*']}]}
            endpoints: {allowedNetworks: [192.168.0.0/16]}
            """
        try start(earlier)
        let before = node
        try reload(newest)
        let granted = node
        for step in [{ try self.reload(earlier) }, { try self.start(earlier) }] {
            try step()
            #expect(node.networks == before.networks && node.brokers.isEmpty && refused.count == 4)
            #expect(node.endpoints.allowedNetworks.isEmpty)
        }
        try reload(newest)
        #expect(node.networks == granted.networks && node.brokers == granted.brokers && refused.isEmpty)
        try reload(earlier, isConfirmed: true)
        #expect(node.networks == before.networks && refused.isEmpty)
    }

    @Test func aFileTakesAwayItsGrantAlthoughACommandHasChangedIt() throws {
        try start("networks: {erp: {accounts: ['111122223333'], networks: [10.1.0.0/16]}}")
        try set("networks.erp", "{accounts: ['*'], networks: [10.1.0.0/16]}")
        try reload("maximumHops: 3")
        #expect(node.networks.isEmpty && refused.isEmpty)
    }

    @Test func anEarlierFileKeepsACopyOutOfTheBucket() throws {
        try start("")
        try start("offsite: {url: 'file:///mnt/a'}")
        try reload("")
        #expect(node.offsite != nil && refused == ["offsite.url"])
        try start("")
        try reload("")
        #expect(node.offsite == nil && refused.isEmpty)
    }

    @Test func aNodeThatLeavesACellForgetsItsFormerFiles() throws {
        try start("maximumHops: 2")
        try start("maximumHops: 3")
        rows["cell-state/entry/cell/members"] = Array("1 2".utf8)
        try start("maximumHops: 2")
        #expect(node.maximumHops == 2 && refused.isEmpty)
    }

    @Test func aCommandOutlastsRestartsUntilTheFileHasAnotherValue() throws {
        try start("maximumHops: 2")
        try set("maximumHops", "3")
        #expect(settings.pending(in: settings.state) == ["maximumHops"] && node.settings.values["maximumHops"] == ["3"])
        try start("maximumHops: 2\nregions: [eu-west-1]")
        #expect(node.maximumHops == 3 && node.regions == ["eu-west-1"] && settings.overridden == ["maximumHops"])
        try start("")
        #expect(node.maximumHops == 3 && refused.isEmpty)
        try start("maximumHops: 5")
        #expect(node.maximumHops == 5 && settings.overridden.isEmpty)
        #expect(settings.state.settingsHistory.map(\.name) == ["maximumHops", "regions", "regions", "maximumHops"])
    }

    @Test func afterARestoreTheBackupPrevailsOverAnOlderFile() throws {
        try start("offsite: {url: 'file:///mnt/a', standby: [dr]}\nendpoints: {allowedNetworks: [10.0.0.0/8]}")
        try FileManager.default.removeItem(atPath: marker)
        try start("offsite: {url: 'file:///mnt/copy'}\nmaximumHops: 2")
        #expect(node.endpoints.allowedNetworks.count == 1 && node.maximumHops == 16)
        #expect(node.offsite?.bucket.url == .directory("/mnt/copy") && node.offsite?.standby == ["dr"])
        try start("maximumHops: 4")
        #expect(node.maximumHops == 4 && node.offsite == nil && node.endpoints.allowedNetworks.count == 1)
    }

    @Test func aPromotionMovesTheBackupToItsBucket() throws {
        try run(.enableOffsite(OffsiteRequest(url: "file:///mnt/a")))
        var bucket = BucketSettings(url: .s3(bucket: "backups", prefix: "hub"))
        bucket.use(ClientKey(id: "GIVEN", secret: "a-secret"))
        let own = settings.editor.own
        for change in try StoredSettings(rows: entries).relocating(to: bucket, for: own, now: now) {
            rows[change.key] = change.value
        }
        #expect(try StoredSettings(rows: entries).relocating(to: bucket, for: own, now: now).isEmpty)
        #expect(try StoredSettings(rows: entries).offsite(for: own)?.bucket == bucket)
        try start("offsite: {suspended: true}")
        #expect(node.offsite == nil)
        try start("")
        #expect(node.offsite?.bucket == bucket)
    }

    @Test func theAuthoritiesOfABucketOutlastNewCredentials() throws {
        var request = OffsiteRequest(url: "s3://backups/hub")
        request.endpoint = "https://store.example.com"
        for key in [
            SealedBucketKey(id: "A", secret: "a", roots: "PEM"), SealedBucketKey(id: "B", secret: "b", roots: nil),
        ] {
            request.key = key
            try run(.enableOffsite(request))
        }
        try FileManager.default.removeItem(atPath: try #require(node.offsite?.bucket.roots))
        let bucket = try #require(node.offsite?.bucket)
        #expect(try bucket.credentials?.id == "B" && bucket.roots.map { try TextFile.read($0) } == "PEM")
    }

    @Test func aCellBeginsWithWhatCommandsHaveSetOnItsFirstNode() throws {
        try start("maximumHops: 2")
        try set("maximumHops", "3")
        var state = try CellState(rows: entries)
        let inFile = StateEdit(key: "setting/maximumHops", value: #""2""#, since: 0)
        state.adopt(files: [inFile], declarations: "", members: [1, 2, 3])
        #expect(state.value(of: "maximumHops") == #""3""# && state.admitted(proposals: [inFile]).isEmpty)
    }

    @Test func theFilesOfARestoredCellsMembersOnlySubmitLaterEdits() {
        var state = CellState()
        state.adopt(files: [], declarations: "", members: [1])
        let found = StateEdit(key: "setting/maximumHops", value: #""2""#, since: 0)
        let later = StateEdit(key: "setting/maximumHops", value: #""3""#, since: 7)
        #expect(state.admitted(proposals: [found]) == [found])
        state.adopt(files: [found], declarations: "", members: [2])
        #expect(state.settings.isEmpty && state.admitted(proposals: [found, later]) == [later])
    }

    @Test func aSingleNodeEndsTheStateOfItsFormerCell() throws {
        rows["cell-state/entry/cell/members"] = Array("1 2".utf8)
        try start("")
        #expect(try CellState(rows: entries).origin(members: [3]) == .new)
    }

    @Test func keysWithinAValueAreSetAlone() throws {
        try set("mqtt.brokers", "[{url: 'mqtt://broker.local', accounts: ['*']}]")
        #expect(node.brokers.count == 1)
        let shown = try settings.editor.settings(named: "mqtt.brokers", in: settings.state)
        let value = try JSONValue(parsing: try #require(shown.first?.value))
        #expect(try SettingText.parse(SettingText.show(value)) == value)
        try set("mqtt.brokers", nil)
        #expect(node.brokers.isEmpty && settings.state.settings.isEmpty)
    }

    @Test(
        arguments: [
            ("limits.rulesPerBus", "0", "from 1 to 1000000"),
            ("limits.rulesPerBuss", "7", "did you mean 'rulesPerBus'"),
            ("limits.rulesPerBuss", nil, "did you mean 'rulesPerBus'"),
            ("limits.rulesPerBus.x", "7", "whole number"),
            ("limits.maximumConnections", "7", "not a shared setting"),
            ("maximumHop", "7", "did you mean 'maximumHops'"),
            ("admin.users", "[]", "not a shared setting"),
            ("offsite.credentials", "{id: a}", "not a shared setting"),
            ("quotas", "{}", "is a section"),
            ("services[0]", "x", "a list is set as a whole"),
            ("maximumHops", "", "config unset"),
            ("maximumHops", "[", "not YAML"),
            ("regions", "[[[[[[[[[[[a]]]]]]]]]]]", "nested too deeply"),
            ("endpoints.allowedNetworks", "[nowhere]", "endpoints.allowedNetworks"),
            ("peers.retentionHours", "5", "no section `peers`"),
            ("gateway.enabled", "true", "needs peers"),
            ("offsite.url", "file:///mnt", "busbar backup enable"),
            ("offsite.standby", "[dr]", "backup is off"),
            ("services", "[{key: {id: a}}]", "stays in the file"),
            (
                "services", "[{account: '111122223333', services: [sns], endpoint: 'http://127.0.0.1:1'}]",
                "has no key for"
            ),
            ("issuers", "[{url: 'https://a.example.com', authorities: /nowhere.pem}]", "cannot be used"),
            ("issuers", "[{url: 'https://a.example.com', console: {scopes: [email]}}]", "clientId"),
            ("issuers", "[{url: 'https://a', console: {clientId: c, clientSecretFile: /nowhere}}]", "cannot be read"),
            (
                "issuers", "[{url: 'https://a', console: {clientId: c}}, {url: 'https://b', console: {clientId: c}}]",
                "two"
            ),
        ] as [(String, String?, String)]
    )
    func aMistakeIsNamedAndChangesNothing(name: String, value: String?, problem: String) throws {
        let refusal = try #require(throws: SettingsRefusal.self) { try self.set(name, value) }
        #expect(refusal.description.contains(problem) && rows.isEmpty, "\(refusal)")
    }

    @Test func networksNeedNoRestartAndSurviveARestore() throws {
        try set("networks.shop-1", "{accounts: [o-shop], publicHosts: []}")
        try set("networks.erp", "{accounts: [o-shop], networks: [10.0.0.0/8]}")
        #expect(settings.pending(in: settings.state).isEmpty)
        try FileManager.default.removeItem(atPath: marker)
        try start("")
        #expect(node.networks.map(\.name) == ["erp", "shop-1"] && node.networks.last?.publicHosts == [])
        for _ in 0..<2 { try set("networks.erp", nil) }
        #expect(node.networks.map(\.name) == ["shop-1"])
    }

    @Test func settingsThatConflictAreRefused() throws {
        try set("strictCompatibility", "true")
        #expect(throws: SettingsRefusal.self) { try self.set("keptLetters.retentionDays", "3") }
    }

    @Test func theHistoryIsBoundedAndHasNoSecrets() throws {
        var state = CellState()
        for number in 0...SettingChange.capacity {
            state.change([Setting(name: "regions", value: "\(number)")], by: "user ada", at: now)
        }
        state.change([Setting(name: "functions", value: "?token=a-secret")], by: "user ada", at: now)
        state.setBucketAccess("a-secret", by: "user ada", at: now)
        state.change([Setting(name: "issuers", value: String(repeating: "é", count: 9_000))], by: "user ada", at: now)
        let history = state.settingsHistory
        #expect(history.count == SettingChange.capacity && history.first?.after == "4")
        #expect(history.allSatisfy { $0.after?.contains("a-secret") == false && $0.after?.utf8.count ?? 0 <= 400 })
    }
}
