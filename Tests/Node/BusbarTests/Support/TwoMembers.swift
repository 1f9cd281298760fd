import EventModel
import Foundation
import MemoryPorts
import Replication
import SansIO
import StorePorts
import TLS
import TestSupport
import Testing

@testable import NodeSettings

/// The files of two members, with the leader's merge and a store between them.
class TwoMembers {
    final class Member {
        let directory: String
        var files: StateFiles
        var identities: String { directory + "/identities.json" }

        init(key: String, _ text: String = "") throws {
            directory = try TemporaryFolders.make("busbar-state").path
            try FileManager.default.createDirectory(atPath: directory + "/cell", withIntermediateDirectories: true)
            try DurableFile.write(key, to: directory + "/key")
            try Self.configure(directory, text)
            files = try Self.load(directory)
        }

        private static func load(_ directory: String) throws -> StateFiles {
            var loaded = try LoadedConfiguration(directory + "/node.yaml", environment: [:])
            loaded.configuration.cellMembers = CellSettings(members: [])
            loaded.configuration.node = directory
            return try StateFiles(loaded)
        }

        private static func configure(_ directory: String, _ text: String) throws {
            let start = """
                data: \(directory)
                listeners: [{port: 0}]
                admin: {port: 0}
                identities: {file: identities.json, sealingKeyFile: \(directory)/key}

                """
            try DurableFile.write(start + text, to: directory + "/node.yaml")
        }

        func configure(_ text: String) throws { try Self.configure(directory, text) }

        func restart() throws { files = try Self.load(directory) }

        @discardableResult
        func addKey(_ account: String) throws -> String {
            let sealing = try SealingKey(file: directory + "/key", variable: nil, environment: [:])
            return try IdentityFile.edit(identities) { file in
                if !file.accounts.contains(where: { $0.id == account }) {
                    file.accounts.append(.init(id: account, organization: nil, keys: [], principals: []))
                }
                return try file.createKey(for: IdentityFile.Subject(account), sealing: sealing).id
            }
        }
    }

    let (first, second) = ("111122223333", "222233334444")
    let declared =
        #"accounts: [{id: "999988887777", keys: [{id: AKIAFILE, secret: a-secret-of-many-letters}]}]"#
    let key = String(repeating: "ab", count: 32)
    let shard = VirtualShard()
    let store: MemoryStore
    let leader: Member
    let standby: Member
    var members: [UInt64] = [1]
    var state = CellState()

    init() throws {
        store = MemoryStore { [shard] in shard.post($0) }
        (leader, standby) = (try Member(key: key), try Member(key: key))
        for member in [leader, standby] { try reload(member) }
    }

    @discardableResult
    func reload(_ member: Member, _ intent: FileInput.Intent = .apply, disowns: Bool = false) throws -> StateVerdict {
        try member.files.read(against: state)
        var submission = StateSubmission()
        submission.traits = leader.files.traits
        if state.origin(members: members) == .own {
            submission.inputs = member.files.inputs(
                [.identities: intent, .accounts: intent, .settings: intent],
                for: state,
                disowns: disowns
            )
        }
        submission.commands = try member.files.queue.commands()
        submission.offers = try member.files.offers(to: state, revocationLists: [:])
        submission.declarations = member.files.settledDeclarations
        let context = StateMerge.Context(
            members: members,
            submissions: [submission],
            files: state.origin(members: members) == .own ? leader.files : member.files,
            submitter: "one",
            time: shard.now
        ) {
            $0.description != "000000000000"
        }
        let merge = StateMerge(submission, into: state, context)
        store.configure(try state.rowChanges(to: merge.state)) { _ in }
        var rows: [ConfigurationEntry] = []
        store.configuration(prefix: "", within: .nodeWithoutLimit) { rows = (try? $0.get()) ?? [] }
        shard.run()
        state = try CellState(rows: rows)
        #expect(state == merge.state)
        try follow(member)
        return merge.verdict
    }

    @discardableResult
    func follow(_ member: Member) throws -> CellConfiguration {
        try member.files.read(against: state)
        _ = member.files.write(state)
        return try CellConfiguration(state, files: member.files) { _ in true }
    }

    func keys(_ member: Member) throws -> Set<String> {
        Set(try follow(member).node.accounts.flatMap(\.keys).map(\.id))
    }

    func command<Value>(_ body: (inout TenantBook) throws -> Value) throws -> Value {
        let draft = try leader.files.draft(on: state, by: "user ada", at: shard.now, body)
        store.configure(try state.rowChanges(to: draft.state)) { _ in }
        shard.run()
        state = draft.state
        return draft.outcome
    }

    /// Adds a tenant as a command does, and returns the ID of its key.
    func add(_ account: String) throws -> String {
        let change = TenantChange(try #require(AccountID(account)), .add(.init(name: nil, organization: nil)))
        return try #require(try command { try $0.apply(change) { _ in true } }.key).id
    }
}
