import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import NodeSettings

struct TenantCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tenant",
        abstract: "Add, remove and list the tenants of the node on this machine.",
        discussion: "A tenant is an account of the identity file. The node uses a change at once, without a restart.",
        subcommands: [Add.self, Remove.self, List.self, Grant.self, Grants.self]
    )

    /// Reads an account's twelve digits.
    fileprivate static func account(_ text: String) throws -> AccountID {
        guard let account = AccountID(text) else {
            throw ValidationError("An account is twelve digits, not '\(text)'.")
        }
        return account
    }

    /// Writes a line that is not part of the result.
    static func say(_ line: String) { StandardStreams.say(line) }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Create an account, and print its first access key and AWS profile.",
            discussion: CommandScope.cell.help()
        )

        @Argument(help: "The account ID.")
        var account: String
        @Option(help: "A name for lists and for the AWS profile: letters, digits, '-' and '_'.")
        var name: String?
        @Option(help: "The organization that the account is in, for aws:PrincipalOrgID.")
        var organization: String?
        @Option(parsing: .upToNextOption, help: "Its paths, for aws:PrincipalOrgPaths.")
        var organizationPath: [String] = []
        @Option(help: "The URL that the tenant calls; by default the first API listener.")
        var endpoint: String?
        @Option(help: "The tenant's region; by default the first one of the configuration.")
        var region: String?
        @OptionGroup var node: TenantNodeOptions
        @Flag(help: "Add the account although another cell is known to host it.")
        var force: Bool = false
        @Flag(help: "Print what to hand over as JSON.")
        var json = false

        func validate() throws {
            if let name, !name.isProfileName {
                throw ValidationError("--name takes 1 to 64 letters, digits, '-' and '_'.")
            }
            guard organization != nil || organizationPath.isEmpty else {
                throw ValidationError("--organization-path needs --organization.")
            }
        }

        func run() async throws {
            let account = try TenantCommand.account(account)
            let files = try node.files()
            try node.checkCanSubmit(files)
            guard try node.client(files)?.ifAvailable(\.purgeStatus, account)?.isPending != true else {
                throw AdminClient.Failure(
                    description:
                        "Account \(account) is being purged. `busbar tenant remove \(account) --purge` waits for the end. Nothing was changed."
                )
            }
            if !force { try node.checkNoOtherCellHosts(account, files) }
            guard let endpoint = endpoint ?? TenantAccess.endpoint(of: files.configuration) else {
                throw ValidationError(
                    "The system chooses the port of the API: --endpoint must say which URL the tenant calls."
                )
            }
            if let region, !files.configuration.regions.contains(region) {
                throw ValidationError("The node does not accept the region \(region).")
            }
            try node.obtainGrant(for: account, organization: organization, force: force, files)
            let key = try files.add(
                account,
                name: name,
                organization: organization.map { .init(id: $0, paths: organizationPath) }
            )
            let access = TenantAccess(
                account: account,
                profile: name ?? account.description,
                endpoint: endpoint,
                region: region ?? files.configuration.regions.first ?? "us-east-1",
                keyID: key.id,
                secret: key.secret
            )
            // First, because the secret cannot be shown again.
            if json {
                print(JSONValue.object(access.json).text)
            } else {
                for line in ["Hand this over to the tenant. The secret is not shown again.", ""] + access.lines {
                    print(line)
                }
            }
            if let organization, let missing = files.nameMissing(for: organization, of: account) {
                TenantCommand.say("")
                TenantCommand.say(
                    "Other cells ignore that the account is in \(organization), until the certificate of this node has the "
                        + "DNS name \(missing)."
                )
            }
            try node.apply(files, account, isHosted: true)
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Remove an account with its users, roles and access keys.",
            discussion: CommandScope.cell.help()
        )

        @Argument(help: "The account ID.")
        var account: String
        @OptionGroup var node: TenantNodeOptions
        @Flag(help: "Do not ask.")
        var yes = false
        @Flag(help: "Also delete all its data for good. The account may have been removed earlier.")
        var purge: Bool = false

        func run() async throws {
            let account = try TenantCommand.account(account)
            let files = try node.files()
            try node.checkCanSubmit(files)
            if purge { return try await removeAndPurge(account, files) }
            let tenant = try files.removable(account)
            let view = try node.client(files)?.ifAvailable(\.account, account)
            for line in TenantCommand.warning(tenant, view) { TenantCommand.say(line) }
            guard yes || isConfirmed(account) else {
                TenantCommand.say("Nothing was changed.")
                throw ExitCode(1)
            }
            try files.remove(account)
            try node.apply(files, account, isHosted: false)
        }

        func isConfirmed(_ account: AccountID) -> Bool {
            guard isatty(STDIN_FILENO) == 1 else {
                TenantCommand.say("Run the command with --yes to remove the account.")
                return false
            }
            TenantCommand.say("Type the account's number to remove it:")
            return readLine() == account.description
        }
    }

    /// What a removal ends, and what it leaves. `view` is what the node says about the account, if it answers.
    static func warning(_ tenant: TenantFiles.Tenant, _ view: AccountView?) -> [String] {
        func count(_ number: Int, _ noun: String, _ plural: String? = nil) -> String {
            "\(number) \(number == 1 ? noun : plural ?? noun + "s")"
        }
        let name = tenant.name.map { " (\($0))" } ?? ""
        let keys =
            "\(count(tenant.keys, "access key")), \(count(tenant.users, "user")) and \(count(tenant.roles, "role"))"
        var resources = "Its buses, rules and queues"
        if let view {
            resources =
                "\(count(view.buses, "bus", "buses")), \(count(view.rules, "rule")) and \(count(view.queues, "queue"))"
        }
        return [
            "This removes account \(tenant.account)\(name) from the node:",
            "- \(keys) are deleted. Calls with these keys fail from now on.",
            "- \(resources) stay in the store, but nobody can use them. They are back if you add the account again.",
            "- Events for the account wait in their cells until another cell hosts it, or until they expire and become dead letters.",
        ]
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the accounts of the node's files, and whether the node hosts them.",
            discussion: CommandScope.cell.help()
        )

        @OptionGroup var node: TenantNodeOptions
        @Flag(help: "Print the list as JSON.")
        var json = false

        func run() async throws {
            let files = try node.files()
            let hosted = try node.client(files)?.ifAvailable(\.accounts).map { Set($0.accounts) }
            let tenants = try files.tenants()
            guard !json else {
                let values = tenants.map { TenantCommand.json($0, hosted) }
                return print(JSONValue.object(["tenants": .array(values)]).text)
            }
            for line in TenantCommand.table(tenants, hosted) { print(line) }
        }
    }

    static func table(_ tenants: [TenantFiles.Tenant], _ hosted: Set<String>?) -> [String] {
        let rows = tenants.map { tenant in
            let state = hosted.map { $0.contains(tenant.account.description) ? "hosted" : "not hosted" } ?? "unknown"
            return [
                tenant.account.description, tenant.name ?? "-", tenant.organization ?? "-", "\(tenant.keys)",
                "\(tenant.users)", "\(tenant.roles)", state,
            ]
        }
        return TextTable.lines([["ACCOUNT", "NAME", "ORGANIZATION", "KEYS", "USERS", "ROLES", "NODE"]] + rows)
    }

    private static func json(_ tenant: TenantFiles.Tenant, _ hosted: Set<String>?) -> JSONValue {
        .object([
            "account": .string(tenant.account.description), "name": tenant.name.map(JSONValue.string) ?? .null,
            "organization": tenant.organization.map(JSONValue.string) ?? .null, "keys": .integer(tenant.keys),
            "users": .integer(tenant.users), "roles": .integer(tenant.roles),
            "isHosted": hosted.map { .bool($0.contains(tenant.account.description)) } ?? .null,
        ])
    }
}

extension String {
    fileprivate var isProfileName: Bool {
        (1...64).contains(utf8.count) && allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
    }
}
