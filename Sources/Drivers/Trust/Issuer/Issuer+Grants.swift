import EventModel
import Membership
import SansIO
import StorePorts

/// What each cell may speak for. Certificates follow it.
extension Issuer {
    private static let rowsPerWrite: Int = 500

    /// Takes the names of a certificate that this cell has no record of: the first one, or one that was issued after the backup from
    /// which the cell was restored.
    func adopt(_ names: [String], for cell: String) {
        let scope: AccountScope = AccountScope(CertificateIdentity(uris: [], dnsNames: names), trustDomain: trustDomain)
        registry.grants.adopt(scope, for: cell, now: now)
        // A failed write is repeated with the next report.
        saveGrants { _ in }
        if names.contains(Registry.gatewayName(in: trustDomain)), !registry.gateways.contains(cell) {
            write([registry.setGateway(cell, isGranted: true)])
        }
    }

    /// Lets a cell relay the requests of all tenants, or ends that. Completes with the nodes that lack their new certificates.
    package func setGateway(
        _ cell: String,
        isGranted: Bool,
        completion: @escaping (Result<[String], TrustRefusal>) -> Void
    ) {
        guard NodeInvitation.isName(cell), isEnrolled(cell) || !isGranted && registry.gateways.contains(cell) else {
            return completion(.failure(TrustRefusal("no node of a cell \(cell.prefix(64)) is enrolled", status: 404)))
        }
        // A grant applies only once it is stored.
        write([Registry.gatewayRow(cell, isGranted: isGranted)]) { [self] error in
            if let error { return completion(.failure(.unavailable("the grant cannot be stored: \(error)"))) }
            _ = registry.setGateway(cell, isGranted: isGranted)
            ports.log.notice(isGranted ? "a cell is a gateway" : "a cell is no gateway any more", ["cell": cell])
            let finish: (TrustRefusal?) -> Void = { [self] refusal in
                if let refusal { return completion(.failure(refusal)) }
                renewNow(cell, within: Self.patience) { completion(.success($0)) }
            }
            if !isGranted, let recorder { recorder.gatewayEnded(of: cell, completion: finish) } else { finish(nil) }
        }
    }

    func answer(_ request: GrantRequest?, from cell: String, respond: @escaping (GrantResponse) -> Void) {
        var response: GrantResponse = GrantResponse()
        var awaited: String?
        var table: GrantTable = registry.grants
        do throws(JoinFailure) {
            if let claim = request?.claim {
                awaited = try apply(claim, from: cell, to: &table)
                if awaited == cell, cell != own.cell, !claim.accounts.isEmpty {
                    response.guardrails = try requiredGuardrails(
                        for: Self.accounts(claim.accounts),
                        in: claim.organization,
                        hostedBy: "cell \(cell)",
                        isEnforced: request?.enforcesGuardrails == true
                    )
                }
            } else if let move = request?.move {
                // The other cell may have its certificates from elsewhere.
                response.isForeign = !isEnrolled(move.cell)
                if response.isForeign { return respond(response) }
                let account: AccountID = try Self.accounts([move.account])[0]
                try checkIsStaying(move.cell, toGet: account)
                try table.offer(account, organization: move.organization, from: cell, to: move.cell, now: now)
                if move.isDryRun { return respond(response) }
                awaited = move.cell
            } else if let account = request?.lookup {
                response.holder = holder(of: try Self.accounts([account])[0], besides: cell)
                return respond(response)
            } else if let account = request?.abandoned {
                table.abandon(try Self.accounts([account])[0], by: cell)
            } else if let report = request?.report {
                response.isPending = table.follow(
                    hosted: Set(try Self.accounts(report.hosted)),
                    leaving: Set(try Self.accounts(report.leaving)),
                    arriving: Set(try Self.accounts(report.arriving)),
                    in: cell,
                    now: now
                ) { foreignHost(of: $0) == nil && reservation(of: $0) == nil }
            } else {
                throw JoinFailure("the issuing cell cannot read the request; upgrade it first")
            }
        } catch {
            return respond(GrantResponse(refusal: "\(error)"))
        }
        registry.grants = table
        if let request { guardrails?.noteReport(in: request, from: cell) }
        saveGrants { [self, response, awaited] error in
            if let error {
                return respond(
                    GrantResponse(refusal: "the issuing cell cannot store the grant: \(error)", isTemporary: true)
                )
            }
            followGrants(awaiting: awaited) { lagging in
                var complete: GrantResponse = response
                complete.lagging = lagging
                respond(complete)
            }
        }
    }

    /// The guardrails that a cell or an edge must enforce before it hosts some accounts; nil if there are none.
    func requiredGuardrails(
        for accounts: [AccountID],
        in organization: String?,
        hostedBy host: String,
        isEnforced: Bool
    )
        throws(JoinFailure) -> [RegistryStatement]?
    {
        let statements: [RegistryStatement] = guardrails?.statements(concerning: accounts, in: organization) ?? []
        guard !statements.isEmpty else { return nil }
        guard isEnforced else {
            throw JoinFailure("upgrade \(host): its release cannot enforce the guardrails of the account")
        }
        return statements
    }

    /// Returns the cell whose coverage changes.
    private func apply(_ claim: GrantRequest.Claim, from caller: String, to table: inout GrantTable) throws(JoinFailure)
        -> String
    {
        let cell: String = claim.cell ?? caller
        let isOrdered: Bool = caller == own.cell
        guard isOrdered || (cell == caller && claim.withdraw != true) else {
            throw JoinFailure("only the issuing cell, \(own.cell), decides this: run the command there")
        }
        guard cell == caller || isEnrolled(cell) else { throw JoinFailure("no node of a cell \(cell) is enrolled") }
        let accounts: [AccountID] = try Self.accounts(claim.accounts)
        if let problem = claim.problem { throw JoinFailure(problem) }
        if claim.withdraw == true, let organization = claim.organization {
            table.withdraw(organization, from: cell)
            return cell
        }
        let force: Bool = isOrdered && claim.force == true
        for account in accounts where table.grants[account]?.coveredCells.contains(cell) != true {
            if let text = reservation(of: account) { throw JoinFailure(text) }
            try checkIsStaying(cell, toGet: account)
            // An operator who names the cell prepares a move from an edge, or from a cell with another CA.
            guard !force, !isOrdered || claim.cell == nil, let host = foreignHost(of: account) else { continue }
            throw JoinFailure(
                "\(host) has account \(account). To give it to this cell: in the issuing cell, run "
                    + "`busbar tenant grant \(account) --to \(cell)`"
            )
        }
        try table.claim(
            accounts,
            organization: claim.organization,
            for: cell,
            // The cells of a group act as one, whichever of them a tenant is added to.
            isOrdered: isOrdered || group.contains(caller),
            force: force,
            isProvisional: claim.isProvisional == true,
            now: now
        )
        return cell
    }

    /// A move that has begun may finish.
    private func checkIsStaying(_ cell: String, toGet account: AccountID) throws(JoinFailure) {
        guard recorder?.isLeaving(cell) == true, registry.grants.grants[account]?.coveredCells.contains(cell) != true
        else { return }
        throw JoinFailure("cell \(cell) is being removed from its group, and takes no further accounts")
    }

    private static func accounts(_ texts: [String]) throws(JoinFailure) -> [AccountID] {
        let accounts: [AccountID] = texts.compactMap { AccountID($0) }
        guard accounts.count == texts.count, accounts.count <= MembershipLimits.accountsPerNode else {
            throw JoinFailure("a request names up to \(MembershipLimits.accountsPerNode) accounts of twelve digits")
        }
        return accounts
    }

    /// The other cells that run on the machines of this one.
    var group: [String] { GroupNames.further(than: own.cell).filter(registry.gateways.contains) }

    /// The other cells that have their certificates from this one.
    var otherCells: Set<CellIdentity> {
        Set(
            registry.nodes.values.filter { $0.revoked == nil && $0.cell != own.cell }.map {
                CellIdentity(of: $0.identity)
            }
        )
    }

    private func isEnrolled(_ cell: String) -> Bool { !registry.nodes(of: cell).isEmpty }

    private func reservation(of account: AccountID) -> String? {
        (usableSigner(.edge)?.coverage ?? settings.coverage).reservation(of: account)
    }

    private func holder(of account: AccountID, besides caller: String) -> GrantHolder? {
        let grant: Grant? = registry.grants.grants[account]
        let covered: [String] = grant?.coveredCells ?? []
        let hosts: [String] =
            covered.isEmpty ? [registry.edge(holding: account), foreignCell(of: account)].compactMap { $0 } : covered
        if let host = hosts.first(where: { $0 != caller }) { return GrantHolder(cell: host, isFormer: false) }
        guard let grant, grant.cell != caller else { return nil }
        return GrantHolder(cell: grant.cell, isFormer: true)
    }

    /// The edge, or the cell with another CA, that has an account.
    private func foreignHost(of account: AccountID) -> String? {
        if let edge = registry.edge(holding: account) { return "the edge \(edge)" }
        return foreignCell(of: account).map { "cell \($0)" }
    }

    private func foreignCell(of account: AccountID) -> String? {
        guard let host = view.cell(hosting: account), host.authority != own.authority || !isEnrolled(host.cell) else {
            return nil
        }
        return host.cell
    }

    func saveGrants(completion: @escaping ((any Error)?) -> Void) {
        let rows: [ConfigurationChange] = registry.grants.unsaved(limit: Self.rowsPerWrite)
        guard !rows.isEmpty else { return completion(nil) }
        write(rows) { [self] error in
            if let error { return completion(error) }
            registry.grants.noteSaved(rows)
            saveGrants(completion: completion)
        }
    }

    /// Has the cells renew whose coverage has changed. Completes with the nodes of `awaited` that have not.
    func followGrants(awaiting awaited: String?, completion: @escaping ([String]) -> Void) {
        for cell in registry.grants.takeChangedCells().sorted() {
            let count: Int = registry.grants.scope(of: cell).accounts.count
            ports.log.notice("the grants of a cell have changed", ["cell": cell, "accounts": "\(count)"])
            if cell != awaited { renewNow(cell, within: .zero) { _ in } }
        }
        guard let awaited else { return completion([]) }
        renewNow(awaited, within: Self.patience, completion: completion)
    }
}
