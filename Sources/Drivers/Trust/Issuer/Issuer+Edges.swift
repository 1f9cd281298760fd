import EventModel
import Membership
import SansIO
import StorePorts

/// An operator's request for the token of an edge.
package struct EdgeOrder: Sendable {
    /// Nil for `edge-ACCOUNT`.
    package var name: String?
    /// Nil for those that the name has had, or else a free one of a range.
    package var accounts: [String]?
    /// Nil for the one that the name has had with these accounts, and empty for none.
    package var organization: String?
    /// Empty for the members of this cell.
    package var seeds: [String] = []
    package var seconds: Int
    package var invitedBy: String?

    package static let lifetimes: ClosedRange<Int> = 1...604_800

    package init(name: String?, accounts: [String]?, seconds: Int) {
        self.name = name
        self.accounts = accounts
        self.seconds = seconds
    }
}

/// The result of revoking an edge.
package struct EdgeRevocation: Sendable {
    package let wasEnrolled: Bool
    /// The number of its unused tokens.
    package let tokens: Int
    /// Where the issuer knows that the revocation may not be in force.
    package let warnings: [String]
}

/// Invitations and revocations of edges.
extension Issuer {
    /// Completes with a token when its invitation is stored.
    package func inviteEdge(_ order: EdgeOrder, completion: @escaping (Result<JoinToken, TrustRefusal>) -> Void) {
        guard EdgeOrder.lifetimes.contains(order.seconds), order.accounts != nil || order.name != nil else {
            return completion(
                .failure(TrustRefusal("an invitation needs a name or accounts, and 1 to 604800 seconds", status: 400))
            )
        }
        var edge: EdgeInvitation = EdgeInvitation(
            name: order.name ?? "edge-\(order.accounts?.first ?? "")",
            accounts: order.accounts ?? [],
            organization: order.organization == "" ? nil : order.organization,
            seeds: order.seeds.isEmpty ? Set(view.members.map { "\($0.endpoint)" }).sorted() : order.seeds
        )
        edge.trustDomain = trustDomain
        if let problem = order.accounts == nil ? edge.problemApartFromAccounts : edge.problem {
            return completion(.failure(TrustRefusal(problem, status: 400)))
        }
        // The operator may just have replaced the CA.
        refresh(.edge) { [self, edge] failure in
            do {
                if let failure { throw JoinFailure("\(failure)") }
                let token: JoinToken = try makeToken(for: completed(edge, order), lifetime: .seconds(order.seconds))
                write(try tokens.add(token, for: order.invitedBy, issuers: view.members.map(\.id), now: now)) { error in
                    completion(
                        error.map { .failure(.unavailable("the invitation cannot be stored: \($0)")) }
                            ?? .success(token)
                    )
                }
            } catch {
                completion(.failure(TrustRefusal(of: error)))
            }
        }
    }

    /// An edge that is invited again keeps the attributes that the order does not name.
    private func completed(_ given: EdgeInvitation, _ order: EdgeOrder) throws -> EdgeInvitation {
        var edge: EdgeInvitation = given
        edge.accounts = try order.accounts ?? chooseAccounts(for: edge.name)
        // Other accounts are another tenant's, who must not get into the organization by the name alone.
        if order.organization == nil, let former = registry.edges[edge.name],
            former.accounts.contains(where: edge.accounts.contains)
        {
            edge.organization = former.organization
        }
        return edge
    }

    /// Those that the name has had, or else a free one of a range.
    ///
    /// The search begins at a place that depends on the name. Counting up would give away the accounts of edges that the cell
    /// has forgotten, after their revocation or in a restore.
    private func chooseAccounts(for name: String) throws -> [String] {
        let coverage: EdgeCoverage = try signer(.edge).coverage
        if let former = registry.edges[name]?.accounts, !former.isEmpty { return former }
        guard !coverage.ranges.isEmpty else {
            throw JoinFailure("the edge CA has no range of accounts to choose from; name one with --account")
        }
        let promised: [String] = tokens.invitations.accounts(notFor: name, now: now)
        let taken: Set<String> = Set(registry.edges.values.flatMap(\.accounts) + promised)
        let position: UInt64 = UInt64(JoinToken.digest(name).prefix(15), radix: 16) ?? 0
        for range in coverage.ranges {
            let account: AccountID? = range.firstAccount(from: position) {
                !taken.contains($0.description) && registry.holders(of: $0).isEmpty && !isHostedByCell($0)
                    && view.cell(hosting: $0)?.cell ?? name == name
            }
            if let account { return [account.description] }
        }
        throw JoinFailure("no account is free in \(coverage.ranges.map(\.description).joined(separator: ", "))")
    }

    private func makeToken(for edge: EdgeInvitation, lifetime: Duration) throws -> JoinToken {
        let policy: IssuancePolicy = try policy(.edge)
        // Commands such as `account move` name a cell without its CA. An edge that has the name already may enroll again.
        let isCell: Bool =
            edge.name == own.cell || !registry.nodes(of: edge.name).isEmpty
            || view.knownCells.contains { $0.cell == edge.name && $0.authority != policy.signer.host }
        guard !isCell || registry.edges[edge.name] != nil else {
            throw JoinFailure("a cell named \(edge.name) exists; choose another name")
        }
        try checkRoom(forEdge: edge.name, accounts: edge.accounts, key: nil)
        // A trial with a key that is thrown away, so that the operator learns of a problem before the token travels.
        let trial: CertificateRequest = try ports.certificates.request(forKey: ports.certificates.makeKey())
        _ = try policy.enroll(application(of: edge, trial), known: nil, names: nil)
        var random: TrustPorts.Generator = ports.generator
        var token: JoinToken = JoinToken(
            cellOf: own,
            members: addresses,
            roots: [],
            expires: now + lifetime,
            using: &random
        )
        token.kind = JoinToken.edgeKind
        token.edge = edge
        token.edge?.roots = policy.signer.common.roots
        guard try token.text().utf8.count <= JoinToken.maximumBytes else {
            throw JoinFailure("peers.roots has too many certificates for a token")
        }
        return token
    }

    private func application(of edge: EdgeInvitation, _ request: CertificateRequest) -> Application {
        Application(role: .edge, cell: edge.name, node: edge.name, peer: request, ownNames: edge.dnsNames)
    }

    /// Checks that nobody else has the name or an account of an edge.
    func checkRoom(forEdge name: String, accounts: [String], key: String?) throws {
        try registry.checkRoom(forEdge: name, accounts: accounts, key: key)
        let host: String = try signer(.edge).host
        for account in accounts.compactMap({ AccountID($0) }) {
            let routed: CellIdentity? = view.hosts(account) ? CellIdentity(of: own) : view.cell(hosting: account)
            // Routes to a revoked edge linger for a moment.
            if let routed, routed.authority != host || registry.edges[routed.cell] == nil {
                throw JoinFailure("cell \(routed.cell) hosts account \(account); an edge needs accounts of its own")
            }
            // The cell may be down, and this node may never have had a route to it.
            for case .cell(let cell) in registry.holders(of: account) {
                throw JoinFailure("account \(account) is granted to cell \(cell); an edge needs accounts of its own")
            }
        }
    }

    /// Redeems the token of an edge.
    func enrollEdge(
        _ body: EnrollmentRequest,
        _ edge: EdgeInvitation,
        completion: @escaping (Result<Enrollee, any Error>) -> Void
    ) throws {
        let request: CertificateRequest = try ports.certificates.request(in: body.signingRequest)
        let use: JoinRequest = JoinRequest(token: body.token ?? "", claim: request.keyID)
        _ = try tokens.invitations.check(use, from: edge.name, now: now)
        try check(application(of: edge, request))
        try checkRoom(forEdge: edge.name, accounts: edge.accounts, key: request.keyID)
        try signer(.edge).checkRelease(of: body, accounts: edge.accounts)
        _ = try requiredGuardrails(
            for: edge.accounts.compactMap { AccountID($0) },
            in: edge.organization,
            hostedBy: "the edge",
            isEnforced: body.enforcesGuardrails == true
        )
        enroll(
            application(of: edge, request),
            spending: { [self] in
                // The enrollment may have waited for a moment.
                try checkRoom(forEdge: edge.name, accounts: edge.accounts, key: request.keyID)
                recorder?.note(retentionHours: body.retentionHours, ofEdge: edge.name, key: request.keyID)
                view.noteRetention(hours: body.retentionHours, of: edge.accounts.compactMap { AccountID($0) })
                return try tokens.invitations.redeem(use, from: edge.name, at: "", now: now)
            },
            completion: completion
        )
    }

    /// Revokes an edge with its unused tokens and its recovery credentials. `force` revokes a name that this cell does not know.
    package func revokeEdge(
        _ name: String,
        force: Bool,
        completion: @escaping (Result<EdgeRevocation, TrustRefusal>) -> Void
    ) {
        guard NodeIdentity(authority: own.authority, cell: name, node: name) != nil else {
            let text: String = "this cell has not enrolled an edge \(name), which is not a valid name"
            return completion(.failure(TrustRefusal(text, status: 404)))
        }
        let fail: (any Error) -> Void = {
            completion(.failure(.unavailable("the revocation is not stored; repeat it: \($0)")))
        }
        // The tokens come first: a spare one would enroll the name again as soon as it is free.
        let cancelled: [ConfigurationChange] = tokens.invitations.revoke(for: name, now: now)
        write(cancelled) { [self] error in
            if let error { return fail(error) }
            // The operator may just have corrected the CA.
            rereadEdgeCA { [self] in
                let isEdge: Bool = force || knowsEdge(name)
                guard isEdge || !cancelled.isEmpty else {
                    let text: String =
                        "this cell has not enrolled an edge \(name). Revoke it at the cell that has, or at the CA that has issued its "
                        + "certificate. If this cell has forgotten it in a restore, add --force"
                    return completion(.failure(TrustRefusal(text, status: 404)))
                }
                revokeWithCredentials(edge: name) { [self] error in
                    do {
                        if let error { throw error }
                        let warnings: [String] = try warnings(onRevoking: name)
                        completion(
                            .success(EdgeRevocation(wasEnrolled: isEdge, tokens: cancelled.count, warnings: warnings))
                        )
                    } catch {
                        fail(error)
                    }
                }
            }
        }
    }

    private func revokeWithCredentials(edge name: String, completion: @escaping ((any Error)?) -> Void) {
        do {
            let policy: IssuancePolicy = try policy(.edge)
            let isRepeated: Bool = hasRevoked(try policy.signer.identity(cell: name, node: name), policy)
            let withdrawal: Withdrawal = withdrawCredentials(of: name, policy)
            revoke(.edge, cell: name, node: name, listing: isRepeated ? [] : withdrawal.entries) { [self] error in
                if let error { return completion(error) }
                write([withdrawal.change], completion: completion)
            }
        } catch {
            completion(error)
        }
    }

    /// After a restore, an edge of this CA may be connected or in gossip without a record.
    private func knowsEdge(_ name: String) -> Bool {
        if registry.edges[name] != nil { return true }
        return usableSigner(.edge).flatMap { NodeIdentity(authority: $0.host, cell: name, node: name) }.map(
            view.hasSeen
        ) ?? false
    }

    private func warnings(onRevoking name: String) throws -> [String] {
        var warnings: [String] = []
        if let record = registry.edges[name],
            try !signer(.edge).canRevokeAll(of: record, lists: ports.trust.lists, now: now)
        {
            warnings.append(
                "\(name) has a valid certificate of an earlier edge CA, until the root revokes that CA. A rotation does "
                    + "that at its end; if you have replaced the CA by hand, make sure that you have revoked it"
            )
        }
        return warnings
    }
}
