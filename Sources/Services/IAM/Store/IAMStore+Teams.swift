import EventModel

extension IAMStore {
    /// In the order of their names.
    package func teams(of account: AccountID) -> [Team] {
        referrers(.team, in: account).compactMap { identity(id: $0, in: account) }
            .filter { !isHidden($0, in: account) }.compactMap(Team.init).sorted { $0.name < $1.name }
    }

    /// Creates or replaces a team, and registers its provider. Policies that the account has given the role stay.
    package func put(_ team: Team, in account: AccountID, completion: @escaping (Result<Void, IAMError>) -> Void) {
        change(
            account,
            { [self] change throws(IAMError) in
                try team.check()
                change.isByOperator = true
                var role: IAMIdentity =
                    identity(.role, named: team.name, in: account)
                    ?? change.newIdentity(.role, name: team.name, path: Team.path)
                guard role.path == Team.path, role.name == team.name else {
                    throw IAMError(.alreadyExists, "the account has the role \(role.name); choose another name")
                }
                let trust: String = team.trustPolicy(in: account)
                guard PolicyText.size(trust) <= 2_048 else {
                    throw IAMError(.limitExceeded, "the team has too many groups and subjects; put them into one group")
                }
                role.trust = try change.trustPolicy(validating: trust, partition: "aws")
                role.inlinePolicies[Team.policyName] = Team.policy(for: team.access)
                role.maximumSessionSeconds = team.sessionSeconds
                role.description = role.description ?? "People who sign in to the console"
                try change.save(role)
                try register(providerOf: team, in: account, change)
            },
            completion: completion
        )
    }

    /// Deletes a team's role with its policies, which ends its sessions. The provider stays, because other roles may trust it.
    package func removeTeam(
        named name: String,
        in account: AccountID,
        completion: @escaping (Result<Void, IAMError>) -> Void
    ) {
        change(
            account,
            { [self] change throws(IAMError) in
                guard var role = identity(.role, named: name, in: account), role.isTeam else {
                    let names: String = teams(of: account).map(\.name).joined(separator: ", ")
                    let others: String = names.isEmpty ? "" : "; it has \(names)"
                    throw IAMError(.noSuchEntity, "account \(account) has no team \(name)\(others)")
                }
                (role.inlinePolicies, role.attachedPolicies) = ([:], [])
                try change.delete(role)
            },
            completion: completion
        )
    }

    private func register(providerOf team: Team, in account: AccountID, _ change: IAMTransaction) throws(IAMError) {
        let present: OIDCProvider? = provider(at: team.provider, in: account)
        var provider: OIDCProvider = present ?? OIDCProvider(location: team.provider, created: now)
        guard !provider.clientIDs.contains(team.clientID) else { return }
        provider.clientIDs.append(team.clientID)
        if present == nil { try change.create(provider) } else { try change.save(provider) }
    }
}
