import ArgumentParser
import EventModel
import Foundation
import NodeSettings

/// The identity file that a command edits.
struct IdentityOptions: ParsableArguments {
    @Option(
        help: """
            The identity file; by default that of the node on this machine, or of its cell that has the account. \
            `busbar config reload` applies the change: on any member of a cell, to the whole cell.
            """
    )
    var identities: String?

    /// The identity file with an account, and its node unless the option names the file.
    func place(of account: AccountID, config: String? = nil) throws -> Place {
        try place("account \(account)", config: config) { $0.id == account.description }
    }

    func edit<Value>(_ account: AccountID, _ change: (inout IdentityFile) throws -> Value) throws -> Value {
        try IdentityFile.edit(place(of: account).path, change)
    }

    func edit(key id: String, _ change: (inout IdentityFile) throws -> Void) throws {
        let found: Place = try place("the key \(id)", config: nil) { account in
            (account.keys + account.principals.flatMap(\.keys)).contains { $0.id == id }
        }
        try IdentityFile.edit(found.path, change)
    }

    /// The accounts of the file, or of all cells of a group.
    func accounts() throws -> [IdentityFile.Account] { try places(config: nil).flatMap { try $0.accounts() } }

    /// The nodes of this machine: all of a group, or the only one.
    static func nodes(config: String?) throws -> [TenantFiles] {
        let files: [String] = try NodeFile(config: config).group()?.cells.map(\.file) ?? [TenantFiles.path(config)]
        return try files.map { try TenantFiles($0) }
    }

    private func places(config: String?) throws -> [Place] {
        if let identities { return [Place(path: identities, node: nil)] }
        do { return try Self.nodes(config: config).map { Place(path: $0.identities.file, node: $0) } } catch {
            throw ValidationError(
                "Name the identity file with --identities. That of this machine is not found: \(error)"
            )
        }
    }

    private func place(_ subject: String, config: String?, where has: (IdentityFile.Account) -> Bool) throws -> Place {
        let all: [Place] = try places(config: config)
        guard all.count > 1 else { return all[0] }
        let found: [Place] = try all.filter { try $0.accounts().contains(where: has) }
        guard found.count == 1 else {
            let choices: String = (found.isEmpty ? all : found).map(\.path).joined(separator: " or ")
            throw ValidationError(
                "\(found.isEmpty ? "No" : "More than one") cell of this group has \(subject). --identities names a file: \(choices)."
            )
        }
        return found[0]
    }

    struct Place {
        let path: String
        let node: TenantFiles?

        /// A node without tenants may have no file yet.
        func accounts() throws -> [IdentityFile.Account] {
            node == nil || FileManager.default.fileExists(atPath: path) ? try IdentityFile.load(path).accounts : []
        }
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
            let id: AccountID = try .argument(account)
            guard organization != nil || organizationPath.isEmpty else {
                throw ValidationError("--organization-path needs --organization.")
            }
            guard organization == nil || !keepOrganization else {
                throw ValidationError("Give either --organization or --keep-organization.")
            }
            let quotas: [QuotaChange] = try quota.map { try QuotaChange(argument: $0, of: "--quota") }
            let path: String = try file.place(of: id, config: node.config).path
            try checkIsFree(id, in: path)
            let named = organization.map { IdentityFile.Organization(id: $0, paths: organizationPath) }
            let previous = try IdentityFile.edit(path) { identities in
                let previous = identities.accounts.first { $0.id == id.description }?.organization
                identities.putAccount(id, organization: keepOrganization ? previous : named)
                try identities.setQuotas(quotas, of: id)
                return previous
            }
            for advice in named?.advice ?? [] { StandardStreams.say("warning: \(advice)") }
            if let previous, named == nil, !keepOrganization { warn(ofRemoved: previous) }
        }

        /// An identity file may also be edited on a machine without its node.
        private func checkIsFree(_ account: AccountID, in path: String) throws {
            let isNamed = node.config != nil || node.admin != nil
            let resolved: (String) -> String = { URL(fileURLWithPath: $0).resolvingSymlinksInPath().path }
            let nodes = isNamed && !force ? [try node.files()] : try? IdentityOptions.nodes(config: node.config)
            guard let files = nodes?.first(where: { isNamed || resolved($0.identities.file) == resolved(path) }),
                (try? IdentityFile.load(path))?.accounts.contains(where: { $0.id == account.description }) != true
            else { return }
            try files.checkIsNotForEdges(account)
            if !force { try node.checkNoOtherCellHosts([account], files) }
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
            let id: AccountID = try .argument(account)
            try file.edit(id) { try $0.remove(IdentityFile.Subject(account)) }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "list", abstract: "List the accounts.")

        @OptionGroup var file: IdentityOptions

        func run() async throws {
            for account in try file.accounts() {
                let organization = account.organization.map { " in \($0.id)" } ?? ""
                print(
                    "\(account.id)\(organization): \(account.principals.count) principals, \(account.keys.count) own keys"
                )
            }
        }
    }
}
