import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import NodeSettings
import NodeSupport

struct KeyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "key",
        abstract: "List, create and revoke access keys, whatever has made them.",
        discussion: """
            A principal can have two keys. To rotate without downtime, create the second, switch the clients, then \
            deactivate and delete the first.
            """,
        subcommands: [Create.self, Activate.self, Deactivate.self, Delete.self, List.self, Token.self]
    )

    struct Create: IdentityEditor {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Make an access key and print it with its secret, which is not shown again.",
            discussion: scope.help()
        )

        @Option(help: "Whose key: the ARN of a user, or an account's twelve digits for a key that acts as its root.")
        var principal: String
        @OptionGroup var node: IdentityOptions
        @Option(help: "With --identities: the sealing key's file, 64 hexadecimal digits; created if missing.")
        var sealingKeyFile: String?
        @Option(help: "The environment variable that holds it instead.")
        var sealingKeyEnvironment: String?

        func validate() throws {
            guard node.identities == nil, sealingKeyFile != nil || sealingKeyEnvironment != nil else { return }
            throw ValidationError("A cell uses its own sealing key. Name another one only with --identities.")
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.host(of: IdentityFile.Subject(principal).account.description)]
        }

        func run() async throws {
            let input: NewKeyInput = try .with {
                $0.principal = principal
                $0.clientToken = RandomText.make(32, of: RandomText.secret)
            }
            let view: IdentityChangeView = try node.place(sealing: sealingKey).change(\.createKey, input)
            let lines: [String] = [
                "aws_access_key_id = \(view.accessKeyId ?? "")",
                "aws_secret_access_key = \(view.secretAccessKey ?? "")",
            ]
            CommandOutput.show(view.json, as: lines, isJSON: node.json)
        }

        private func sealingKey() throws -> SealingKey {
            if let sealingKeyFile, let path = node.identities, !FileManager.default.fileExists(atPath: sealingKeyFile) {
                try IdentityFile.makeSealingKey(sealingKeyFile, for: path)
            }
            return try SealingKey(
                file: sealingKeyFile,
                variable: sealingKeyEnvironment,
                environment: ProcessInfo.processInfo.environment
            )
        }
    }

    struct Activate: KeyEditor {
        static let action: IdentityChange.KeyAction = .activate
        static let configuration = CommandConfiguration(
            commandName: "activate",
            abstract: "Reactivate a key. No file can do that.",
            discussion: scope.help()
        )

        @Argument(help: "The key's id.")
        var id: String
        @OptionGroup var node: IdentityOptions
    }

    struct Deactivate: KeyEditor {
        static let action: IdentityChange.KeyAction = .deactivate
        static let configuration = CommandConfiguration(
            commandName: "deactivate",
            abstract: "Disable a key until you reactivate it.",
            discussion: scope.help(
                "The key has stopped working when the command returns. Its tenant cannot activate it."
            )
        )

        @Argument(help: "The key's id.")
        var id: String
        @OptionGroup var node: IdentityOptions
    }

    struct Delete: KeyEditor {
        static let action: IdentityChange.KeyAction = .delete
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "Delete a key permanently.",
            discussion: scope.help("Its secret never works again, even if a file still has it.")
        )

        @Argument(help: "The key's id.")
        var id: String
        @OptionGroup var node: IdentityOptions
    }

    struct List: IdentityLister {
        static let listName: String = "keys"
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List all keys, never their secrets.",
            discussion: scope.help(
                "A line has the ID, the state, the time of creation, the owner, and what has made the key."
            )
        )

        @Argument(help: "Only the keys of this account.")
        var account: String?
        @OptionGroup var node: IdentityOptions

        func entries(at place: IdentityPlace) throws -> [ListEntry] {
            try place.keys(IdentityQuery(account: account.map { try AccountID.argument($0) })).map { key in
                let state: String = key.isActive ? "active" : "inactive"
                let use: String = key.lastUsed.map { ", last used \($0)" } ?? ""
                return ListEntry(
                    json: key.json,
                    line: "\(key.id) \(state) \(key.created ?? "-") \(key.owner) \(key.origin)\(use)"
                )
            }
        }
    }
}

/// A command that changes the state of one key.
protocol KeyEditor: IdentityEditor {
    static var action: IdentityChange.KeyAction { get }
    var id: String { get }
}

extension KeyEditor {
    /// All cells that have the key: configurations may declare it in several, and a moving account is in two.
    func cells(in group: LocalGroup) throws -> [GroupCell] {
        let answers: GroupAnswers<Bool> = group.ask { try !on($0).node.place().keys(IdentityQuery(id: id)).isEmpty }
        let holders: [GroupCell] = answers.found.filter(\.value).map(\.cell)
        guard holders.isEmpty else { return holders }
        try group.requireAll(answers, toFind: "the access key \(id)")
        // Only a leader of this release lists the keys of IAM.
        if let account = AccessKeyID.account(of: id), let host = try group.hostIfAny(of: account.description) {
            return [host]
        }
        throw AdminClient.Failure(description: "no cell of this group has the access key \(id)")
    }

    func run() async throws {
        let place: IdentityPlace = try node.place()
        let input: KeyInput = try .with { ($0.id, $0.action) = (id, Self.action.rawValue) }
        let view: IdentityChangeView =
            try Self.action == .delete ? delete(input, at: place) : place.change(\.changeKey, input)
        let line: String = "The key \(id) of account \(view.account) is \(Self.action.rawValue)d."
        CommandOutput.show(view.json, as: node.identities == nil ? [line] : [], isJSON: node.json)
    }

    /// A request that is repeated after a failover may find the key gone.
    private func delete(_ input: KeyInput, at place: IdentityPlace) throws -> IdentityChangeView {
        guard case .running(let client, _) = place,
            let known = try client.ifAvailable(\.keys, IdentityQuery(id: id))?.keys.first
        else { return try place.change(\.changeKey, input) }
        do { return try place.change(\.changeKey, input) } catch let failure as AdminClient.Failure
            where failure.status == 404
        {
            return IdentityChangeView(IdentityOutcome(account: try AccountID.argument(known.account), isChanged: true))
        }
    }
}
