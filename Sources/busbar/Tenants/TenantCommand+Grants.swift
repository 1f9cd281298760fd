import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport
import TypedInput

extension TenantCommand {
    struct Grant: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "grant",
            abstract: "Have the certificates of a cell cover accounts, or an organization.",
            discussion: scope.help(
                """
                `tenant add` and `account move` do this by themselves. An account that the cell does not host within an hour \
                loses its coverage. Organizations, --to and --from need the issuing cell.
                """
            )
        )

        @Argument(help: "Account IDs, or one organization like o-a1b2c3.")
        var subjects: [String]
        @Option(help: "The cell; by default this one.")
        var to: String?
        @Option(help: "End this cell's coverage of the organization.")
        var from: String?
        @Flag(help: "Take the accounts from a cell that has lost them for good.")
        var force: Bool = false
        @Flag(help: "Print the response as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        private var organization: String? { subjects.count == 1 && subjects[0].hasPrefix("o-") ? subjects[0] : nil }

        func validate() throws {
            for text in subjects where TypedAccount.meant(by: text) != nil { try AccountID.argument(text) }
            guard organization != nil || subjects.allSatisfy({ AccountID($0) != nil }) else {
                throw ValidationError("Name accounts of twelve digits, or one organization like o-a1b2c3.")
            }
            guard from == nil || (to == nil && organization != nil) else {
                throw ValidationError(
                    "--from takes an organization, and no --to. `busbar tenant remove` ends an account's coverage."
                )
            }
            if force, organization != nil { throw ValidationError("--force is for accounts.") }
        }

        func run() async throws {
            let view = try node.client().call(
                \.grant,
                .with {
                    ($0.accounts, $0.organization) = (organization == nil ? subjects : nil, organization)
                    ($0.cell, $0.force, $0.withdraw) = (to ?? from, force ? true : nil, from == nil ? nil : true)
                }
            )
            let subject = subjects.count == 1 ? subjects[0] : "\(Set(subjects).count) accounts"
            let cell = (to ?? from).map { "Cell \($0)" } ?? "This cell"
            let line: String = "\(cell) \(from == nil ? "may speak" : "may no longer speak") for \(subject)."
            CommandOutput.show(view.json, as: [line], isJSON: json)
            for name in view.lagging { TenantCommand.say("Warning: \(name) has not renewed its certificate yet.") }
        }
    }

    struct Grants: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "grants",
            abstract: "List which cell may speak for which accounts and organizations.",
            discussion: scope.help("Run it in the issuing cell.")
        )

        @OptionGroup var node: AdminOptions
        @Flag(help: "Print the list as JSON.")
        var json: Bool = false

        func run() async throws {
            let listing = try node.client().call(\.grants)
            guard !json else { return print(String(decoding: listing.jsonBytes, as: UTF8.self)) }
            let accounts = listing.accounts.map { grant in
                let state = grant.destination.map { "moving to \($0)" } ?? (grant.isCovered ? "covered" : "removed")
                return [grant.account, grant.organization ?? "-", grant.cell, state]
            }
            let organizations = listing.organizations.sorted { $0.key < $1.key }.flatMap { cell, organizations in
                organizations.map { ["-", $0, cell, "may add accounts"] }
            }
            for line in TextTable.lines([["ACCOUNT", "ORGANIZATION", "CELL", "STATE"]] + accounts + organizations) {
                print(line)
            }
        }
    }
}
