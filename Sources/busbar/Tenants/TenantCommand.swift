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
        discussion: "A tenant is an account. A change is in force when the command returns.",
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
        @Flag(help: "Print the result as JSON.")
        var json: Bool = false

        func run() async throws {
            let account = try AccountID.argument(account)
            let place: IdentityPlace = try node.place()
            if case .running(let client, _) = place {
                try await remove(account, through: client)
            } else if case .stopped(let files) = place {
                try remove(account, from: files)
            }
            CommandOutput.show(
                ["account": .string(account.description), "isPurged": .bool(purge)],
                as: [],
                isJSON: json
            )
        }

        private func remove(_ account: AccountID, through client: AdminClient) async throws {
            let remove: () throws -> Void = {
                _ = try client.callUntilDecided(\.removeTenant, .with { $0.account = account.description })
                TenantCommand.say("")
                TenantCommand.say("The cell does not host account \(account) any more.")
            }
            if purge {
                let tenants: [TenantView] = try client.callUntilDecided(\.tenants, NoInput()).tenants
                let isListed: Bool = tenants.contains { $0.account == account.description }
                // Data that an account has left here is purged also if another cell hosts it now.
                return try await deleteData(of: account, isListed: isListed, client) { if isListed { try remove() } }
            }
            let tenant: TenantFiles.Tenant = try TenantFiles.Tenant(client.callUntilDecided(\.tenant, account))
            try confirm(account, TenantCommand.warning(tenant, client.call(\.account, account)))
            try remove()
        }

        private func remove(_ account: AccountID, from files: TenantFiles) throws {
            guard !purge else {
                throw AdminClient.Failure(
                    description: "--purge needs a running node and its admin address. Nothing was changed."
                )
            }
            try IdentityPlace.requireStoppedCell(files)
            try confirm(account, TenantCommand.warning(files.book().removable(account), nil))
            var change: TenantChange = TenantChange(account, .remove)
            change.isOfCopy = try files.mayHaveStaleAccounts()
            _ = try files.apply(change)
            IdentityPlace.sayQueued(files)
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
            abstract: "List the tenants, and whether the cell hosts them.",
            discussion: scope.help()
        )

        @OptionGroup var node: TenantNodeOptions
        @Flag(help: "Print the list as JSON.")
        var json = false

        func run() async throws {
            let (tenants, standing) = try Self.read(node.place())
            guard !json else {
                let values = tenants.map { JSONValue.object(TenantCommand.json($0, standing)) }
                return print(JSONValue.object(["tenants": .array(values)]).text)
            }
            for line in TenantCommand.table(tenants, standing) { print(line) }
        }

        /// The tenants of a cell that does not respond come from the node's files, without a standing.
        static func read(_ place: IdentityPlace) throws -> (tenants: [TenantFiles.Tenant], standing: Standing?) {
            guard case .running(let client, let configuration) = place else { return (try place.tenants(), nil) }
            do {
                let views: [TenantView] = try client.call(\.tenants).tenants
                let standing: Standing = Standing(hosted: Set(views.filter(\.isHosted).map(\.account)), views: views)
                return (try views.map { try TenantFiles.Tenant($0) }, standing)
            } catch let failure as AdminClient.Failure where failure.isTemporary {
                guard let configuration else { throw failure }
                return (try TenantFiles(configuration).tenants(), nil)
            }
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
