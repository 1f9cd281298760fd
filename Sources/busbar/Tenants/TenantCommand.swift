import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import NodeSettings
import NodeSupport

struct TenantCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tenant",
        abstract: "Add, list, limit and remove tenants.",
        discussion: "A tenant is an account of the identity file. The node uses a change at once, without a restart.",
        subcommands: [
            Add.self, Remove.self, List.self, Quotas.self, Suspend.self, Resume.self, Grant.self, Grants.self,
            Usage.self,
        ]
    )

    /// Writes a line that is not part of the result.
    static func say(_ line: String) { StandardStreams.say(line) }

    struct Remove: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Remove an account with its users, roles and access keys.",
            discussion: scope.help()
        )

        @Argument(help: "The account ID.")
        var account: String
        @OptionGroup var node: TenantNodeOptions
        @Flag(help: "Do not ask.")
        var yes = false
        @Flag(help: "Also delete all its data for good. The account may have been removed earlier.")
        var purge: Bool = false

        func run() async throws {
            let account = try AccountID.argument(account)
            if let client = try node.remoteClient() { return try await remove(account, through: client) }
            let files = try node.files()
            try node.checkCanSubmit(files)
            if purge { return try await removeAndPurge(account, files) }
            let tenant = try files.removable(account)
            let view = try node.client(files)?.ifAvailable(\.account, account)
            try confirm(account, TenantCommand.warning(tenant, view))
            try files.remove(account)
            try node.apply(files, [account], isHosted: false)
        }

        /// Shows the consequences, and ends the command unless the operator accepts them.
        func confirm(_ account: AccountID, _ consequences: [String]) throws {
            for line in consequences { TenantCommand.say(line) }
            guard yes || isConfirmed(account) else {
                TenantCommand.say("Nothing was changed.")
                throw ExitCode(1)
            }
        }

        private func isConfirmed(_ account: AccountID) -> Bool {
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

    struct List: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the accounts of the node's files, and whether the node hosts them.",
            discussion: scope.help()
        )

        @OptionGroup var node: TenantNodeOptions
        @Flag(help: "Print the list as JSON.")
        var json = false

        func run() async throws {
            let tenants: [TenantFiles.Tenant]
            let standing: Standing?
            if let client = try node.remoteClient() {
                let views: [TenantView] = try client.call(\.tenants).tenants
                tenants = try views.map { try TenantFiles.Tenant($0) }
                standing = Standing(hosted: Set(views.filter(\.isHosted).map(\.account)), views: views)
            } else {
                let files: TenantFiles = try node.files()
                let client: AdminClient? = try node.client(files)
                do { standing = try client.map { try Standing(asking: $0) } } catch is AdminClient.Failure {
                    standing = nil
                }
                tenants = try files.tenants()
            }
            guard !json else {
                let values = tenants.map { JSONValue.object(TenantCommand.json($0, standing)) }
                return print(JSONValue.object(["tenants": .array(values)]).text)
            }
            for line in TenantCommand.table(tenants, standing) { print(line) }
        }
    }

    /// What a running node says about its tenants.
    struct Standing {
        let hosted: Set<String>
        private(set) var suspensions: [String: TenantView.Suspension] = [:]

        init(hosted: Set<String>, views: [TenantView] = []) {
            self.hosted = hosted
            for view in views { suspensions[view.account] = view.suspension }
        }

        init(asking client: AdminClient) throws {
            let hosted: Set<String> = Set(try client.call(\.accounts).accounts)
            self.init(hosted: hosted, views: try client.call(\.tenants).tenants)
        }
    }

    static let head: [String] = ["ACCOUNT", "NAME", "ORGANIZATION", "KEYS", "USERS", "ROLES", "NODE"]

    /// `standing` is nil if the node does not respond.
    static func table(_ tenants: [TenantFiles.Tenant], _ standing: Standing?) -> [String] {
        TextTable.lines([head] + tenants.map { row($0, standing) })
    }

    static func row(_ tenant: TenantFiles.Tenant, _ standing: Standing?) -> [String] {
        let account: String = tenant.account.description
        let hosting: String = standing.map { $0.hosted.contains(account) ? "hosted" : "not hosted" } ?? "unknown"
        return [
            account, tenant.name ?? "-", tenant.organization ?? "-", "\(tenant.keys)", "\(tenant.users)",
            "\(tenant.roles)", standing?.suspensions[account].map { "suspended: \($0.reason)" } ?? hosting,
        ]
    }

    static func json(_ tenant: TenantFiles.Tenant, _ standing: Standing?) -> JSONObject {
        let account: String = tenant.account.description
        var object: JSONObject = [
            "account": .string(account), "name": tenant.name.map(JSONValue.string) ?? .null,
            "organization": tenant.organization.map(JSONValue.string) ?? .null, "keys": .integer(tenant.keys),
            "users": .integer(tenant.users), "roles": .integer(tenant.roles),
            "isHosted": standing.map { .bool($0.hosted.contains(account)) } ?? .null,
        ]
        object["suspension"] = standing?.suspensions[account].map { .object($0.json) }
        return object
    }
}
