import Assembly
import EventModel
import IAM
import Router
import SansIO
import Sessions

/// The routes below `/teams`: who may sign in to an account through the console's provider.
struct TeamEndpoints {
    let node: AssembledNode

    /// The provider's URL without the scheme, and the console's ID there.
    private var console: (provider: String, clientID: String)? {
        guard let issuer = node.webIdentities.issuers.first(where: { $0.console != nil }), let client = issuer.console,
            let provider = OIDCProvider.location(ofIssuer: issuer.url)
        else { return nil }
        return (provider, client.id)
    }

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.teams, list)
        routes.serve(\.putTeam, put)
        routes.serve(\.removeTeam, remove)
    }

    private func list(_ account: AccountID, _ reply: AdminReply<TeamsView>) throws {
        guard try hosted(account.description, reply) != nil else { return }
        reply.send(teams(of: account))
    }

    private func put(_ input: TeamInput, _ reply: AdminReply<PutTeamView>) throws {
        guard let account = try hosted(input.account, reply) else { return }
        guard let console else {
            let remedy: String =
                "busbar config set issuers '[{url: https://login.example.com, console: {clientId: busbar}}]'"
            return reply.refuse("the console has no identity provider; name yours first: \(remedy)", status: 409)
        }
        guard let access = input.access.map(Team.Access.init(rawValue:)) ?? .readOnly else {
            return reply.refuse("the access is read-only, full or custom")
        }
        var team: Team = Team(name: input.name, provider: console.provider, clientID: console.clientID)
        (team.groups, team.subjects, team.access) = (input.groups ?? [], input.subjects ?? [], access)
        team.sessionSeconds = Int(Int16(clamping: input.sessionHours ?? 1)) * 3_600
        let wasOpen: Bool = node.iam.placeholders.remaining(in: account) == nil
        node.iam.put(team, in: account) { [team] result in
            if case .failure(let error) = result { return Self.refuse(error, reply) }
            let isFirst: Bool = wasOpen && node.iam.placeholders.remaining(in: account) != nil
            reply.send(PutTeamView(team: view(team, account), isFirstRole: isFirst))
        }
    }

    private func remove(_ input: TeamNameInput, _ reply: AdminReply<TeamsView>) throws {
        guard let account = try hosted(input.account, reply) else { return }
        node.iam.removeTeam(named: input.name, in: account) { result in
            if case .failure(let error) = result { return Self.refuse(error, reply) }
            reply.send(teams(of: account))
        }
    }

    private func hosted<Output>(_ text: String, _ reply: AdminReply<Output>) throws -> AccountID? {
        try AccountEndpoints.requireServing(node.router)
        let account: AccountID? = AccountID(text)
        if let account, node.iam.isHosted(account) { return account }
        if account == nil {
            reply.refuse("an account is twelve digits")
        } else {
            reply.refuse("this cell does not host account \(text)", status: 404)
        }
        return nil
    }

    private func teams(of account: AccountID) -> TeamsView {
        TeamsView(teams: node.iam.teams(of: account).map { view($0, account) })
    }

    private func view(_ team: Team, _ account: AccountID) -> TeamsView.Team {
        var fault: String?
        if console?.provider != team.provider || console?.clientID != team.clientID {
            fault = "it was made for another provider or client ID than the console has now"
        } else if node.iam.provider(at: team.provider, in: account)?.clientIDs.contains(team.clientID) != true {
            fault = "the account has removed the provider or its client ID"
        }
        return TeamsView.Team(
            name: team.name,
            role: team.roleARN(in: account),
            issuer: "https://\(team.provider)",
            access: team.access.rawValue,
            groups: team.groups,
            subjects: team.subjects,
            sessionSeconds: team.sessionSeconds,
            fault: fault
        )
    }

    private static func refuse<Output>(_ error: IAMError, _ reply: AdminReply<Output>) {
        reply.refuse(error.message, status: error.code == .validation ? 400 : error.code == .noSuchEntity ? 404 : 409)
    }
}
