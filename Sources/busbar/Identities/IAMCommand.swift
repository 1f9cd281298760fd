import ArgumentParser
import EventModel

struct IAMCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "iam",
        abstract: "Inspect the identities that tenants have created, and revoke their keys.",
        subcommands: [List.self, Key.self]
    )

    struct List: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List an account's IAM identities, access keys and placeholder roles.",
            discussion: CommandScope.cell.help()
        )

        @Argument(help: "The account ID.")
        var account: String
        @OptionGroup var node: AdminOptions

        func run() async throws {
            guard AccountID(account) != nil else {
                throw ValidationError("An account is twelve digits, not '\(account)'.")
            }
            let response = try node.client().get("/iam/\(account)")
            let identities = (response["identities"]?.array ?? []).compactMap(\.object).map {
                ($0["arn"]?.string ?? "", $0)
            }
            for (arn, identity) in identities.sorted(by: { $0.0 < $1.0 }) {
                print(arn + (identity["isHidden"]?.bool == true ? " (hidden by the configuration)" : ""))
                for key in (identity["keys"]?.array ?? []).compactMap(\.object) {
                    let use = key["lastUsed"]?.string.map { "last used \($0)" } ?? "never used"
                    print("  \(key["id"]?.string ?? "") \(key["status"]?.string ?? ""), \(use)")
                }
            }
            guard let placeholders = response["placeholderRoles"]?.array else {
                return print("The account has never had a role, so it can use any role ARN as a placeholder.")
            }
            for arn in placeholders.compactMap(\.string) { print("\(arn) (placeholder)") }
        }
    }

    struct Key: AsyncParsableCommand {
        enum Action: String, CaseIterable, ExpressibleByArgument {
            case deactivate, activate, delete
        }

        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Deactivate, activate or delete an access key that a tenant has created.",
            discussion: CommandScope.cell.help(
                "The change applies to the next request. The tenant cannot activate a key that you have deactivated."
            )
        )

        @Argument(help: "What to do.")
        var action: Action
        @Argument(help: "The key's id.")
        var id: String
        @OptionGroup var node: AdminOptions

        func run() async throws {
            let response = try node.client().post("/iam/keys", ["id": .string(id), "action": .string(action.rawValue)])
            print("The key \(id) of account \(response["account"]?.string ?? "") is \(action.rawValue)d.")
        }
    }
}
