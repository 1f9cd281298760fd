import AccessPolicy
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

    private static let reach: String = """
        Run it in the issuing cell; a cell with certificates from your own CA keeps its own guardrails. It waits a few \
        seconds for the other cells and the edges, and warns about each that has not confirmed the change.
        """

    private static func warn(about view: GuardrailChangeView) {
        let limit: Int = 20
        for warning in view.warnings { StandardStreams.say("Warning: \(warning)") }
        for lag in view.lagging.prefix(limit) {
            StandardStreams.say("Warning: \(lag.role) \(lag.name) has not confirmed the change: \(lag.problem)")
        }
        if view.lagging.count > limit {
            StandardStreams.say("Warning: \(view.lagging.count - limit) more lag; see `busbar guardrail list`.")
        }
    }

    struct Put: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "put",
            abstract: "Create a guardrail, or replace its policy and all its attachments.",
            discussion: scope.help(GuardrailCommand.reach)
        )

        @Argument(help: "The name, which tenants see in refusals.")
        var name: String
        @Argument(help: "The policy document as JSON; - for standard input.")
        var file: String
        @Option(help: "An organization like o-acme, a path like o-acme/r-1/ou-2, or an account. Repeat it for several.")
        var attach: [String] = []
        @Flag(
            help: "Store nothing, and list the existing routes that it would stop: in this cell, or in all of a group."
        )
        var dryRun: Bool = false
        @Flag(help: "Print the list of --dry-run as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func validate() throws {
            if attach.isEmpty { throw ValidationError("Name an organization, a path or an account with --attach.") }
            for text in attach where TypedAccount.meant(by: text) != nil { try AccountID.argument(text) }
            if json, !dryRun { throw ValidationError("--json needs --dry-run.") }
        }

        /// Throws unless the guardrail is valid.
        func input() throws -> GuardrailInput {
            let policy: String
            do { policy = try TextFile.read(file, limit: .document) } catch {
                throw ValidationError("\(file) cannot be read: \(error)")
            }
            let input: GuardrailInput = GuardrailInput(name: name, attachments: attach, policy: policy)
            do { _ = try input.guardrail() } catch let refusal as AdminRefusal {
                throw AdminClient.Failure(description: refusal.text)
            }
            return input
        }

        /// A dry run asks all cells itself.
        func run(in group: LocalGroup) async throws {
            if dryRun { return try await run() }
            // Standard input can be read only once.
            if file != "-" { GuardrailDryRun.warnOfOpenings(by: try input(), in: group) }
            try await run(on: cells(in: group), of: group)
        }

        func run() async throws {
            let input: GuardrailInput = try input()
            if dryRun { return try await GuardrailDryRun.run(input, node: node, json: json) }
            let view: GuardrailChangeView = try node.client().call(\.putGuardrail, input)
            print("Guardrail \(name) is in force.")
            GuardrailCommand.warn(about: view)
        }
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
            GuardrailCommand.warn(about: view)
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
            let view: GuardrailChangeView = try node.client().call(\.placeAccount, input)
            print(
                forget
                    ? "Account \(account) is not declared."
                    : "Account \(account) is in \(organization ?? "no organization")."
            )
            GuardrailCommand.warn(about: view)
        }
    }
}
