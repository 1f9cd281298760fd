import EventModel
import Foundation
import MemoryPorts
import StorePorts
import TestSupport
import Testing

@testable import NodeRuntime
@testable import NodeSettings

/// How the identity file follows a cell whose members become active one after the other.
@Suite("IdentityExchangeTests")
struct IdentityExchangeTests {
    /// The store of a cell.
    private final class Cell {
        private let shard = VirtualShard()
        private let store: MemoryStore
        let sealingKey: String
        let folder: URL

        init() throws {
            store = MemoryStore { [shard] in shard.post($0) }
            folder = try TemporaryFolders.make("busbar-identities")
            sealingKey = try SealingKey.generate()
        }

        var copy: SharedIdentities {
            var found: [ConfigurationEntry] = []
            store.configuration(prefix: SharedIdentities.prefix) { found = (try? $0.get()) ?? [] }
            shard.run()
            return SharedIdentities(found)
        }

        func configure(_ changes: [ConfigurationChange]) {
            store.configure(changes) { _ in }
            shard.run()
        }

        func member(_ name: String, key: String? = nil) throws -> Member {
            let directory = folder.appendingPathComponent(name)
            try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
            try (key ?? sealingKey).write(toFile: directory.path + "/key", atomically: true, encoding: .utf8)
            return Member(cell: self, directory: directory.path)
        }
    }

    private struct Member {
        let cell: Cell
        let directory: String
        var declared: [AccountID] = []
        var hasIdentities = true

        var file: String { directory + "/identities.json" }

        /// What a takeover and a reload do.
        @discardableResult
        func settle(isStored: Bool = true) -> IdentityExchange.Outcome {
            let identities = NodeConfiguration.Identities(file: file, sealingKeyFile: directory + "/key")
            let exchange = IdentityExchange(
                identities: hasIdentities ? identities : nil,
                declared: declared,
                dataDirectory: directory,
                environment: [:]
            )
            let outcome = exchange.settle(cell.copy)
            if isStored { cell.configure(outcome.changes) }
            return outcome
        }

        func add(_ account: String) throws {
            let sealing = try SealingKey(file: directory + "/key", variable: nil, environment: [:])
            try IdentityFile.edit(file) { file in
                file.accounts.append(.init(id: account, organization: nil, keys: [], principals: []))
                _ = try file.createKey(for: IdentityFile.Subject(account), sealing: sealing)
            }
        }

        func remove(_ account: String) throws {
            try IdentityFile.edit(file) { try $0.remove(IdentityFile.Subject(account)) }
        }

        var accounts: [String] {
            get throws { try IdentityFile.load(file).accounts.map(\.id) }
        }
    }

    private static let (first, second, third) = ("111122223333", "222233334444", "333344445555")

    @Test func anAccountIsThereAfterATakeoverAndARemovedOneIsNot() throws {
        let cell = try Cell()
        let (a, b) = (try cell.member("a"), try cell.member("b"))
        try a.add(Self.first)
        #expect(a.settle().problem == nil)
        let outcome = b.settle()
        #expect(outcome.problem == nil && outcome.replacement == "there was no file")
        #expect(try IdentityFile.load(b.file) == IdentityFile.load(a.file))

        try b.add(Self.second)
        try b.remove(Self.first)
        #expect(
            b.settle().changes.map(\.key).prefix(2) == [
                "identity/account/111122223333", "identity/account/222233334444",
            ]
        )
        #expect(a.settle().replacement?.hasSuffix("identities.json.before-takeover") == true)
        #expect(try a.accounts == [Self.second])
        #expect(try IdentityFile.load(a.file + ".before-takeover").accounts.map(\.id) == [Self.first])
        #expect(a.settle().changes.isEmpty && b.settle().changes.isEmpty)
    }

    @Test func aFileThatWasEditedWhileTheCellStoodStillCounts() throws {
        let cell = try Cell()
        let (a, b) = (try cell.member("a"), try cell.member("b"))
        try a.add(Self.first)
        a.settle()
        b.settle()
        try b.add(Self.second)
        #expect(b.settle().replacement == nil)
        a.settle()
        #expect(try a.accounts == [Self.first, Self.second])

        // Both were edited: the copy that others have counts, and the other file is kept.
        try a.add(Self.third)
        try b.remove(Self.first)
        b.settle()
        #expect(a.settle().replacement != nil)
        #expect(try a.accounts == [Self.second])
    }

    @Test func aChangeThatTheStoreDidNotTakeCountsLater() throws {
        let cell = try Cell()
        let member = try cell.member("a")
        try member.add(Self.first)
        member.settle()
        try member.add(Self.second)
        #expect(!member.settle(isStored: false).changes.isEmpty)
        #expect(member.settle().replacement == nil)
        #expect(cell.copy.accounts.keys.sorted() == [Self.first, Self.second])
    }

    @Test func anotherSealingKeyKeepsFileAndCopyAsTheyAre() throws {
        let cell = try Cell()
        let (a, b) = (try cell.member("a"), try cell.member("b", key: try SealingKey.generate()))
        try a.add(Self.first)
        a.settle()
        try b.add(Self.second)
        let copy = cell.copy
        for _ in 0..<2 {
            let outcome = b.settle()
            #expect(outcome.problem?.contains("another sealing key") == true)
            #expect(outcome.changes.isEmpty)
        }
        #expect(try b.accounts == [Self.second])
        #expect(cell.copy == copy)

        try cell.sealingKey.write(toFile: b.directory + "/key", atomically: true, encoding: .utf8)
        #expect(b.settle().problem == nil)
        #expect(try b.accounts == [Self.first])
    }

    @Test func aFileWithMistakesIsNotShared() throws {
        let cell = try Cell()
        let member = try cell.member("a")
        try member.add(Self.first)
        member.settle()
        let copy = cell.copy
        try "{".write(toFile: member.file, atomically: true, encoding: .utf8)
        #expect(member.settle().problem?.contains("is not an identity file") == true)
        #expect(cell.copy == copy)
    }

    @Test func aMemberWithoutAnIdentityFileSaysWhatIsMissing() throws {
        let cell = try Cell()
        let a = try cell.member("a")
        var b = try cell.member("b")
        b.hasIdentities = false
        #expect(b.settle().problem == nil)
        try a.add(Self.first)
        a.settle()
        let outcome = b.settle()
        #expect(outcome.problem?.contains("names no identity file") == true)
        #expect(outcome.changes.isEmpty)
    }

    @Test func differentAccountsOfTheConfigurationFilesAreNamed() throws {
        let cell = try Cell()
        var member = try cell.member("a")
        member.declared = try [Self.first, Self.second].map { try #require(AccountID($0)) }
        #expect(cell.copy.difference(from: member.declared) == nil)
        member.settle()
        #expect(cell.copy.difference(from: member.declared) == nil)
        let other = try [Self.second, Self.third].map { try #require(AccountID($0)) }
        #expect(
            cell.copy.difference(from: other) == "missing here: \(Self.first); only here: \(Self.third)"
        )
    }
}

/// What a member reads when it becomes active.
@Suite("TakeoverFilesTests")
struct TakeoverFilesTests {
    @Test func aMistakeInTheConfigurationKeepsNoRemovedKey() throws {
        let bench = try ReloadBench()
        let data = try TemporaryFolders.make("busbar-takeover").path
        let text = bench.configuration.replacing("data: /d", with: "data: \(data)")
        var former = try ConfigurationFile.parse(text, file: "busbar.yaml", environment: [:])
        try former.addIdentities(environment: [:])
        let wrong = text.replacing("admin: {port: 0}", with: "admin: {port: 0}\nlog: {level: loud}")
            .replacing("          - {id: ALICE1, secret: 0123456789abcdef-3}\n", with: "")
        try bench.write("busbar.yaml", wrong)

        let path = bench.folder.appendingPathComponent("busbar.yaml").path
        let files = TakeoverFiles(path, former, SharedIdentities(), environment: [:]) { _ in true }
        let keys = files.configuration.accounts.flatMap { $0.keys + $0.principals.flatMap(\.keys) }.map(\.id)
        #expect(!keys.contains("ALICE1") && keys.contains("ALICE2") && keys.contains("SEALED"))
        #expect(files.refused.count == 1)
        #expect(files.exchange?.next.accounts.keys.sorted() == ["777788889999"])
    }
}
