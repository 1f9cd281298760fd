import AccessReview
import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import NodeSettings
import NodeSupport

struct AccountCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "account",
        abstract: "Change accounts, and move them to other cells.",
        subcommands: [Put.self, Remove.self, List.self, Move.self]
    )

    struct Put: IdentityEditor {
        static let configuration = CommandConfiguration(
            commandName: "put",
            abstract: "Create an account without a key, or change the named fields of one.",
            discussion: scope.help()
        )

        @Argument(help: "The account ID.")
        var account: String
        @Option(help: "A name for lists and for the AWS profile: letters, digits, '-' and '_'.")
        var name: String?
        @Option(help: "The organization that the account is in, for aws:PrincipalOrgID.")
        var organization: String?
        @Option(parsing: .upToNextOption, help: "All its paths, for aws:PrincipalOrgPaths.")
        var organizationPath: [String] = []
        @Flag(help: "Take the account out of its organization.")
        var noOrganization: Bool = false
        @Option(parsing: .upToNextOption, help: "Quotas: NAME=NUMBER, or NAME= for the general one.")
        var quota: [String] = []
        @Flag(help: "Add the account although another cell is known to host it.")
        var force: Bool = false
        @Flag(help: "Do not ask before the account leaves an organization or a path, with its guardrails and limits.")
        var yes: Bool = false
        @OptionGroup var node: IdentityOptions

        func validate() throws {
            try AccountID.argument(account)
            guard organization != nil || organizationPath.isEmpty else {
                throw ValidationError("--organization-path needs --organization.")
            }
            guard organization == nil || !noOrganization else {
                throw ValidationError("Give only one of --organization and --no-organization.")
            }
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            guard let host = try group.hostIfAny(of: account) else {
                throw group.choice("No cell has account \(account). `busbar tenant add` chooses one for it, or you do")
            }
            return [host]
        }

        func run() async throws {
            let id: AccountID = try .argument(account)
            let quotas: [QuotaChange] = try quota.map { try QuotaChange(argument: $0, of: "--quota") }
            let input: PutAccountInput = try .with {
                $0.account = id.description
                $0.name = name
                $0.organization = organization
                $0.organizationPaths = organizationPath.isEmpty ? nil : organizationPath
                $0.noOrganization = noOrganization ? true : nil
                $0.quotas = quotas.isEmpty ? nil : QuotaValues(quotas)
                $0.force = force ? true : nil
            }
            let place: IdentityPlace = try place(for: id)
            if organization != nil || noOrganization, node.identities == nil,
                let present = try place.tenants().first(where: { $0.account == id })
            {
                try Confirmation.review(change(from: present), yes: yes)
            }
            node.report(try place.change(\.putAccount, input), "Account \(id)", is: "stored")
        }

        /// The command names an organization, but not the guardrails and the limits of grants that depend on the former one.
        private func change(from present: TenantFiles.Tenant) -> AccessChange {
            func entries(_ organization: String?, _ paths: [String]) -> Set<AccessEntry> {
                let places: [String] = organization.map { [$0] + paths } ?? []
                let items: [String] = places.map { "the guardrails and the limits of grants for \($0)" }
                return Set(items.map { AccessEntry(.attachment, holder: "account \(present.account)", item: $0) })
            }
            let keepsPaths: Bool = organizationPath.isEmpty && organization == present.organization
            return AccessChange(
                before: entries(present.organization, present.organizationPaths),
                after: entries(organization, keepsPaths ? present.organizationPaths : organizationPath),
                request: AccessIntent(replaces: [.init(.attachment)])
            )
        }

        /// A running cell checks by itself whether a new account is free.
        private func place(for account: AccountID) throws -> IdentityPlace {
            var options: IdentityOptions = node
            if let path = node.identities {
                try checkIsFree(account, in: path)
                options.node.config = nil
                options.node.admin = nil
            }
            let place: IdentityPlace = try options.place()
            guard case .stopped(let files) = place else { return place }
            let new: [AccountID] = try files.book().missing([account])
            if organization == nil, !noOrganization { try files.requireNoFormerOrganization(of: new) }
            if !force { try node.node.checkNoOtherCellHosts(new, files) }
            return place
        }

        /// An identity file may also be edited on a machine without its node.
        private func checkIsFree(_ account: AccountID, in path: String) throws {
            let named: IdentityFile.Organization? = organization.map { .init(id: $0, paths: organizationPath) }
            for advice in named?.advice ?? [] { StandardStreams.say("warning: \(advice)") }
            let isNamed = node.config != nil || node.node.admin != nil
            let resolved: (String) -> String = { URL(fileURLWithPath: $0).resolvingSymlinksInPath().path }
            let nodes = isNamed && !force ? [try node.node.files()] : try? Self.nodes(config: node.config)
            guard let files = nodes?.first(where: { isNamed || resolved($0.identities.file) == resolved(path) }),
                (try? IdentityFile.load(path))?.accounts.contains(where: { $0.id == account.description }) != true
            else { return }
            try files.checkIsNotForEdges(account)
            if !force { try node.node.checkNoOtherCellHosts([account], files) }
        }

        /// The nodes of this machine: all of a group, or the only one.
        private static func nodes(config: String?) throws -> [TenantFiles] {
            let files: [String] = try NodeFile(config: config).group()?.cells.map(\.file) ?? [TenantFiles.path(config)]
            return try files.map { try TenantFiles($0) }
        }
    }

    struct Remove: IdentityEditor {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Remove an account with its principals and keys; its buses and queues stay in the store.",
            discussion: scope.help("Without --identities, this is `busbar tenant remove`.")
        )

        @Argument(help: "The account ID.")
        var account: String
        @Flag(help: "Do not ask.")
        var yes: Bool = false
        @OptionGroup var node: IdentityOptions

        func cells(in group: LocalGroup) throws -> [GroupCell] { [try group.host(of: account)] }

        func run() async throws {
            let id: AccountID = try .argument(account)
            guard case .file(let path, _) = try node.place() else {
                var command: TenantCommand.Remove = try TenantCommand.Remove.parse([id.description])
                command.node = node.node
                command.yes = yes
                command.json = node.json
                return try await command.run()
            }
            try IdentityFile.edit(path) { try $0.remove(IdentityFile.Subject(id.description)) }
            node.report(
                IdentityChangeView(IdentityOutcome(account: id, isChanged: true)),
                "Account \(id)",
                is: "removed"
            )
        }
    }

    struct List: IdentityLister {
        static let listName: String = "accounts"
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the accounts.",
            discussion: scope.help()
        )

        @OptionGroup var node: IdentityOptions

        func entries(at place: IdentityPlace) throws -> [ListEntry] {
            try place.tenants().map { tenant in
                var object: JSONObject = TenantCommand.json(tenant, nil)
                object["isHosted"] = nil
                object["organizationPaths"] = .array(tenant.organizationPaths.map(JSONValue.string))
                object["quotas"] = .object(QuotaValues(of: tenant).rawValue)
                let organization: String = tenant.organization.map { " in \($0)" } ?? ""
                let counts: String = "\(tenant.users + tenant.roles) principals, \(tenant.keys) active keys"
                return ListEntry(json: object, line: "\(tenant.account)\(organization): \(counts)")
            }
        }
    }
}
