import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import TypedInput

extension TenantCommand {
    struct Quotas: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "quotas",
            abstract: "Show or change the quotas of one account.",
            discussion: scope.help("A change is in force when the command returns. Other quotas of the account stay.")
        )

        @Argument(help: "The account ID.")
        var account: String
        @Argument(help: ArgumentHelp("NAME=NUMBER, or NAME= for the general quota.", valueName: "quota"))
        var quotas: [String] = []
        @OptionGroup var node: AdminOptions
        @Flag(help: "Print the account's own quotas as JSON.")
        var json: Bool = false

        func cells(in group: LocalGroup) throws -> [GroupCell] { [try group.host(of: account)] }

        func run() async throws {
            let id: AccountID = try AccountID.argument(account)
            let changes: [QuotaChange] = try QuotaChange.checked(quotas)
            let client: AdminClient = try node.client()
            let own: JSONObject
            if let files = try filesOfStoppedNode(client) {
                own = try change(changes, of: id, in: files)
            } else {
                own = try change(changes, of: id, at: client)
            }
            guard !json else { return print(JSONValue.object(own).text) }
            guard !own.members.isEmpty else { return print("Account \(id) has only the general quotas.") }
            for line in TextTable.lines([["QUOTA", "LIMIT"]] + own.members.map { [$0.key, $0.value.text] }) {
                print(line)
            }
        }

        /// Nil unless the command is meant for the node of this machine, and that does not run.
        private func filesOfStoppedNode(_ client: AdminClient) throws -> TenantFiles? {
            let environment: [String: String] = ProcessInfo.processInfo.environment
            let hasFiles: Bool = !LocalNode.files(environment: environment, folder: "/etc/busbar").isEmpty
            guard node.admin == nil, node.config != nil || hasFiles && environment["BUSBAR_ADMIN"] == nil,
                !client.isListening
            else { return nil }
            return try TenantFiles(TenantFiles.path(node.config))
        }

        private func change(_ changes: [QuotaChange], of account: AccountID, at client: AdminClient) throws
            -> JSONObject
        {
            guard !changes.isEmpty else { return try client.call(\.tenant, account).quotas.rawValue }
            let input: QuotasInput = try .with {
                $0.account = account.description
                $0.quotas = QuotaValues(changes)
            }
            return try (client.callUntilDecided(\.setQuotas, input).tenant ?? client.call(\.tenant, account)).quotas
                .rawValue
        }

        private func change(_ changes: [QuotaChange], of account: AccountID, in files: TenantFiles) throws -> JSONObject
        {
            if !changes.isEmpty {
                try IdentityPlace.requireStoppedCell(files)
                _ = try files.apply(TenantChange(account, .setQuotas(changes)))
                IdentityPlace.sayQueued(files)
            }
            guard let tenant = try files.book().tenant(account) else {
                throw AdminClient.Failure(description: "there is no tenant \(account)")
            }
            return QuotaValues(of: tenant).rawValue
        }
    }
}

extension QuotaChange {
    /// Reads `NAME=NUMBER` or `NAME=`. `subject` is what the error calls the argument.
    init(argument text: String, of subject: String) throws {
        let parts: [Substring] = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let value: Int? = parts.last.flatMap { TypedNumber(String($0), in: .command).value }
        guard parts.count == 2, parts[1].isEmpty || value != nil else {
            throw ValidationError("\(subject) takes NAME=NUMBER or NAME=, not '\(text)'.")
        }
        self.init(name: String(parts[0]), value: value)
    }

    /// Reads arguments, and refuses unknown names and values out of range.
    static func checked(_ arguments: [String], of subject: String = "The command") throws -> [QuotaChange] {
        let changes: [QuotaChange] = try arguments.map { try QuotaChange(argument: $0, of: subject) }
        if let fault = changes.compactMap(\.fault).first { throw ValidationError(fault) }
        return changes
    }
}
