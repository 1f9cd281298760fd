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
                keep it secret.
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
                try Self.checkNames(of: tenants, against: TenantCommand.List.read(on(cell).node.place()).tenants)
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
            let target: IdentityPlace = try node.place()
            var input: AddTenantsInput = try input(for: wanted)
            if case .running(let client, nil) = target {
                let listing: TenantsView = try client.callUntilDecided(\.tenants, NoInput())
                let place: Place = try place(endpoint: listing.endpoint, regions: listing.regions)
                return try conclude(send(input, to: client), wanted, at: place, cell: cell) {
                    TenantCommand.say("Cell \(listing.cell) hosts \(TenantNodeOptions.subject(wanted.map(\.account))).")
                }
            }
            let files: TenantFiles = try node.files()
            let configuration: NodeConfiguration = files.configuration
            let place: Place = try place(endpoint: configuration.clientEndpoint, regions: configuration.regions)
            input.allowSameName = name != nil && clientToken == nil ? true : nil
            guard case .running(let client, _) = target else {
                let batch: TenantBatch = try IdentityPlace.checked(input.batch)
                let new: [AccountID] = try files.book().missing(wanted.map(\.account))
                if organization == nil, !noOrganization { try files.requireNoFormerOrganization(of: new) }
                if !force { try node.checkNoOtherCellHosts(new, files) }
                return try conclude(AddedTenantsView(batch, files.add(batch)), wanted, at: place, cell: cell) {
                    IdentityPlace.sayQueued(files)
                }
            }
            if !files.isEnrolled { try files.requireCoverage(of: wanted.map(\.account)) }
            try conclude(send(input, to: client), wanted, at: place, cell: cell) {
                let own: String = configuration.cellMembers == nil ? "The node" : "The cell"
                let holder: String = configuration.group == nil ? own : "Cell \(configuration.cell)"
                TenantCommand.say("\(holder) hosts \(TenantNodeOptions.subject(wanted.map(\.account))).")
            }
        }

        private func input(for wanted: [TenantFiles.NewTenant]) throws -> AddTenantsInput {
            let quotas: [QuotaChange] = try quotas()
            let tenants: [AddTenantsInput.Tenant] = try wanted.map { tenant in
                try .with { ($0.account, $0.name) = (tenant.account.description, tenant.name) }
            }
            return try .with {
                $0.tenants = tenants
                $0.clientToken = clientToken ?? RandomText.make(32, of: RandomText.secret)
                $0.organization = organization
                $0.noOrganization = noOrganization ? true : nil
                $0.organizationPaths = organizationPath.isEmpty ? nil : organizationPath
                $0.quotas = quotas.isEmpty ? nil : QuotaValues(quotas)
                $0.force = force ? true : nil
            }
        }

        /// Prints the keys first, because their secrets cannot be shown again.
        private func conclude(
            _ view: AddedTenantsView,
            _ wanted: [TenantFiles.NewTenant],
            at place: Place,
            cell: String?,
            sayOutcome: () -> Void
        ) throws {
            var shown: Int = 0
            for (tenant, added) in zip(wanted, view.tenants) {
                guard let id = added.accessKeyId, let secret = added.secretAccessKey else {
                    TenantCommand.say(
                        "Account \(tenant.account) exists already. `busbar key create` makes another key."
                    )
                    continue
                }
                show(tenant, at: place, keyID: id, secret: secret, cell: cell)
                shown += 1
            }
            _ = StandardStreams.flush()
            for warning in view.warnings { TenantCommand.say("warning: \(warning)") }
            if shown > 0, view.tenants.count == wanted.count {
                TenantCommand.say("")
                sayOutcome()
            }
            if shown < wanted.count { throw ExitCode.failure }
        }

        private static func checkNames(of wanted: [TenantFiles.NewTenant], against present: [TenantFiles.Tenant]) throws
        {
            var owners: [String: AccountID] = [:]
            for tenant in present { if let name = tenant.name { owners[name] = tenant.account } }
            for tenant in wanted {
                guard let name = tenant.name, let other = owners[name], other != tenant.account else { continue }
                throw AdminClient.Failure(description: "account \(other) has the name \(name) already")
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
            return accounts.count == 1 ? access.lines : ["# Account \(access.account)"] + access.profileLines + [""]
        }
    }
}
