import AdminAPI
import ArgumentParser
import EventModel
import NodeSupport

struct IAMCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "iam",
        abstract: "Let teams sign in, inspect the identities that tenants have created, and revoke their keys.",
        subcommands: [TeamCommand.self, List.self, Key.self]
    )

    struct List: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List an account's IAM identities, access keys and placeholder roles.",
            discussion: scope.help()
        )

        @Argument(help: "The account ID.")
        var account: String
        @Flag(help: "Print the response as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.host(of: account)]
        }

        func run() async throws {
            try AccountID.argument(account)
            let response = try node.client().call(\.identities, account)
            guard !json else { return CommandOutput.show(response.json, as: [], isJSON: true) }
            for identity in response.identities.sorted(by: { $0.arn < $1.arn }) {
                print(identity.arn + (identity.isHidden ? " (hidden by the configuration)" : ""))
                for key in identity.keys {
                    print("  \(key.id) \(key.status), \(key.lastUsed.map { "last used \($0)" } ?? "never used")")
                }
            }
            guard let placeholders = response.placeholderRoles.array else {
                return print(
                    "The account has not created its first role, so any role name that it has never had is a placeholder."
                )
            }
            for arn in placeholders.compactMap(\.string) { print("\(arn) (placeholder)") }
        }
    }

    struct Key: ScopedCommand {
        static let scope: CommandScope = .account
        enum Action: String, CaseIterable, ExpressibleByArgument {
            case deactivate, activate, delete
        }

        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Deactivate, activate or delete an access key, as `busbar key` does.",
            discussion: scope.help()
        )

        @Argument(help: "What to do.")
        var action: Action
        @Argument(help: "The key's id.")
        var id: String
        @Flag(help: "Print the response as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            guard let account = AccessKeyID.account(of: id) else {
                throw AdminClient.Failure(description: "no tenant has created the key \(id)")
            }
            return [try group.host(of: account.description)]
        }

        func run() async throws {
            let response = try node.client().callUntilDecided(
                \.changeKey,
                .with { ($0.id, $0.action) = (id, action.rawValue) }
            )
            let line: String = "The key \(id) of account \(response.account) is \(action.rawValue)d."
            CommandOutput.show(response.json, as: [line], isJSON: json)
        }
    }
}
