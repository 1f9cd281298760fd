import EventModel
import Foundation
import Replication
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import NodeSettings

/// A configuration file and an identity file with accounts, and what reloads of them leave in force.
final class ReloadBench {
    static let allow = #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}"#

    let folder: URL
    let configuration: String
    /// The content of the identity file at the start.
    let identities: String
    private(set) var files: SingleNodeIdentities

    init() throws {
        folder = try TemporaryFolders.make("busbar-reload")
        let path = folder.path
        configuration = """
            data: \(path)/data
            listeners: [{port: 0}]
            admin: {port: 0}
            identities: {file: \(path)/identities.json, sealingKeyFile: \(path)/sealing.key}
            accounts:
              - id: "111122223333"
                organization: {id: o-1}
                keys:
                  - {id: ROOT1, secret: 0123456789abcdef-1}
                  - {id: ROOT2, secretFile: \(path)/root.secret}
                users:
                  - name: alice
                    policies: [{file: \(path)/alice.json}]
                    keys:
                      - {id: ALICE1, secret: 0123456789abcdef-3}
                      - {id: ALICE2, secret: 0123456789abcdef-4}
                  - name: bob
                    keys: [{id: BOB, secret: 0123456789abcdef-5}]
                roles:
                  - name: forward
              - id: "444455556666"
                keys:
                  - {id: OTHER, secret: 0123456789abcdef-6}

            """
        try Self.allow.write(toFile: path + "/alice.json", atomically: true, encoding: .utf8)
        try "0123456789abcdef-2\n".write(toFile: path + "/root.secret", atomically: true, encoding: .utf8)
        let sealing = try SealingKey.generate()
        try sealing.write(toFile: path + "/sealing.key", atomically: true, encoding: .utf8)
        let key = try SealingKey(hexadecimal: sealing)
        func make(_ id: String) throws -> IdentityFile.Key {
            .init(id: id, sealed: try key.seal("0123456789abcdef-\(id)", keyID: id), active: true, created: "")
        }
        var file = IdentityFile()
        let carol = IdentityFile.Principal(
            kind: "user",
            name: "carol",
            path: "/",
            tags: [:],
            policies: [Self.allow],
            keys: [try make("CAROL1"), try make("CAROL2")]
        )
        file.accounts = [.init(id: "777788889999", organization: nil, keys: [try make("SEALED")], principals: [carol])]
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        identities = String(decoding: try encoder.encode(file), as: UTF8.self)
        try identities.write(toFile: path + "/identities.json", atomically: true, encoding: .utf8)
        try configuration.write(toFile: path + "/busbar.yaml", atomically: true, encoding: .utf8)
        files = try SingleNodeIdentities(LoadedConfiguration(path + "/busbar.yaml", environment: [:]), at: .zero)
    }

    /// Writes a file beside the identity file.
    func write(_ name: String, _ text: String) throws {
        try text.write(toFile: folder.appendingPathComponent(name).path, atomically: true, encoding: .utf8)
    }

    /// Reloads with another configuration and with consent, and returns what was refused.
    func reload(_ text: String, covers: @escaping (AccountID) -> Bool = { _ in true }) throws -> [String] {
        try write("busbar.yaml", text)
        try files.take(.confirm, at: .zero, covers: covers) { _ in true }
        return files.refusals.map(\.description)
    }

    /// Reloads without consent. Each account has data.
    @discardableResult
    func apply(_ text: String) throws -> [String] {
        try write("busbar.yaml", text)
        try files.take(.apply, at: .zero, covers: { _ in true }) { _ in true }
        return files.refusals.map(\.description)
    }

    /// Starts again with another configuration, after running a command that was made before the file changed.
    @discardableResult
    func restart(_ text: String, queuing change: IdentityChange? = nil) throws -> [String] {
        if let change {
            let draft = try files.files.draft(on: files.state, by: "", at: .zero) { try $0.apply(change) { _ in true } }
            try files.files.queue.add(ownerOf: nil) { draft.command }
        }
        try write("busbar.yaml", text)
        let rows = try CellState().rowChanges(to: files.state).compactMap { change in
            change.value.map { ConfigurationEntry(key: change.key, value: $0, revision: 1) }
        }
        let loaded = try LoadedConfiguration(folder.path + "/busbar.yaml", environment: [:])
        files = try SingleNodeIdentities(loaded, rows: rows, at: .zero)
        return files.refusals.map(\.description)
    }

    func run(_ change: IdentityChange) throws {
        _ = try files.change(by: "", at: .zero) { try $0.apply(change) { _ in true } }
    }

    /// The ids of the access keys in force, in order.
    var keys: [String] {
        files.accounts.flatMap { $0.keys + $0.principals.flatMap(\.keys) }.map(\.id).sorted()
    }

    func account(_ id: String) throws -> NodeConfiguration.Account {
        try #require(files.accounts.first { $0.id.description == id })
    }
}

/// An edit of a file, and what a reload makes of it.
struct ReloadCase: Sendable, CustomTestStringConvertible {
    var testDescription: String
    /// Replacements in the file.
    var edits: [(String, String)]
    /// Access keys that end, and others that are new.
    var ended: [String] = []
    var added: [String] = []
    /// A part of each refusal, in order.
    var refused: [String] = []

    init(
        _ name: String,
        _ edits: [(String, String)],
        ended: [String] = [],
        added: [String] = [],
        refused: [String] = []
    ) {
        testDescription = name
        self.edits = edits
        self.ended = ended
        self.added = added
        self.refused = refused
    }

    func apply(to text: String) throws -> String {
        try edits.reduce(text) { text, edit in
            try #require(text.contains(edit.0), "\(edit.0) is not in the file")
            return text.replacing(edit.0, with: edit.1)
        }
    }

    func check(_ bench: ReloadBench, keys before: [String], refused found: [String]) {
        #expect(bench.keys == (Set(before).subtracting(ended).union(added)).sorted())
        #expect(found.count == refused.count, "\(found)")
        for (text, part) in zip(found, refused) { #expect(text.contains(part), "\(text)") }
    }
}
