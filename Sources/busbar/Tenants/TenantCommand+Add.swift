import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport

extension TenantCommand {
    struct Add: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "add",
            abstract: "Create accounts, and print the first access key and the AWS profile of each.",
            discussion: scope.help(
                """
                In a cell group, each goes to the least loaded cell. Of several accounts, those that exist are left as they are, \
                and the exit status is 1.
                """
            )
        )

        @Argument(
            help: ArgumentHelp("Account IDs, each optionally with a name: 111122223333=shop.", valueName: "account")
        )
        var accounts: [String]
        @Option(help: "A name for lists and for the AWS profile: letters, digits, '-' and '_'.")
        var name: String?
        @Option(help: "The organization that the account is in, for aws:PrincipalOrgID.")
        var organization: String?
        @Flag(help: "Let a removed account leave the organization whose guardrails bind it.")
        var noOrganization: Bool = false
        @Option(parsing: .upToNextOption, help: "Its paths, for aws:PrincipalOrgPaths.")
        var organizationPath: [String] = []
        @Option(help: "A quota of each account, as NAME=NUMBER. Repeat it for several.")
        var quota: [String] = []
        @Option(
            help: """
                A random text of 16 to 128 characters. A repetition of the command with it prints the same keys again, so \
                keep it secret. It needs a running node.
                """
        )
        var clientToken: String?
        @Option(help: "The URL that the tenant calls; by default the first API listener.")
        var endpoint: String?
        @Option(help: "The tenant's region; by default the first one of the configuration.")
        var region: String?
        @OptionGroup var node: TenantNodeOptions
        @Flag(help: "Add the account although another cell is known to host it.")
        var force: Bool = false
        @Flag(help: "Print what to hand over as JSON, one line for each account.")
        var json: Bool = false

        func validate() throws {
            if let name, !TenantChange.isName(name) {
                throw ValidationError("--name takes 1 to 64 letters, digits, '-' and '_'.")
            }
            guard name == nil || accounts.count == 1 && !accounts[0].contains("=") else {
                throw ValidationError("--name is for one account. Name several as in 111122223333=shop.")
            }
            guard organization != nil || organizationPath.isEmpty else {
                throw ValidationError("--organization-path needs --organization.")
            }
            guard organization == nil || !noOrganization else {
                throw ValidationError("--organization and --no-organization exclude each other.")
            }
            _ = try quotas()
        }

        func quotas() throws -> [QuotaChange] { try QuotaChange.checked(quota, of: "--quota") }

        /// The tenants of the command line.
        func tenants() throws -> [TenantFiles.NewTenant] {
            var seenAccounts: Set<AccountID> = []
            var seenNames: Set<String> = []
            return try accounts.map { text in
                let parts: [Substring] = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                let account: AccountID = try AccountID.argument(String(parts[0]))
                let own: String? = parts.count == 2 ? String(parts[1]) : name
                guard own.map(TenantChange.isName) != false else {
                    throw ValidationError("The name in '\(text)' must have 1 to 64 letters, digits, '-' and '_'.")
                }
                guard seenAccounts.insert(account).inserted, seenNames.insert(own ?? "\(account)").inserted else {
                    throw ValidationError("'\(text)' repeats an account or a name.")
                }
                return TenantFiles.NewTenant(account: account, name: own)
            }
        }

        func run() async throws { try add(tenants(), cell: nil) }

        func run(in group: LocalGroup) async throws {
            let tenants: [TenantFiles.NewTenant] = try tenants()
            for cell in group.cells where tenants.contains(where: { $0.name != nil }) {
                let book: TenantBook = try TenantFiles(cell.file).book()
                for tenant in tenants { try book.checkNameIsFree(tenant.name, for: tenant.account) }
            }
            var placement: TenantPlacement = try await .measure(group)
            let listing: GrantListing? = try group.cells.first { $0.name == group.names[0] }?.client().ifAvailable(
                \.grants
            )
            // An account that a cell has had belongs there: its data is there, and the issuing cell reserves it.
            let usable: [String] = placement.cells.map(\.name)
            let grants: [GrantListing.Account] = (listing?.accounts ?? []).filter { usable.contains($0.cell) }
            let granted: [String: String] = Dictionary(grants.map { ($0.account, $0.cell) }) { first, _ in first }
            let places: [String] = tenants.map { granted[$0.account.description] ?? placement.next() }
            let cells: [GroupCell] = group.cells.filter { places.contains($0.name) }
            let addTo: (GroupCell) throws -> Void = { cell in
                try on(cell).add(zip(tenants, places).filter { $1 == cell.name }.map(\.0), cell: cell.name)
            }
            guard cells.count > 1 else { return try addTo(cells[0]) }
            try await group.each(cells, output: .lines) { try addTo($0) }
        }

        /// `cell` is the name of a group's cell.
        private func add(_ wanted: [TenantFiles.NewTenant], cell: String?) throws {
            if let client = try node.remoteClient() { return try add(wanted, through: client, cell: cell) }
            let files: TenantFiles = try node.files()
            if clientToken != nil {
                guard let client = try node.client(files) else {
                    throw ValidationError("admin.port is 0 in this file: name the address with --admin.")
                }
                return try add(wanted, through: client, cell: cell)
            }
            try node.checkCanSubmit(files)
            // So that an interrupted command can be repeated.
            let present: Set<AccountID> = accounts.count == 1 ? [] : Set(try files.tenants().map(\.account))
            let tenants: [TenantFiles.NewTenant] = wanted.filter { !present.contains($0.account) }
            for tenant in wanted where present.contains(tenant.account) { sayExists(tenant.account) }
            if !tenants.isEmpty { try create(tenants, files, cell: cell) }
            try node.apply(files, wanted.map(\.account), isHosted: true)
            if tenants.count < wanted.count { throw ExitCode.failure }
        }

        private func create(_ tenants: [TenantFiles.NewTenant], _ files: TenantFiles, cell: String?) throws {
            let client: AdminClient? = try node.client(files)
            for account in tenants.map(\.account) {
                let remains: PurgeView? = try client?.ifAvailable(\.purgeStatus, account)
                try requireOrganization(of: account, with: remains)
                guard remains?.isPending != true else {
                    throw AdminClient.Failure(
                        description:
                            "Account \(account) is being purged. `busbar tenant remove \(account) --purge` waits for the end. Nothing was changed."
                    )
                }
            }
            if !force { try node.checkNoOtherCellHosts(tenants.map(\.account), files) }
            let place: Place = try place(
                endpoint: files.configuration.clientEndpoint,
                regions: files.configuration.regions
            )
            let book: TenantBook = try files.book()
            // Before a grant reserves the accounts.
            try checkNames(of: tenants, in: book)
            try node.obtainGrants(for: tenants.map(\.account), organization: organization, force: force, files)
            let keys: [TenantFiles.FirstKey] = try files.add(
                tenants,
                organization: organization.map { .init(id: $0, paths: organizationPath) },
                quotas: quotas()
            )
            // First, because the secrets cannot be shown again.
            for (tenant, key) in zip(tenants, keys) {
                show(tenant, at: place, keyID: key.id, secret: key.secret, cell: cell)
            }
            _ = StandardStreams.flush()
            guard let organization else { return }
            for warning in book.warnings(on: .init(id: organization, paths: organizationPath), of: tenants[0].account) {
                TenantCommand.say("")
                TenantCommand.say(warning)
            }
        }

        /// A removed account leaves the guardrails of its organization only on request.
        func requireOrganization(of account: AccountID, with remains: PurgeView?) throws {
            guard !noOrganization, let id = remains?.boundOrganization else { return }
            let former: FormerOrganization = FormerOrganization(id: id, paths: remains?.boundPaths ?? [])
            guard former.isOmitted(organization: organization, paths: organizationPath) else { return }
            let paths: String =
                former.paths.isEmpty ? "" : " --organization-path \(former.paths.joined(separator: " "))"
            let remedy: String = "Repeat the command with --organization \(id)\(paths), or with --no-organization"
            throw AdminClient.Failure(description: former.refusal(toAdd: account, remedy: remedy))
        }

        /// Version 0.3.0 accepts any `--name`, so that form only warns.
        private func checkNames(of tenants: [TenantFiles.NewTenant], in book: TenantBook) throws {
            do {
                for tenant in tenants { try book.checkNameIsFree(tenant.name, for: tenant.account) }
            } catch {
                guard name != nil else { throw error }
                TenantCommand.say("warning: \(error)")
            }
        }

        /// Where the tenants send their calls.
        struct Place {
            let endpoint: String
            let region: String
        }

        /// Combines the options with what the node has.
        func place(endpoint listener: String?, regions: [String]) throws -> Place {
            guard let endpoint = endpoint ?? listener else {
                throw ValidationError(
                    "The system chooses the port of the API: --endpoint must say which URL the tenant calls."
                )
            }
            if let region, !regions.contains(region) {
                throw ValidationError("The node does not accept the region \(region).")
            }
            return Place(endpoint: endpoint, region: region ?? regions.first ?? "us-east-1")
        }

        func sayExists(_ account: AccountID) {
            TenantCommand.say("Account \(account) exists already. `busbar key create` makes another key.")
        }

        func show(_ tenant: TenantFiles.NewTenant, at place: Place, keyID: String, secret: String, cell: String?) {
            let access: TenantAccess = TenantAccess(
                account: tenant.account,
                profile: tenant.name ?? tenant.account.description,
                endpoint: place.endpoint,
                region: place.region,
                keyID: keyID,
                secret: secret
            )
            for line in lines(access, cell: cell) { print(line) }
        }

        private func lines(_ access: TenantAccess, cell: String?) -> [String] {
            if json {
                var object: JSONObject = access.json
                object["cell"] = cell.map(JSONValue.string)
                return [JSONValue.object(object).text]
            }
            guard accounts.count == 1 else { return ["# Account \(access.account)"] + access.profileLines + [""] }
            return ["Hand this over to the tenant. The secret is not shown again.", ""] + access.lines
        }
    }
}
