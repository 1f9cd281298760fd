import Authorization
import Brokers
import EventModel
import Foundation
import HTTPTargets
import MemoryPorts
import Replication
import Router
import SansIO
import StorePorts
import TLS
import TestSupport
import Testing
import Transport

@testable import NodeSettings

@Suite final class StateFilesTests: TwoMembers {
    @Test func aFileAndACommandEachKeepTheFieldsOfTheOther() throws {
        try standby.addKey(first)
        try IdentityFile.edit(standby.identities) { $0.accounts[0].quotas = ["queues": 1] }
        try reload(standby)
        try command { $0.file.accounts[0].quotas = ["queues": 3, "storedMegabytes": 4] }
        try IdentityFile.edit(standby.identities) { $0.accounts[0].organization = .init(id: "o-1", paths: []) }
        #expect(try reload(standby).invalid.isEmpty)
        try IdentityFile.edit(standby.identities) { $0.accounts[0].quotas = ["queues": 2] }
        #expect(try reload(standby).invalid.values.first?.contains("a command has set `quotas.queues`") == true)
        try reload(standby, .confirm)
        let account = try IdentityFile(entries: state.entries).accounts[0]
        #expect(account.organization?.id == "o-1" && account.quotas == ["queues": 2, "storedMegabytes": 4])
    }

    @Test func theSameFileAgainRemovesNoTenantOfACommand() throws {
        let made = try add(second)
        let own = try standby.addKey(first)
        let text = try TextFile.read(standby.identities)
        try reload(standby)
        for member in [standby, leader, standby] {
            try DurableFile.write(text, to: member.identities)
            #expect(try reload(member).applied.isEmpty && keys(member) == [made, own])
            #expect(try TextFile.read(member.identities) == text)
        }
    }

    @Test func aCommandRevokesAKeyOfTheConfigurationForGood() throws {
        try standby.configure(declared)
        try reload(standby)
        try command { $0.inactive = ["AKIAFILE"] }
        #expect(try reload(standby, .overwrite).applied.isEmpty && keys(standby).isEmpty)
        try command { $0.inactive = [] }
        #expect(try keys(standby) == ["AKIAFILE"])
        try command { $0.declared[0].keys = [] }
        try leader.configure(declared)
        for member in [standby, leader] { try reload(member, .overwrite) }
        #expect(try keys(standby).isEmpty && standby.files.differences(from: state).isEmpty)
        try standby.configure(declared.replacing("a-secret", with: "another-secret"))
        #expect(try reload(standby).applied == ["access key AKIAFILE: added"])
        #expect(state.settingsHistory.map(\.after).suffix(4) == [#""inactive""#, #""active""#, nil, #""active""#])
    }

    @Test func aLeaderRefusesADeletedSecretThatOnlyAnotherMemberHas() throws {
        try standby.configure(declared)
        try reload(standby)
        try command { $0.declared[0].keys = [] }
        try standby.configure(declared.replacing("AKIAFILE", with: "AKIAOTHER"))
        #expect(try reload(standby).invalid.values.first?.contains("was deleted") == true && keys(leader).isEmpty)
    }

    @Test func aRestartedMajorityOnlySuspendsTheKeysOfAnAccountWithData() throws {
        try standby.configure(declared)
        try reload(standby)
        var submission = StateSubmission()
        submission.traits = leader.files.traits
        submission.proposals = EntryKind.declared.entries(in: state.entries).map { StateEdit(key: $0.key, value: nil) }
        let context = StateMerge.Context(
            members: members,
            submissions: [submission],
            files: leader.files,
            submitter: standby.directory,
            time: shard.now
        ) { _ in true }
        let merged = StateMerge(submission, into: state, context).state
        store.configure(try state.rowChanges(to: merged)) { _ in }
        shard.run()
        state = merged
        #expect(try keys(leader).isEmpty && follow(leader).node.accounts.count == 1)
        #expect(try reload(standby).applied == ["access key AKIAFILE: no longer suspended"])
        #expect(try keys(leader) == ["AKIAFILE"])
    }

    @Test func aCommandOnAStoppedMemberRunsOnce() throws {
        let id = try add(first)
        let draft = try standby.files.draft(on: state, by: "a command", at: shard.now) {
            try $0.file.changeKey(id, isActive: false)
        }
        try standby.files.queue.add(ownerOf: nil) { draft.command }
        let queued = try standby.files.queue.commands()
        try reload(standby)
        #expect(try keys(leader).isEmpty && standby.files.queue.isEmpty && queued.allSatisfy(state.hasRun))
    }

    @Test func theFilesOfANewMemberChangeNothingThatTheCellHas() throws {
        let id = try leader.addKey(first)
        try reload(leader)
        let new = try Member(key: key, declared + "\nmaximumHops: 2")
        try IdentityFile.edit(new.identities) {
            $0.accounts = [.init(id: first, name: "shop", keys: [], principals: [])]
        }
        #expect(try reload(new).applied.isEmpty && keys(new) == [id])
        #expect(new.files.differences(from: state).contains("maximumHops: only in the file"))
    }

    @Test func aFileOfTheFormerReleaseCountsAsMadeByCommands() throws {
        let ids = [try add(first), try add(second)]
        let upgraded = try Member(key: key)
        var file = try IdentityFile(entries: state.entries)
        let record = try CanonicalJSON.encode(["entries": file.entries()])
        try DurableFile.write(record, to: upgraded.directory + "/cell/baseline.json")
        try DurableFile.write("V1", to: upgraded.directory + "/identities.version")
        // A command of that release has edited the file, and nobody has reloaded.
        file.cellVersion = "V1"
        file.accounts[0].keys[0].active = false
        try IdentityFile.edit(upgraded.identities) { $0 = file }
        try upgraded.restart()
        try reload(upgraded)
        #expect(try keys(leader) == [ids[1]])
        #expect(!FileManager.default.fileExists(atPath: upgraded.directory + "/cell/baseline.json"))
        try IdentityFile.edit(upgraded.identities) { $0 = IdentityFile() }
        for intent in [FileInput.Intent.apply, .confirm] {
            #expect(try reload(upgraded, intent).invalid.values.count { $0.contains("stays with its keys") } == 2)
        }
        let verdict = try reload(upgraded, disowns: true)
        #expect(
            verdict.applied
                == [first, second].map { "account \($0): no longer follows the identity file, and keeps its keys" }
        )
        #expect(try verdict.invalid.isEmpty && reload(upgraded).invalid.isEmpty && keys(leader) == [ids[1]])
    }

    @Test func whatLeavesAFileOfTheFormerReleaseStopsWorking() throws {
        _ = [try add(first), try add(second)]
        var former = try IdentityFile(entries: state.entries)
        former.cellVersion = "V1"
        try IdentityFile.edit(standby.identities) { $0 = former }
        try reload(standby)
        try IdentityFile.edit(standby.identities) { file in
            file.accounts.removeLast()
            file.accounts[0].keys = []
        }
        #expect(try reload(standby).invalid.keys.sorted() == ["identity/\(second)"] && keys(leader).isEmpty)
    }

    @Test func aFileOfTheFormerReleaseThatComesLateTakesOverNothing() throws {
        let made = try add(first)
        var former = try IdentityFile(entries: state.entries)
        former.cellVersion = "V1"
        let declared = try standby.addKey(second)
        try reload(standby)
        let own = try Data(contentsOf: URL(fileURLWithPath: standby.identities))
        try IdentityFile.edit(standby.identities) { $0 = former }
        try reload(standby)
        try own.write(to: URL(fileURLWithPath: standby.identities))
        #expect(try reload(standby).invalid.keys.sorted() == ["identity/\(first)"] && keys(leader) == [made, declared])
        #expect(try reload(standby, .confirm, disowns: true).invalid.isEmpty && keys(leader) == [made, declared])
    }

    @Test(arguments: [nil, "", "{", #"{"version": 2, "accounts": []}"#])
    func aMissingOrCorruptIdentityFileRemovesNothing(text: String?) throws {
        let id = try standby.addKey(first)
        try reload(standby)
        try FileManager.default.removeItem(atPath: standby.identities)
        if let text { try DurableFile.write(text, to: standby.identities) }
        #expect(try reload(standby).applied.isEmpty && keys(standby) == [id])
        #expect(standby.files.errors.isEmpty == (text == nil))
        #expect((standby.files.missingIdentityFile(in: state) != nil) == (text == nil))
    }

    @Test func anErrorInAnAccountKeepsNoRevokedKey() throws {
        let ids = [try standby.addKey(first), try standby.addKey(first), try standby.addKey(second)]
        try reload(standby)
        try IdentityFile.edit(standby.identities) { file in
            file.accounts[0].quotas = ["typo": 1]
            file.accounts[0].keys.removeAll { $0.id == ids[0] }
            file.accounts.removeLast()
        }
        try reload(standby)
        #expect(try keys(leader) == [ids[1]] && standby.files.errors.count == 1)
    }

    @Test func aMemberWithAnotherSealingKeyHostsTheAccountsAndAddsNoKeys() throws {
        let odd = try Member(key: String(repeating: "cd", count: 32))
        #expect(try follow(odd).problems[.sealingKey] != nil)
        try odd.addKey(first)
        #expect(try reload(odd).invalid.count == 1)
        let id = try leader.addKey(second)
        try reload(leader)
        #expect(try follow(odd).node.accounts.map(\.id.description) == [first, second] && keys(leader) == [id])
    }

    @Test func aRunningMemberKeepsASealingKeyThatWorks() throws {
        let id = try leader.addKey(first)
        try reload(leader)
        try DurableFile.write(String(repeating: "cd", count: 32), to: leader.directory + "/key")
        #expect(try follow(leader).problems[.sealingKey] != nil && keys(leader) == [id])
    }

    @Test func aRefusedAccountIsOfferedAgain() throws {
        try standby.addKey("000000000000")
        try standby.addKey(first)
        #expect(try reload(standby).invalid.count == 2 && keys(leader).count == 1)
        #expect(try reload(standby).invalid.count == 2)
    }

    @Test func declaredSecretsAreReplicatedSealed() throws {
        try standby.configure(declared)
        try reload(standby)
        #expect(try follow(leader).node.accounts.first?.keys.first?.secret == "a-secret-of-many-letters")
        #expect(!state.entries.values.contains { $0.contains("a-secret") })
        try standby.configure(#"accounts: [{id: "999988887777", typo: 1}]"#)
        try reload(standby)
        #expect(try keys(leader).isEmpty && EntryKind.secret.entries(in: state.entries).isEmpty)
    }

    @Test func deliverySettingsAreSharedAndSurviveErrors() throws {
        try standby.configure(
            """
            endpoints: {allowedNetworks: [10.0.0.0/8], maximumTimeoutSeconds: 9, maximumConcurrency: 3}
            limits: {rulesPerBus: 7, maximumConnections: 9}
            strictCompatibility: true
            services:
              - {account: "\(first)", services: [sns], endpoint: "http://127.0.0.1:1", key: {id: K, secretFile: key}}
            """
        )
        try reload(standby)
        for text in ["endpoinst: {}", "[", "limits: {rulesPerBus: x}"] {
            try standby.configure(text)
            #expect(try reload(standby).applied.isEmpty)
        }
        let shared = try follow(leader)
        #expect(shared.node.endpoints.allowedNetworks.count == 1 && shared.node.strictCompatibility)
        let limits = shared.node.endpoints.limits
        #expect(limits.maximumTimeoutSeconds == 9 && limits.maximumConcurrency == 3)
        #expect(shared.node.quotas.rulesPerBus == 7 && shared.node.http.maximumConnections != 9)
        #expect(shared.node.services.map(\.credentials) == [.missing] && shared.problems[.settings] != nil)
        #expect(try follow(standby).problems.isEmpty)
    }

    @Test func settingsOfKeptLettersAreSharedOnlyWhenTheyAreSet() throws {
        #expect(!state.entries.keys.contains { $0.contains("keptLetters") })
        try standby.configure("keptLetters: {retentionDays: 3}")
        try reload(standby)
        try leader.configure("strictCompatibility: true")
        try reload(leader)
        let shared = try follow(leader)
        #expect(shared.node.keptLetters.retention == .seconds(3 * 86_400) && shared.node.strictCompatibility)
        #expect(shared.problems.isEmpty)
        try standby.configure("")
        #expect(try reload(standby).invalid.values.first?.contains("an earlier version") == true)
        try reload(standby, .confirm)
        #expect(try follow(standby).node.keptLetters == KeptLetterSettings())
    }

    @Test func networksAreShared() throws {
        try standby.configure("networks: {shop-1: {accounts: [o-shop], publicHosts: []}}")
        try reload(standby)
        #expect(try follow(leader).node.networks.map(\.publicHosts) == [[]])
    }

    @Test func membersShareGrantsOfBrokersAndKeepTheirOwnAuthorities() throws {
        let section = #"mqtt: {brokers: [{url: "mqtts://broker.local", accounts: ["*"], authorities: ca.pem}]}"#
        let authority = try CertificateIssuer.makeRoot(
            key: SigningRequest.makeKey(),
            commonName: "broker",
            serial: [1],
            validity: shard.now...(shard.now + .seconds(86_400))
        ).pem
        for member in [leader, standby] { try DurableFile.write(authority, to: member.directory + "/ca.pem") }
        try standby.configure(section)
        try reload(standby)
        #expect(try follow(leader).node.brokers.map(\.authorities) == [""])
        #expect(try follow(leader).problems[.settings]?.contains("mqtts://broker.local") == true)
        try leader.configure(section)
        try reload(leader)
        for member in [leader, standby] {
            let shared = try follow(member)
            #expect(shared.problems.isEmpty && shared.node.brokers.map(\.authorities) == [member.directory + "/ca.pem"])
        }
    }

    @Test func aRestoredBackupBringsBackNoDeclaredKeyThatALaterFileLacks() throws {
        try standby.configure(declared)
        let id = try standby.addKey(first)
        try reload(standby)
        members = [2]
        try leader.configure(#"accounts: [{id: "999988887777"}]"#)
        try reload(leader)
        #expect(try keys(leader) == [id])
    }

    @Test(arguments: [false, true]) func aRestoredCellTakesOnlyAnIdentityFileThatIsLater(isLater: Bool) throws {
        let old = try leader.addKey(first)
        try reload(leader)
        let copy = try TextFile.read(leader.identities)
        let new = try leader.addKey(first)
        try reload(leader)
        try IdentityFile.edit(leader.identities) { $0.accounts[0].keys.removeAll { $0.id == old } }
        if !isLater { try DurableFile.write(copy, to: leader.identities) }
        members = [2]
        for _ in 0..<2 { try reload(leader) }
        #expect(try keys(leader) == (isLater ? [new] : [old, new]))
    }

    @Test func aRestoredCellTakesNoRevokedKeyFromAnOutdatedFile() throws {
        for member in [leader, standby] {
            try member.configure(declared)
            try reload(member)
        }
        try standby.configure(#"accounts: [{id: "999988887777"}]"#)
        try reload(standby)
        members = [2]
        try reload(leader)
        #expect(try keys(leader).isEmpty)
    }

    @Test func anEarlierIdentityFileNeedsConsentAndBringsNoSecretBack() throws {
        try leader.addKey(first)
        try reload(leader)
        let copy = try TextFile.read(leader.identities)
        try IdentityFile.edit(leader.identities) { file in
            file.accounts[0].keys = []
            file.accounts[0].name = "shop"
        }
        try reload(leader)
        try DurableFile.write(copy, to: leader.identities)
        try leader.restart()
        let verdict = try reload(leader)
        #expect(verdict.applied.isEmpty && verdict.invalid.count == 2)
        #expect(try reload(leader, .confirm).applied == ["account \(first): changed"] && keys(leader).isEmpty)
    }

    @Test func removingATenantWithDataNeedsConsent() throws {
        let id = try standby.addKey(first)
        try reload(standby)
        try IdentityFile.edit(standby.identities) {
            $0.accounts[0].id = second; $0.accounts[0].keys = []
        }
        #expect(try reload(standby).invalid.keys.sorted() == ["identity/\(first)"] && keys(leader).isEmpty)
        #expect(try reload(standby, .confirm).applied == ["access key \(id): removed", "account \(first): removed"])
    }

    @Test func aMemberWithoutTenantsCanStartAlone() throws {
        try leader.configure(declared)
        try reload(leader)
        #expect(try leader.files.leave(state).isEmpty && ConfigurationFile.load(leader.files.file).accounts.count == 1)
    }

    private func offsite(_ fields: String?) throws -> String {
        let rootKey = try TemporaryFolders.make("busbar-root").path + "/root.key"
        try DurableFile.write(key, to: rootKey)
        return "encryption: {rootKey: {file: \(rootKey)}}\n" + (fields.map { "offsite: {\($0)}" } ?? "")
    }

    private func configure(_ member: Member, offsite fields: String?) throws {
        try member.configure(offsite(fields))
        try member.restart()
    }

    private func run(_ command: SettingsCommand) throws {
        state = try leader.files.editor.draft(command, on: state, by: "user ada", at: shard.now).state
        var rows: [ConfigurationEntry] = []
        store.configuration(prefix: "", within: .nodeWithoutLimit) { rows = (try? $0.get()) ?? [] }
        shard.run()
        store.configure(try CellState(rows: rows).rowChanges(to: state)) { _ in }
        shard.run()
    }

    private func enable(_ url: String) throws {
        var request = OffsiteRequest(url: url)
        request.endpoint = "https://store.example.com"
        request.key = SealedBucketKey(id: "CELL", secret: "the-secret-of-the-cell", roots: nil)
        try run(.enableOffsite(request))
    }

    @Test func aStateWithoutTheOffsiteSectionAdoptsTheLeaders() throws {
        try configure(leader, offsite: "url: 'file:///mnt/a', retentionDays: 3")
        state.entries["cell/sharesOffsite"] = nil
        try reload(leader)
        let shared = try follow(standby)
        #expect(state.sharesOffsite && shared.problems.isEmpty)
        #expect(shared.node.offsite?.retention == .seconds(3 * 86_400))
    }

    @Test func anEditOfTheOffsiteSectionReachesAllMembers() throws {
        try configure(standby, offsite: "url: 'file:///mnt/a', standby: [dr.example.com]")
        #expect(try reload(standby).applied == ["offsite.standby: changed", "offsite.url: changed"])
        #expect(try follow(leader).node.offsite?.standby == ["dr.example.com"])
        #expect(leader.files.overwriting(state).isEmpty)
        try standby.configure(offsite(nil))
        #expect(try follow(standby).node.offsite != nil)
        // A clone stays out of the bucket before the edit is submitted.
        try configure(standby, offsite: nil)
        #expect(try follow(standby).node.offsite == nil && follow(standby).problems[.settings] != nil)
        try reload(standby, .confirm)
        #expect(try follow(leader).node.offsite == nil && follow(standby).problems.isEmpty)
    }

    @Test func membersGetTheSealedCredentialsAndTheirOwnWin() throws {
        try enable("s3://backups/hub")
        #expect(!state.entries.values.contains { $0.contains("the-secret") })
        #expect(try follow(standby).node.offsite?.bucket.credentials?.secret == "the-secret-of-the-cell")
        #expect(standby.files.differences(from: state).isEmpty)
        let own =
            "url: 's3://backups/hub', endpoint: 'https://store.example.com', credentials: {id: OWN, secretFile: key}"
        try configure(standby, offsite: own)
        try reload(standby)
        #expect(try follow(standby).node.offsite?.bucket.credentials?.id == "OWN")
        // Tidying the file does not end the backup.
        try configure(standby, offsite: nil)
        try reload(standby, .confirm)
        #expect(try follow(standby).node.offsite?.bucket.credentials?.id == "CELL")
        try configure(standby, offsite: "suspended: true")
        #expect(try follow(standby).node.offsite == nil && follow(standby).problems[.settings] != nil)
        let odd = try follow(Member(key: String(repeating: "cd", count: 32)))
        #expect(odd.node.offsite?.bucket.credentials == nil && odd.problems[.settings]?.contains("credentials") == true)
    }

    @Test func credentialsAreNotSentToAnotherEndpoint() throws {
        try enable("s3://backups/hub")
        try run(.enableOffsite(OffsiteRequest(url: "s3://backups/other")))
        #expect(try follow(standby).node.offsite?.bucket.credentials?.id == "CELL")
        var request = OffsiteRequest(url: "s3://backups/other")
        request.endpoint = "https://elsewhere.example.com"
        #expect(throws: SettingsRefusal.self) { try self.run(.enableOffsite(request)) }
        try run(.disableOffsite)
        #expect(try follow(standby).node.offsite == nil && state.ledger.bucketAccess == nil)
    }

    @Test func theLaterOfACommandAndAnEditWins() throws {
        try standby.configure("maximumHops: 2")
        try reload(standby)
        try run(.set(name: "maximumHops", value: 3))
        try reload(standby)
        #expect(
            try follow(standby).node.maximumHops == 3 && state.overridden(in: standby.files.settings) == ["maximumHops"]
        )
        try standby.configure("maximumHops: 4")
        try reload(standby)
        #expect(try follow(leader).node.maximumHops == 4 && state.ledger.held.isEmpty)
        try run(.set(name: "maximumHops", value: nil))
        #expect(try follow(standby).node.maximumHops == 16)
        let authors = ["the file of one", "user ada", "the file of one", "user ada"]
        #expect(state.settingsHistory.map(\.author) == authors)
        #expect(state.settingsHistory.map(\.after) == [#""2""#, #""3""#, #""4""#, nil])
    }

    @Test func aRestoredCellKeepsTheSettingsAndAccountsOfItsBackup() throws {
        try standby.configure(declared + "\nendpoints: {allowedNetworks: [10.0.0.0/8]}")
        try reload(standby)
        try enable("s3://backups/hub")
        let restored = try Member(key: key)
        var loaded = try LoadedConfiguration(restored.files.file, environment: [:])
        loaded.configuration.cellMembers = CellSettings(members: [])
        let rows = try CellState().rowChanges(to: state).compactMap { change in
            change.value.map { ConfigurationEntry(key: change.key, value: $0, revision: 1) }
        }
        let foreseen = try StoredSettings(rows: rows).configuration(for: loaded)
        members = [2]
        try reload(restored)
        let shared = try follow(restored)
        for node in [shared.node, foreseen.node] {
            #expect(node.endpoints.allowedNetworks.count == 1 && node.offsite?.bucket.credentials?.id == "CELL")
            #expect(node.accounts.first?.keys.first?.secret == "a-secret-of-many-letters")
        }
        #expect(shared.problems.isEmpty && foreseen.problems.isEmpty)
        #expect(foreseen.differences.contains("endpoints.allowedNetworks: only in the cell"))
    }

    @Test func theLastGoodConfigurationLoadsWithoutItsFiles() throws {
        try leader.configure(#"accounts: [{id: "999988887777", keys: [{id: AKIAFILE, secretFile: key}]}]"#)
        let loaded = try LoadedConfiguration(leader.files.file)
        try FileManager.default.removeItem(atPath: leader.directory)
        let restored = LoadedConfiguration.restore(loaded.file, from: loaded.snapshot.contents)
        #expect(restored?.configuration.accounts.first?.keys.first?.secret == key)
    }
}
