import AccessPolicy
import AccessReview
import AdminAPI
import ArgumentParser
import Enrollment
import EventModel
import NodeSettings
import NodeSupport
import SansIO
import Trust

struct EdgeCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "edge",
        abstract: "Invite, list, label and revoke edges.",
        subcommands: [Invite.self, List.self, Label.self, SetVariables.self, Revoke.self, CRL.self]
    )

    struct Invite: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "invite",
            abstract: "Print a token with which one machine becomes an edge.",
            discussion: scope.help(
                """
                Run `busbar join TOKEN` on that machine. The cell needs `enrollment` in its configuration. Keep the token secret: \
                whoever uses it first can send and receive the events of its accounts.
                """
            )
        )

        @Option(
            parsing: .singleValue,
            help:
                "An account that the edge hosts; repeat it for several. By default a free one of the edge CA's range, or those that the name has had."
        )
        var account: [String] = []

        @Option(help: "The name of the edge; by default edge-ACCOUNT.")
        var name: String?

        @Option(
            help:
                "The organization of its accounts, for aws:PrincipalOrgID. By default the one that the name has had with these accounts."
        )
        var organization: String?

        @Flag(help: "Give the edge no organization, although it has had one.")
        var noOrganization: Bool = false

        @Flag(help: "Do not ask before an account of a former edge leaves a guardrail.")
        var yes: Bool = false

        @Option(
            parsing: .singleValue,
            help: "HOST:PORT that the edge dials; repeat it for several. By default this cell's members."
        )
        var seed: [String] = []

        @Option(help: "Seconds until the token expires, at most 604800.")
        var ttl: Int = 3_600

        @Flag(help: "Print a JSON object with the token.")
        var json: Bool = false

        @OptionGroup var labels: InvitedLabels
        @OptionGroup var node: AdminOptions

        func validate() throws {
            guard (1...604_800).contains(ttl) else { throw ValidationError("--ttl takes 1 to 604800 seconds") }
            let edge = EdgeInvitation(name: name ?? "edge", accounts: account, organization: organization, seeds: seed)
            guard organization == nil || !noOrganization else {
                throw ValidationError("--no-organization excludes --organization")
            }
            guard name != nil || !account.isEmpty else { throw ValidationError("Give --name, --account or both") }
            if let problem = account.isEmpty ? edge.problemApartFromAccounts : edge.problem {
                throw ValidationError(problem)
            }
        }

        /// `--no-organization` names its gain.
        private func review(with client: AdminClient) throws {
            guard !noOrganization else { return }
            let guardrails: [Guardrail] = try client.call(\.guardrails).guardrails.map(\.guardrail)
            guard !guardrails.isEmpty else { return }
            let change: AccessChange = GuardrailAccess.change(
                inviting: name ?? "edge-\(account[0])",
                accounts: account,
                organization: organization,
                among: try client.call(\.registry).entries.filter { $0.role == .edge },
                under: guardrails
            )
            try Confirmation.review(change, yes: yes)
        }

        func run() async throws {
            try review(with: node.client())
            var input = try EdgeInput.with { ($0.seconds, $0.seeds) = (ttl, seed) }
            input.accounts = account.isEmpty ? nil : account
            (input.name, input.organization) = (name, noOrganization ? "" : organization)
            let response = try node.client().call(\.inviteEdge, input)
            try labels.store(for: response.name ?? "", node.client())
            CommandOutput.show(response.json, as: [response.token], isJSON: json)
            if account.isEmpty, let chosen = response.accounts {
                StandardStreams.say("\(name ?? "") gets account \(chosen.joined(separator: ", ")).")
            }
            if organization == nil, let kept = try JoinToken(text: response.token).edge?.organization {
                StandardStreams.say("\(response.name ?? "") keeps its organization \(kept).")
            }
            StandardStreams.say(
                "Invitation \(response.id) for \(response.name ?? "") expires at \(response.expires). On the edge: sudo busbar join TOKEN --start"
            )
        }
    }

    struct List: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "list",
            abstract: "List the edges that a cell has enrolled or that dial it.",
            discussion: scope.help(
                "BACKLOG counts the events that waited on the edge at its last contact, and WAITING those that wait in this cell for it. KEPT counts its kept letters."
            )
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print everything as JSON.")
        var json: Bool = false

        @Flag(help: "List only the edges that are absent, full, skewed, expiring, unrouted or behind their template.")
        var unhealthy: Bool = false

        func run() async throws {
            var listing = try node.client().call(\.edges)
            if unhealthy {
                listing.edges.removeAll { $0.allProblems.isEmpty }
            }
            if json { return print(try JSONValue(parsing: listing.jsonBytes).text) }
            guard !listing.edges.isEmpty else {
                return print("This cell has no \(unhealthy ? "unhealthy " : "")edges.")
            }
            let now = Timestamp(milliseconds: listing.time)
            let rows = listing.edges.map { edge -> [String] in
                let contact = edge.lastContact.map { ShortText.age(Int($0), now: now) + " ago" }
                let expiry = edge.expires.map { CivilTime(Timestamp(milliseconds: $0)).iso8601 }
                let state = edge.clones == nil || edge.state == .revoked ? edge.state.rawValue : "cloned"
                let problems: String = edge.allProblems.map(\.kind.rawValue).joined(separator: ",")
                let fields: [String?] = [
                    edge.name, state, edge.version, edge.backlog.map { "\($0)" }, "\(edge.waiting)",
                    contact, expiry,
                    edge.isEnrolled ? "this cell" : "other",
                    ShortText.cut(edge.accounts.joined(separator: " "), to: 40), edge.trust?.rawValue,
                    edge.keptLetters?.description, problems.isEmpty ? nil : problems,
                ]
                return fields.map { $0 ?? "-" }
            }
            let head = [
                "EDGE", "STATE", "VERSION", "BACKLOG", "WAITING", "LAST CONTACT", "EXPIRES", "CA", "ACCOUNTS", "TRUST",
                "KEPT", "PROBLEMS",
            ]
            for line in TextTable.lines([head] + rows) { print(line) }
        }
    }

    struct Revoke: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "revoke",
            abstract: "Revoke an edge in all cells and edges, and its unused tokens.",
            discussion: scope.help(
                "Run it at the cell that has enrolled the edge. It cannot be undone, but the machine can enroll again with a new token. "
                    + "The exit status is 1 if a cell may still accept the edge."
            )
        )

        @Argument(help: "The name of the edge.")
        var name: String

        @Flag(help: "Revoke the name although this cell knows no such edge, as after a restore.")
        var force: Bool = false

        @OptionGroup var node: AdminOptions

        func run() async throws {
            var input = try RevokeInput.with { $0.name = name }
            input.force = force ? true : nil
            let response = try node.client().call(\.revoke, input)
            if response.wasEnrolled, response.warnings.isEmpty {
                print("\(name) is revoked. Its open connections end within a minute.")
            }
            if response.tokens != 0 { print("Unused tokens revoked for \(name): \(response.tokens).") }
            for warning in response.warnings { StandardStreams.say("warning: \(warning)") }
            guard response.warnings.isEmpty else {
                throw AdminClient.Failure(
                    description:
                        "the revocation of \(name) is stored, but not yet in force everywhere. It spreads by itself; repeat the command to check"
                )
            }
        }
    }

    struct CRL: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "crl",
            abstract: "Print the revocation lists of the edge CAs as PEM text.",
            discussion: scope.help("Nodes get them by themselves. Other programs may need them.")
        )

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let lists = try node.client().call(\.revocations).lists
            guard !lists.isEmpty else { throw AdminClient.Failure(description: "this cell knows no edge CA") }
            for line in lists.joined().split(separator: "\n") { print(String(line)) }
        }
    }
}
