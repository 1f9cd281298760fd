import ArgumentParser
import Foundation
import NodeSettings

struct KeyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "key",
        abstract: "Edit the access keys of an identity file.",
        discussion: """
            A principal can have two keys. To rotate without downtime, create the second, switch the clients, then \
            deactivate and delete the first.
            """,
        subcommands: [Create.self, Activate.self, Deactivate.self, Delete.self, List.self, Token.self]
    )

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Make an access key and print it with its secret, which is not shown again."
        )

        @Option(help: "Whose key: the ARN of a user, or an account's twelve digits for a key that acts as its root.")
        var principal: String
        @OptionGroup var file: IdentityOptions
        @Option(
            help:
                "The sealing key's file, 64 hexadecimal digits; created if missing. Without --identities, by default the node's."
        )
        var sealingKeyFile: String?
        @Option(help: "The environment variable that holds it instead.")
        var sealingKeyEnvironment: String?

        func run() async throws {
            let subject = try IdentityFile.Subject(principal)
            let place: IdentityOptions.Place = try file.place(of: subject.account)
            if let sealingKeyFile, !FileManager.default.fileExists(atPath: sealingKeyFile) {
                try IdentityFile.makeSealingKey(sealingKeyFile, for: place.path)
            }
            let isNamed: Bool = sealingKeyFile != nil || sealingKeyEnvironment != nil
            let sealing: SealingKey =
                try (isNamed ? nil : place.node?.sealingKey())
                ?? SealingKey(
                    file: sealingKeyFile,
                    variable: sealingKeyEnvironment,
                    environment: ProcessInfo.processInfo.environment
                )
            let made = try IdentityFile.edit(place.path) { try $0.createKey(for: subject, sealing: sealing) }
            print("aws_access_key_id = \(made.id)")
            print("aws_secret_access_key = \(made.secret)")
        }
    }

    struct Activate: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "activate",
            abstract: "Reactivate a key."
        )

        @Argument(help: "The key's id.")
        var id: String
        @OptionGroup var file: IdentityOptions

        func run() async throws {
            try file.edit(key: id) { try $0.changeKey(id, isActive: true) }
        }
    }

    struct Deactivate: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "deactivate",
            abstract: "Disable a key until it is reactivated."
        )

        @Argument(help: "The key's id.")
        var id: String
        @OptionGroup var file: IdentityOptions

        func run() async throws {
            try file.edit(key: id) { try $0.changeKey(id, isActive: false) }
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "Delete a key permanently."
        )

        @Argument(help: "The key's id.")
        var id: String
        @OptionGroup var file: IdentityOptions

        func run() async throws {
            try file.edit(key: id) { try $0.changeKey(id) { _ in nil } }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List keys, never their secrets."
        )

        @OptionGroup var file: IdentityOptions

        func run() async throws {
            for account in try file.accounts() {
                Self.list(account.keys, "arn:aws:iam::\(account.id):root")
                for principal in account.principals { Self.list(principal.keys, principal.arn(in: account)) }
            }
        }

        private static func list(_ keys: [IdentityFile.Key], _ owner: String) {
            for key in keys {
                print("\(key.id) \(key.active ? "active" : "inactive") \(key.created) \(owner)")
            }
        }
    }
}
