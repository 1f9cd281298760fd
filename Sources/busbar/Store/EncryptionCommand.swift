import AdminAPI
import ArgumentParser
import EventModel
import NodeSupport

struct EncryptionCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "encryption",
        abstract: "Encrypt an existing store, show the status, and rotate the root key.",
        subcommands: [Status.self, Enable.self, Rotate.self]
    )

    private static let forceHelp: String =
        "Continue although other members are down or cannot use the root key. They cannot lead without it."

    private static func state(_ view: EncryptionView) -> String {
        let progress =
            switch view.state {
            case "converting":
                ", \(view.completedSteps) of \(view.totalSteps) steps, \(view.convertedRows) rows"
            case "purging": " files that may contain plaintext"
            default: view.obstacle == nil ? "" : ", purging replaced keys"
            }
        return "Encryption at rest: \(view.state)\(progress)" + (view.obstacle.map { "; waiting: \($0)" } ?? "")
    }

    struct Status: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "status",
            abstract: "Show whether the store is encrypted, and test its root key.",
            discussion: scope.help(
                "The exit status is 1 if the leader cannot use the root key. 'busbar doctor' covers the other members."
            )
        )

        @Flag(help: "Print JSON.")
        var json: Bool = false

        @OptionGroup var node: AdminOptions

        var groupOutput: GroupOutput { json ? .json : .text }

        func run() async throws {
            let view = try node.client().call(\.checkRootKey)
            print(json ? JSONValue.object(view.json).text : state(view))
            if !json, let rootKey = view.rootKey {
                print("Root key: \(rootKey), since \(view.rootKeySince ?? "")")
                if view.needsRotation == true {
                    print("It is one of previousRootKeys: run 'busbar encryption rotate'.")
                }
            }
            guard let error = view.rootKeyError else { return }
            throw BackupCommand.Failure(
                description: "The root key cannot be used, so the node could not restart: \(error)"
            )
        }
    }

    struct Enable: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "enable",
            abstract: "Encrypt an existing store while it serves, and show the progress.",
            discussion: scope.help(
                """
                Add encryption.rootKey to the configuration of every member first. This cannot be undone, and releases without \
                encryption cannot open the store afterwards. The conversion continues after an interruption, a restart or a failover.
                """
            )
        )

        @Flag(help: "Return as soon as new data is encrypted.")
        var noWait: Bool = false

        @Flag(help: ArgumentHelp(forceHelp))
        var force: Bool = false

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let client = try node.client()
            var view = try client.call(\.encrypt, .with { $0.force = force })
            print("Keep the root key \(view.rootKey ?? ""): the data and new backups are useless without it.")
            print(state(view))
            while !noWait, view.state != "on" {
                try await Task.sleep(for: .seconds(1))
                let shown = state(view)
                do { view = try client.call(\.encryption) } catch {
                    throw BackupCommand.Failure(
                        description: "\(error) The conversion resumes by itself: see 'busbar encryption status'."
                    )
                }
                if state(view) != shown { print(state(view)) }
            }
        }
    }

    struct Rotate: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "rotate",
            abstract: "Switch to the root key that the configuration names now, without rewriting payloads.",
            discussion: scope.help(
                """
                On every member, first make the new key encryption.rootKey, and list the old one in encryption.previousRootKeys. \
                For a new version of a key in Vault or KMS, the configuration stays as it is.
                """
            )
        )

        @Flag(help: ArgumentHelp(forceHelp))
        var force: Bool = false

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let client = try node.client()
            let former = try client.call(\.encryption).rootKey ?? ""
            let current = try client.call(\.rotate, .with { $0.force = force }).rootKey ?? ""
            guard current != former else {
                return print("Wrapped the store key again, with the same root key: \(current).")
            }
            print("Rotated to the root key \(current).")
            print("Make a new backup. Earlier ones still need \(former).")
        }
    }
}
