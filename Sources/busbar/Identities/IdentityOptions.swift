import ArgumentParser
import EventModel
import Foundation
import NodeSettings

/// The identity file that a command edits.
struct IdentityOptions: ParsableArguments {
    @Option(
        help:
            "The identity file. `busbar config reload` applies the change: on any member of a cell, to the whole cell."
    )
    var identities: String

    func edit<Value>(_ change: (inout IdentityFile) throws -> Value) throws -> Value {
        try IdentityFile.edit(identities, change)
    }

    func load() throws -> IdentityFile {
        try IdentityFile.load(identities)
    }
}

struct AccountCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "account",
        abstract: "Edit the accounts of an identity file, and move accounts to other cells.",
        subcommands: [Put.self, Remove.self, List.self, Move.self]
    )

    struct Put: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "put",
            abstract: "Create an account, or replace its organization and the named quotas.",
            discussion: CommandScope.cell.help("The change takes effect with the next reload.")
        )

        @Argument(help: "The account ID.")
        var account: String
        @OptionGroup var file: IdentityOptions
        @Option(help: "The organization that the account is in, for aws:PrincipalOrgID.")
        var organization: String?
        @Option(parsing: .upToNextOption, help: "Its paths, for aws:PrincipalOrgPaths.")
        var organizationPath: [String] = []
        @Flag(help: "Leave the organization unchanged. Otherwise, omitting --organization removes it.")
        var keepOrganization: Bool = false
        @Option(parsing: .upToNextOption, help: "Quotas: NAME=NUMBER, or NAME= for the general one.")
        var quota: [String] = []
        @OptionGroup var node: TenantNodeOptions
        @Flag(help: "Add the account although another cell is known to host it.")
        var force: Bool = false

        func run() async throws {
            guard let id = AccountID(account) else { throw ValidationError("An account is twelve digits.") }
            guard organization != nil || organizationPath.isEmpty else {
                throw ValidationError("--organization-path needs --organization.")
            }
            guard organization == nil || !keepOrganization else {
                throw ValidationError("Give either --organization or --keep-organization.")
            }
            let quotas = try quota.map { text -> (name: String, value: Int?) in
                let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                guard parts.count == 2, parts[1].isEmpty || Int(parts[1]) != nil else {
                    throw ValidationError("--quota takes NAME=NUMBER or NAME=, not '\(text)'.")
                }
                return (String(parts[0]), Int(parts[1]))
            }
            try checkIsFree(id)
            let named = organization.map { IdentityFile.Organization(id: $0, paths: organizationPath) }
            let previous = try file.edit { identities in
                let previous = identities.accounts.first { $0.id == id.description }?.organization
                identities.putAccount(id, organization: keepOrganization ? previous : named)
                try identities.setQuotas(quotas, of: id)
                return previous
            }
            if let previous, named == nil, !keepOrganization { warn(ofRemoved: previous) }
        }

        /// An identity file may also be edited on a machine without its node.
        private func checkIsFree(_ account: AccountID) throws {
            let isNamed = node.config != nil || node.admin != nil
            guard let files = isNamed && !force ? try node.files() : try? node.files() else { return }
            let paths = [files.identities.file, file.identities].map {
                URL(fileURLWithPath: $0).resolvingSymlinksInPath()
            }
            guard isNamed || paths[0].path == paths[1].path,
                (try? file.load())?.accounts.contains(where: { $0.id == account.description }) != true
            else { return }
            try files.checkIsNotForEdges(account)
            if !force { try node.checkNoOtherCellHosts(account, files) }
        }

        private func warn(ofRemoved organization: IdentityFile.Organization) {
            let paths = organization.paths.map { " --organization-path \($0)" }.joined()
            StandardStreams.say(
                "warning: without --keep-organization, account \(account) was removed from its organization. To undo this, repeat "
                    + "the command with --organization \(organization.id)\(paths)"
            )
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Remove an account with its principals and keys; its buses and queues stay in the store."
        )

        @Argument(help: "The account ID.")
        var account: String
        @OptionGroup var file: IdentityOptions

        func run() async throws {
            guard AccountID(account) != nil else { throw ValidationError("An account is twelve digits.") }
            try file.edit { try $0.remove(IdentityFile.Subject(account)) }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "list", abstract: "List the accounts.")

        @OptionGroup var file: IdentityOptions

        func run() async throws {
            for account in try file.load().accounts {
                let organization = account.organization.map { " in \($0.id)" } ?? ""
                print(
                    "\(account.id)\(organization): \(account.principals.count) principals, \(account.keys.count) own keys"
                )
            }
        }
    }
}
