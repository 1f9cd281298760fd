import AdminAPI
import ArgumentParser
import Enrollment
import EventModel
import NodeSettings
import NodeSupport

struct InviteCommand: ScopedCommand {
    static let scope: CommandScope = .group
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "invite",
        abstract: "Print a token with which one new machine joins the cell, or begins a further cell.",
        discussion: scope.help(
            """
            Run `busbar join TOKEN` on the new machine. The token works once. Keep it secret: it gives access to the cell's \
            keys and data. If the certificates come from an outside CA, the machine also needs one for a node of this cell. \
            In a cell group, the name of an existing machine gives a token for the cells that it lacks.
            """
        )
    )

    @Argument(
        help: ArgumentHelp(
            "The only node that may use the token; by default the next free one of CELL-1, CELL-2 and so on, or with an outside CA any node.",
            valueName: "node"
        )
    )
    var invited: String?

    @Option(help: "Invite the first node of a further cell with this name. Only the issuing cell can.")
    var newCell: String?

    @Flag(help: "With --new-cell: make that cell a gateway, which relays the requests of all tenants.")
    var gateway: Bool = false

    @Flag(
        help:
            "Invite a revoked or expired node to join again in place, with its data. The issuing cell can name any as CELL/NODE."
    )
    var again: Bool = false

    @Option(help: "The host name or IP address of the new machine; by default the IP address from which it joins.")
    var address: String?

    @Option(help: "A further name for the certificate of its API. A member also gets those that the others share.")
    var name: [String] = []

    @Option(help: "Seconds until the token expires, at most 86400.")
    var ttl: Int = 900

    @Flag(help: "Print a JSON object with the token.")
    var json: Bool = false

    @OptionGroup var node: AdminOptions

    func validate() throws {
        guard (1...86_400).contains(ttl) else { throw ValidationError("--ttl takes 1 to 86400 seconds") }
        guard invited.map(JoinToken.isStart) != true else { throw ValidationError("`busbar join` takes a token") }
    }

    func run() async throws {
        let client: AdminClient = try node.client()
        if let newCell, gateway, newCell.dropLast().hasSuffix("-"),
            let issuer = try client.call(\.registry).entries.first(where: { $0.role == .issuer }),
            GroupNames.further(than: issuer.name).contains(newCell)
        {
            throw ValidationError(
                "A gateway named \(newCell) would belong to the group of \(issuer.name). Choose another name, or run `busbar cluster grow`"
            )
        }
        let input = try InviteInput.with {
            ($0.seconds, $0.node, $0.newCell) = (ttl, invited, newCell)
            ($0.address, $0.names) = (address, name.isEmpty ? nil : name)
            $0.gateway = gateway ? true : nil
            $0.again = again ? true : nil
        }
        let response = try client.call(\.invite, input)
        CommandOutput.show(response.json, as: [response.token], isJSON: json)
        let (id, end, whom) = (response.id, response.expires, response.name.map { " for \($0)" } ?? "")
        StandardStreams.say(
            "Invitation \(id)\(whom) expires at \(end). On \(again ? "its" : "the new") machine: sudo busbar join TOKEN --start"
        )
    }

    func run(in group: LocalGroup) async throws {
        // These are the issuing cell's business, and need no other cell.
        guard newCell == nil, !gateway, invited?.contains("/") != true else { return try await run(on: group.first) }
        let inviter: GroupInviter = try GroupInviter(group, seconds: ttl)
        let token: GroupToken
        if again {
            guard let invited, address == nil else {
                throw ValidationError("--again needs NODE, and takes no --address")
            }
            token = try inviter.readmit(invited, names: name)
        } else {
            token = try inviter.invite(invited, address: address, names: name)
        }
        let text: String = try token.text()
        CommandOutput.show(["token": .string(text)], as: [text], isJSON: json)
        StandardStreams.say("\(GroupInviter.summary(of: token)) On that machine: sudo busbar join TOKEN --start")
    }
}

struct RevokeTokenCommand: ScopedCommand {
    static let scope: CommandScope = .group
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "revoke-token",
        abstract: "Revoke a token of `cell invite` before its node has become a member.",
        discussion: scope.help()
    )

    @Argument(help: "The id that `cell invite` has printed, the token itself, or the name of the invited node.")
    var invitation: String

    @OptionGroup var node: AdminOptions

    func run() async throws {
        guard !GroupToken.isStart(invitation) else {
            throw ValidationError(
                "This token is for a cell group. Run the command on one of its machines, without --config"
            )
        }
        let key = JoinToken.isStart(invitation) ? try JoinToken(text: invitation).id : invitation
        print(try node.client().call(\.revokeToken, .with { $0.invitation = key }).text)
    }

    func run(in group: LocalGroup) async throws {
        var tokens: [JoinToken] = []
        if GroupToken.isStart(invitation) {
            tokens = try GroupToken(text: invitation).parts.map(\.token)
        } else if JoinToken.isStart(invitation) {
            tokens = [try JoinToken(text: invitation)]
        }
        var answers: GroupAnswers<String> = group.ask { cell in
            let key: String = (tokens.first { $0.cell == cell.name } ?? tokens.first)?.id ?? invitation
            return try cell.client().call(\.revokeToken, .with { $0.invitation = key }).text
        }
        for answer in answers.found { print("\(answer.cell.name): \(answer.value)") }
        // A token need not be for all cells, and the machine may belong to the others.
        if !answers.found.isEmpty {
            answers.failed.removeAll { fault in
                "\(fault.error)".contains("no invitation has")
                    || tokens.isEmpty && "\(fault.error)".contains("has joined")
            }
        }
        try answers.reportFailures()
    }
}

struct RevokeNodeCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "revoke",
        abstract: "Revoke the certificates and tokens of a node, and end its renewals.",
        discussion: CommandScope.group.help(
            "Remove a member from its cell first. The issuing cell can also revoke the nodes of other cells, even their members. If that would stop a cell, the command asks first."
        )
    )

    @Argument(help: "The node's name; CELL/NODE for a node of another cell.")
    var name: String

    @Flag(help: "Revoke a name that the issuing cell has forgotten in a restore.")
    var force: Bool = false

    @Flag(help: "Do not ask before stopping a cell.")
    var yes: Bool = false

    @OptionGroup var node: AdminOptions

    func validate() throws {
        // The audit log would record it.
        guard !JoinToken.isStart(name) else { throw ValidationError("`busbar cell revoke-token` revokes a token") }
    }

    func run() async throws {
        let client: AdminClient = try node.client()
        var input: RevokeNodeInput = try .with { $0.node = name }
        input.force = force ? true : nil
        do {
            print(try client.call(\.revokeNode, input).text)
        } catch let outage as AdminClient.Unconfirmed {
            var plan: ChangePlan = ChangePlan()
            plan.outages = [
                outage.description.hasSuffix(".") ? String(outage.description.dropLast()) : outage.description
            ]
            try Confirmation.review(plan, question: "Revoke \(name)?", yes: yes)
            input.confirmed = true
            print(try client.call(\.revokeNode, input).text)
        }
    }
}
