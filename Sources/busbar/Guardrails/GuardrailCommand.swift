import AccessPolicy
import AccessReview
import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport

struct GuardrailCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "guardrail",
        abstract: "Attach Deny policies to organizations and accounts, in every cell and edge.",
        subcommands: [Put.self, Remove.self, List.self, Show.self, Place.self]
    )

    static let reach: String = """
        Run it in the issuing cell; a cell with certificates from your own CA keeps its own guardrails. It waits a few \
        seconds for the other cells and the edges. It names those that are out of reach, and fails if a cell refuses the change.
        """

    /// Names the cells and edges that lag, and throws if one of them will not follow.
    static func conclude(_ view: GuardrailChangeView) throws {
        let limit: Int = 20
        let late: [GuardrailLagView] = view.lagging.filter { $0.refuses != true }
        for warning in view.warnings { StandardStreams.say("Warning: \(warning)") }
        for lag in late.prefix(limit) {
            StandardStreams.say("Warning: \(lag.role) \(lag.name) has not confirmed the change: \(lag.problem)")
        }
        if late.count > limit {
            StandardStreams.say("Warning: \(late.count - limit) more lag; see `busbar guardrail list`.")
        }
        let refusals: [String] = view.lagging.filter { $0.refuses == true }.map {
            "\($0.role) \($0.name) does not take it: \($0.problem)"
        }
        guard !refusals.isEmpty else { return }
        throw Confirmation.Refused(reasons: ["the change is stored, and stays"] + refusals)
    }

    struct Remove: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "remove",
            abstract: "Remove a guardrail from all that it is attached to.",
            discussion: scope.help(GuardrailCommand.reach)
        )

        @Argument(help: "The name of the guardrail.")
        var name: String
        @OptionGroup var node: AdminOptions

        func run() async throws {
            let view: GuardrailChangeView = try node.client().call(\.removeGuardrail, GuardrailNameInput(name: name))
            print(view.changed ? "Guardrail \(name) is removed." : "There is no guardrail \(name).")
            try GuardrailCommand.conclude(view)
        }
    }

    struct List: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "list",
            abstract: "List the guardrails, the declared accounts, and the cells and edges that lag.",
            discussion: scope.help("Any cell or edge lists what it enforces. The issuing cell knows who lags.")
        )

        @OptionGroup var node: AdminOptions
        @Flag(help: "Print the list as JSON, with the policies.")
        var json: Bool = false

        func run() async throws {
            let listing: GuardrailListing = try node.client().call(\.guardrails)
            guard !json else { return print(String(decoding: listing.jsonBytes, as: UTF8.self)) }
            let rows: [[String]] = listing.guardrails.map {
                [$0.name, $0.types.joined(separator: ","), $0.attachments.joined(separator: " ")]
            }
            var lines: [String] =
                rows.isEmpty ? ["There is no guardrail."] : TextTable.lines([["NAME", "TYPE", "ATTACHED TO"]] + rows)
            let unmatched: [[String]] = listing.guardrails.filter { !$0.unmatched.isEmpty }.map {
                [$0.name, $0.unmatched.joined(separator: " ")]
            }
            if !unmatched.isEmpty { lines += [""] + TextTable.lines([["NAME", "BINDS NO KNOWN ACCOUNT"]] + unmatched) }
            let earlier: [String] = listing.guardrails.filter { $0.bindsOwnWorkAsRoot == true }.map(\.name)
            if !earlier.isEmpty {
                lines += [
                    "", "Stored by version 0.4.0, so forwarding and replays count as the root user until put again:",
                ]
                lines += earlier
            }
            if !listing.places.isEmpty {
                lines +=
                    [""]
                    + TextTable.lines([["ACCOUNT", "DECLARED IN"]] + listing.places.map { [$0.account, $0.place] })
            }
            if !listing.lagging.isEmpty {
                let lags: [[String]] = listing.lagging.map { ["\($0.role) \($0.name)", $0.problem] }
                lines += [""] + TextTable.lines([["LAGGING", "REASON"]] + lags)
            }
            for line in lines { print(line) }
            if let source = listing.source { StandardStreams.say("This node has its guardrails from cell \(source).") }
        }
    }

    struct Show: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "show",
            abstract: "Print the policy document of a guardrail.",
            discussion: scope.help()
        )

        @Argument(help: "The name of the guardrail.")
        var name: String
        @OptionGroup var output: OnlyJSONOption
        @OptionGroup var node: AdminOptions

        func run() async throws {
            let listing: GuardrailListing = try node.client().call(\.guardrails)
            guard let guardrail = listing.guardrails.first(where: { $0.name == name }) else {
                throw AdminClient.Failure(description: "There is no guardrail \(name).")
            }
            StandardStreams.printDocument(guardrail.policy)
        }
    }

    struct Place: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "place",
            abstract: "Declare the organization of an account that the registry does not know.",
            discussion: scope.help(
                """
                Such an account is in AWS, or in a cell or an edge with certificates from elsewhere. Until it is declared, \
                deliveries to it wait if a policy asks for its organization.
                """
            )
        )

        @Argument(help: "The account ID.")
        var account: String
        @Argument(help: "Its organization like o-acme, or its path like o-acme/r-1/ou-2.")
        var organization: String?
        @Flag(name: .customLong("none"), help: "The account is in no organization.")
        var isOutside: Bool = false
        @Flag(help: "Withdraw the declaration.")
        var forget: Bool = false
        @Flag(help: "Do not ask before the account leaves a guardrail.")
        var yes: Bool = false
        @OptionGroup var node: AdminOptions

        private var input: PlaceInput {
            PlaceInput(account: account, place: organization ?? (isOutside ? PlaceInput.outside : PlaceInput.unknown))
        }

        func validate() throws {
            try AccountID.argument(account)
            guard [organization != nil, isOutside, forget].count(where: { $0 }) == 1 else {
                throw ValidationError("Name an organization or a path, or else use --none or --forget.")
            }
            guard organization == nil || input.value?.organization != nil else {
                throw ValidationError("An organization looks like o-acme, and a path like o-acme/r-1/ou-2.")
            }
        }

        func run() async throws {
            let client: AdminClient = try node.client()
            let listing: GuardrailListing = try client.call(\.guardrails)
            // A cell that has its guardrails from another refuses the declaration.
            if listing.source == nil, let id = AccountID(account), let next = input.value {
                let declared: GuardrailListing.Place? = listing.places.first { $0.account == id.description }
                let former: AccountPlace? = declared.flatMap { PlaceInput(account: account, place: $0.place).value }
                let guardrails: [Guardrail] = listing.guardrails.map(\.guardrail)
                let change: AccessChange = GuardrailAccess.change(
                    of: id,
                    from: former ?? .unknown,
                    to: next,
                    under: guardrails
                )
                try Confirmation.review(change, yes: yes)
            }
            let view: GuardrailChangeView = try client.call(\.placeAccount, input)
            print(
                forget
                    ? "Account \(account) is not declared."
                    : "Account \(account) is in \(organization ?? "no organization")."
            )
            try GuardrailCommand.conclude(view)
        }
    }
}
