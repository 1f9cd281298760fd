import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport
import SansIO

struct RegistryCommand: ScopedCommand {
    static let scope: CommandScope = .firstCell
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "registry",
        abstract: "List the cells, nodes and edges that this cell has enrolled, whether or not they run.",
        discussion: scope.help(
            "KITS counts the recovery kits with which a fresh machine can take the place of each."
        )
    )

    @OptionGroup var node: AdminOptions

    @Flag(help: "Print everything as JSON.")
    var json: Bool = false

    func run() async throws {
        let listing: RegistryListing = try node.client().call(\.registry)
        if json { return print(try JSONValue(parsing: listing.jsonBytes).text) }
        let head: [String] = ["NAME", "ROLE", "STATE", "ACCOUNTS", "ORGANIZATIONS", "HOSTS", "LABELS", "KITS"]
        let rows: [[String]] = listing.entries.flatMap { entry in
            entry.nodes.map { node in
                let fields: [String] = [
                    entry.role == .edge ? entry.name : "\(entry.name)/\(node.name)",
                    entry.role.rawValue + (entry.isGateway ? ", gateway" : ""),
                    node.isRevoked ? "revoked" : "enrolled",
                    ShortText.cut(entry.accounts.joined(separator: " "), to: 40),
                    entry.organizations.joined(separator: " "),
                    node.hosts.joined(separator: " "),
                    entry.labels.map { "\($0.key)=\($0.value)" }.sorted().joined(separator: " "),
                    "\(entry.recoveryCredentials)",
                ]
                return fields.map { $0.isEmpty ? "-" : $0 }
            }
        }
        for line in TextTable.lines([head] + rows) { print(line) }
    }
}

struct GatewayCommand: ScopedCommand {
    static let scope: CommandScope = .firstCell
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "gateway",
        abstract: "Let a cell relay the requests of all tenants, or end that.",
        discussion: scope.help(
            """
            Run it in the issuing cell. The cell's members get certificates with the name of a gateway, which renew themselves. \
            A gateway sees the requests that it relays. The exit status is 1 if a member does not use its new certificate yet.
            """
        )
    )

    @Argument(help: "The name of the cell.")
    var cell: String

    @Flag(help: "End the grant. Clients that use the gateway are then refused.")
    var revoke: Bool = false

    @Flag(help: "Do not ask.")
    var yes: Bool = false

    @OptionGroup var node: AdminOptions

    func run() async throws {
        let client: AdminClient = try node.client()
        try Confirmation.review(plan(client), question: revoke ? "End the grant?" : "Give the grant?", yes: yes)
        let input: GatewayInput = try .with {
            $0.cell = cell
            $0.revoke = revoke ? true : nil
        }
        let lagging: [String] = try client.call(\.gateway, input).lagging
        guard lagging.isEmpty else {
            let later: String =
                revoke ? "their former ones are revoked within two minutes" : "they get them when they run"
            throw AdminClient.Failure(
                description:
                    "the change is stored, but \(lagging.joined(separator: ", ")) do not use new certificates yet; \(later)"
            )
        }
        print(
            revoke
                ? "Cell \(cell) is no gateway any more. Its former certificates are revoked within two minutes."
                : "Cell \(cell) may be a gateway. To turn that on, run `busbar config set gateway.enabled true` there."
        )
    }

    /// Throws for a revocation in a cell of the group, whose shared port could never work without the grant.
    private func plan(_ client: AdminClient) throws -> ChangePlan {
        // With --admin, this machine may lack the files. While the group grows, the files know more than the node.
        let written: [String] = try (node.config.map(CellGroup.around) ?? CellGroup.local())?.names ?? []
        let group: Set<String> = Set(written).union(try client.ifAvailable(\.cell)?.group ?? [])
        if revoke, group.count > 1, group.contains(cell) {
            throw AdminClient.Failure(description: GroupSettings.gatewaysNeeded)
        }
        var plan: ChangePlan = ChangePlan()
        if revoke {
            if try client.call(\.registry).entries.contains(where: { $0.name == cell && $0.isGateway }) {
                plan.outages.append("clients that call \(cell) for the accounts of other cells will be refused")
            }
        } else if !group.contains(cell), cell.dropLast().hasSuffix("-"),
            let issuer = try client.call(\.registry).entries.first(where: { $0.role == .issuer }),
            GroupNames.further(than: issuer.name).contains(cell)
        {
            // The issuer takes a gateway with such a name for a cell of its own group.
            plan.missing.append(
                "`busbar cluster grow` has not founded \(cell), but by its name it will count as a cell of the group of "
                    + "\(issuer.name). It can then get certificates for the group's hosts, add accounts to any "
                    + "organization, and take removed accounts"
            )
        }
        return plan
    }
}
