import AccountMigration
import Assembly
import Enrollment
import EventModel
import NodeSettings
import NodeSupport
import PeerProtocol
import Router
import SansIO
import StorePorts

/// The routes below `/tenants` (docs/operations/onboarding.md). Belongs to the shard of the leader.
package final class TenantEndpoints {
    /// Nil while the node starts.
    package var keeper: (any TenantKeeper)?
    let locator: AccountLocator
    let configuration: NodeConfiguration
    private let node: AssembledNode
    private let additions: AdditionTurns = AdditionTurns()
    private let side: SideWork
    /// The changes that wait for the keeper. The first one has it.
    private var waiting: [() -> Void] = []
    private var router: EventRouter { node.router }
    private var admission: AccountAdmission {
        AccountAdmission(node: node, locator: locator, configuration: configuration)
    }
    private var region: String { configuration.regions.first ?? "us-east-1" }

    private static let maximumWaiting: Int = 256

    init(node: AssembledNode, configuration: NodeConfiguration, locator: AccountLocator, side: SideWork) {
        self.node = node
        self.configuration = configuration
        self.locator = locator
        self.side = side
    }

    func serve(_ routes: AdminDispatcher) {
        IdentityEndpoints(tenants: self, iam: TenantIdentities(store: node.iam), admission: admission, side: side)
            .serve(routes)
        routes.serve(\.tenants) { [self] _, reply in list(reply) }
        routes.serve(\.tenant) { [self] account, reply in
            read(reply) { [self] book in
                guard let tenant = book.tenant(account) else { return refuseAbsent(account, reply) }
                reply.send(view(of: tenant))
            }
        }
        routes.serve(\.addTenant, add)
        routes.serve(\.setQuotas) { [self] input, reply in
            let change: TenantChange = TenantChange(try Self.id(input.account), .setQuotas(try input.quotas.changes()))
            read(reply) { [self] book in
                guard book.tenant(change.account) != nil else { return refuseAbsent(change.account, reply) }
                apply(change, by: reply.author) { [self] result in
                    if case .failure(let failure as IdentityFile.Failure) = result, failure.kind == .noTenant {
                        return refuseAbsent(change.account, reply)
                    }
                    reply.conclude(result.map { TenantChangeView(tenant: $0.tenant.map(view), changed: $0.isChanged) })
                }
            }
        }
        routes.serve(\.removeTenant) { [self] input, reply in
            let account: AccountID = try Self.id(input.account)
            let remove: () -> Void = { [self] in
                var change: TenantChange = TenantChange(account, .remove)
                change.isOfCopy =
                    locator.knownHost(of: account) != nil || locator.isEnrolled && !locator.isCovered(account)
                apply(change, by: reply.author) { result in
                    reply.conclude(result.map { TenantChangeView(changed: $0.isChanged) })
                }
            }
            read(reply) { [self] book in
                if book.tenant(account) == nil { confirmAbsence(of: account, reply, then: remove) } else { remove() }
            }
        }
        routes.serve(\.suspendTenant) { [self] input, reply in
            try AccountEndpoints.requireServing(router)
            router.suspend(try Self.id(input.account), reason: input.reason, completion: conclusion(reply))
        }
        routes.serve(\.resumeTenant) { [self] input, reply in
            try AccountEndpoints.requireServing(router)
            router.resume(try Self.id(input.account), completion: conclusion(reply))
        }
    }

    private static func id(_ text: String) throws -> AccountID {
        guard let account = AccountID(text) else { throw AdminRefusal("an account is twelve digits") }
        return account
    }

    private func list(_ reply: AdminReply<TenantsView>) {
        read(reply) { [self] book in
            side.run { [configuration] in
                TenantsView(
                    cell: configuration.cell,
                    endpoint: configuration.clientEndpoint,
                    regions: configuration.regions,
                    tenants: book.tenants.map(TenantView.init)
                )
            } then: { [self] listed in
                var view: TenantsView = listed
                view.tenants = listed.tenants.map(completed)
                reply.send(on: side) { [view] in view }
            }
        }
    }

    private func view(of tenant: TenantFiles.Tenant) -> TenantView { completed(TenantView(tenant)) }

    /// Adds what only the running node knows.
    private func completed(_ listed: TenantView) -> TenantView {
        guard let account = AccountID(listed.account) else { return listed }
        var view: TenantView = listed
        view.isHosted = router.catalog.state.accounts.contains(account)
        view.suspension = router.suspension(of: account).map {
            TenantView.Suspension(reason: $0.reason, since: CivilTime($0.since).iso8601)
        }
        return view
    }

    /// Takes the next step only if no other cell has a tenant that this one lacks.
    func confirmAbsence<Output>(
        of account: AccountID,
        _ reply: AdminReply<Output>,
        then step: @escaping () -> Void
    ) {
        locator.find(account) { found in
            guard let error = AccountLocator.objection(toAbsenceOf: account, found) else { return step() }
            reply.refuseOrRefer(error)
        }
    }

    func refuseAbsent<Output>(_ account: AccountID, _ reply: AdminReply<Output>) {
        confirmAbsence(of: account, reply) { reply.refuse("there is no tenant \(account)", status: 404) }
    }

    private func refuseUnhosted(_ account: AccountID, _ reply: AdminReply<TenantChangeView>) {
        readTenants(
            Self.next(reply) { [self] (book: TenantBook) in
                guard book.tenant(account) == nil else { throw Self.unhosted }
                refuseAbsent(account, reply)
            }
        )
    }

    private func conclusion(_ reply: AdminReply<TenantChangeView>) -> (Result<Bool, SuspensionFault>) -> Void {
        { [self] result in
            switch result {
            case .success(let isChanged): reply.send(TenantChangeView(changed: isChanged))
            case .failure(.notHosted(let account)): refuseUnhosted(account, reply)
            case .failure(.invalidReason): reply.refuse("\(SuspensionFault.invalidReason)")
            case .failure(let fault): reply.refuse("\(fault)", status: fault.isTemporary ? 503 : 409)
            }
        }
    }
}

/// Adding a tenant: the checks, the grant, the certificate, and then the change.
extension TenantEndpoints {
    private struct Added {
        let outcome: TenantOutcome
        /// The other members that lack their new certificates.
        var lagging: [String] = []
    }

    private typealias AddCompletion = (Result<Added, any Error>) -> Void

    private func add(_ input: AddTenantInput, _ reply: AdminReply<AddedTenantView>) throws {
        let account: AccountID = try Self.id(input.account)
        let addition: TenantChange.Addition = try input.addition()
        guard additions.count < Self.maximumWaiting else { throw Self.crowded }
        if input.noOrganization != true, let former = FormerOrganization(of: account, in: router),
            former.isOmitted(organization: input.organization, paths: input.organizationPaths ?? [])
        {
            let paths: String = former.paths.isEmpty ? "" : #" with "organizationPaths""#
            let remedy: String = #"Give it an "organization"\#(paths), or set "noOrganization" to true"#
            throw AdminRefusal(former.refusal(toAdd: account, remedy: remedy), status: 409)
        }
        let respond: AddCompletion = Self.next(reply) { [self] (added: Added) in
            try send(added.outcome, lagging: added.lagging, reply)
        }
        additions.run(account, name: addition.name) { [self] end in
            let finish: AddCompletion = { result in
                respond(result)
                end()
            }
            readTenants { [self] book in
                do {
                    try add(account, addition, force: input.force, by: reply.author, to: book.get(), completion: finish)
                } catch {
                    finish(.failure(error))
                }
            }
        }
    }

    /// Either throws or completes.
    private func add(
        _ account: AccountID,
        _ addition: TenantChange.Addition,
        force: Bool?,
        by author: String,
        to book: TenantBook,
        completion: @escaping AddCompletion
    ) throws {
        var change: TenantChange = TenantChange(account, .add(addition))
        let isNew: Bool = book.tenant(account) == nil
        // Otherwise the keeper tells a repetition from a conflict.
        if isNew {
            try book.checkNew(account, name: addition.name)
            guard !node.moves.purges.isPending(account) else {
                throw AdminRefusal("account \(account) is being purged; repeat the request later", status: 503)
            }
            if force != true, let host = locator.knownHost(of: account) { throw Elsewhere(account, host) }
        }
        guard isNew, locator.isEnrolled else {
            change.lacksGrant = locator.isEnrolled
            return apply(change, by: author) { result in completion(result.map { Added(outcome: $0) }) }
        }
        guard let grants = locator.fleet?.plane.grants else { throw Self.starting }
        var claim: GrantRequest.Claim = GrantRequest.Claim()
        claim.accounts = [account.description]
        claim.organization = addition.organization?.id
        claim.force = force
        claim.isProvisional = true
        if let problem = claim.problem { throw AdminRefusal(problem) }
        grants.claim(claim) { [self, change] result in
            switch result {
            case .success(let lagging): store(change, by: author, lagging: lagging, completion: completion)
            case .failure(let failure) where failure.isTemporary:
                completion(.failure(AdminRefusal(failure.description, status: 503)))
            case .failure(let failure): explain(failure, of: account) { completion(.failure($0)) }
            }
        }
    }

    /// Names the cell that has an account whose claim has failed. The claim may also have failed after the grant was made.
    private func explain(_ failure: JoinFailure, of account: AccountID, completion: @escaping (any Error) -> Void) {
        locator.find(account) { [self] found in
            if case .success(let holder?) = found, !holder.isFormer {
                return completion(Elsewhere(cell: holder.cell, text: failure.description))
            }
            abandonGrant(of: account, after: failure.description, completion: completion)
        }
    }

    /// Adds an account that has its grant, once this node has the certificate.
    private func store(
        _ change: TenantChange,
        by author: String,
        lagging: [String],
        completion: @escaping AddCompletion
    ) {
        admission.awaitCoverage(of: [change.account]) { [self] coverage in
            if case .failure(let error) = coverage { return completion(.failure(error)) }
            apply(change, by: author) { [self] result in
                guard case .failure(let error) = result, (error as? AdminRefusal)?.status != 503 else {
                    return completion(result.map { Added(outcome: $0, lagging: lagging) })
                }
                let text: String = (error as? AdminRefusal)?.text ?? "\(error)"
                abandonGrant(of: change.account, after: text) { completion(.failure($0)) }
            }
        }
    }

    /// Frees an account for other cells after a final refusal with that text, unless the account is stored here.
    private func abandonGrant(of account: AccountID, after text: String, completion: @escaping (any Error) -> Void) {
        readTenants { [self] result in
            guard case .success(let book) = result, book.tenant(account) == nil, let fleet = locator.fleet else {
                return completion(AdminRefusal(text, status: 409))
            }
            fleet.plane.grants.abandon(account) { failure in
                let remark: String = failure.map { ". A grant for this request may stay for an hour: \($0)" } ?? ""
                completion(AdminRefusal(text + remark, status: 409))
            }
        }
    }

    private func send(_ outcome: TenantOutcome, lagging: [String], _ reply: AdminReply<AddedTenantView>) throws {
        guard let tenant = outcome.tenant.map(view), let key = outcome.key, tenant.isHosted else {
            throw Self.unhosted
        }
        let late: [String] = lagging.map { "\($0) cannot lead the cell until it has renewed its certificate." }
        reply.send(on: side) { [configuration, region] in
            AddedTenantView(
                tenant: tenant,
                changed: outcome.isChanged,
                warnings: outcome.warnings + late,
                accessKeyId: key.id,
                secretAccessKey: key.secret,
                endpoint: configuration.clientEndpoint,
                region: region
            )
        }
    }
}

/// The calls of the keeper.
extension TenantEndpoints {
    private static let starting: AdminRefusal = AdminRefusal("the node is starting; repeat the request", status: 503)
    private static let unhosted: AdminRefusal =
        AdminRefusal("the account is stored, but not hosted yet; repeat the request", status: 503)
    private static let crowded: AdminRefusal =
        AdminRefusal("too many changes of tenants wait; repeat the request later", status: 503)

    /// A completion that takes the next step, or refuses the request.
    private static func next<Value, Output>(_ reply: AdminReply<Output>, _ step: @escaping (Value) throws -> Void) -> (
        Result<Value, any Error>
    ) -> Void {
        { result in
            do { try step(result.get()) } catch { reply.refuseOrRefer(error) }
        }
    }

    func read<Output>(_ reply: AdminReply<Output>, then step: @escaping (TenantBook) throws -> Void) {
        readTenants(Self.next(reply, step))
    }

    package func readTenants(_ completion: @escaping (Result<TenantBook, any Error>) -> Void) {
        do { try AccountEndpoints.requireServing(router) } catch { return completion(.failure(error)) }
        guard let keeper else { return completion(.failure(Self.starting)) }
        keeper.readTenants(completion: completion)
    }

    private func apply(
        _ change: TenantChange,
        by author: String,
        completion: @escaping (Result<TenantOutcome, any Error>) -> Void
    ) {
        do { try requireNoMove(change.account, status: 409) } catch { return completion(.failure(error)) }
        let isCovered: Bool = locator.isCovered(change.account)
        self.change(by: author) { book in
            try book.apply(change) { _ in isCovered }
        } completion: { [self] (result: Result<TenantOutcome, any Error>) in
            // A move that has begun meanwhile may have copied the account without the change.
            completion(
                result.flatMap { outcome in Result { try requireNoMove(change.account, status: 503) }.map { outcome } }
            )
        }
    }

    /// Changes run one at a time, so that they occupy one thread.
    func change<Value: Sendable>(
        by author: String,
        _ body: @escaping @Sendable (inout TenantBook) throws -> Value,
        completion: @escaping (Result<Value, any Error>) -> Void
    ) {
        guard let keeper else { return completion(.failure(Self.starting)) }
        guard waiting.count < Self.maximumWaiting else { return completion(.failure(Self.crowded)) }
        waiting.append { [self] in
            keeper.change(by: author, body) { [self] result in
                if case .failure(let failure as IdentityFile.Failure) = result, failure.kind == .temporary {
                    completion(.failure(AdminRefusal(failure.description, status: 503)))
                } else {
                    completion(result)
                }
                waiting.removeFirst()
                waiting.first?()
            }
        }
        if waiting.count == 1 { waiting.first?() }
    }

    /// Throws while a move has stopped an account, because only its outcome tells which cell must take a change.
    func requireSettled(_ account: AccountID) throws {
        let moving: AdminRefusal = AdminRefusal(
            "account \(account) is moving between cells; repeat the request",
            status: 503
        )
        switch router.catalog.state.moves[account] {
        case .departure(let state, let cell)? where state.phase == .leaving:
            throw Elsewhere(account, GrantHolder(cell: String(cell.split(separator: "/").last ?? ""), isFormer: false))
        case .departure?: throw moving
        case .arrival(let state, _)? where !state.isCommitted: throw moving
        case .arrival?, .purge?, nil: return
        }
    }

    private func requireNoMove(_ account: AccountID, status: Int) throws {
        try AccountEndpoints.requireServing(router)
        if let obstacle = node.moves.purges.obstacle(for: account) { throw AdminRefusal(obstacle, status: status) }
    }
}

extension SuspensionFault {
    fileprivate var isTemporary: Bool {
        if case .store = self { true } else { false }
    }
}

extension TenantView {
    fileprivate init(_ tenant: TenantFiles.Tenant) {
        self.init(
            account: tenant.account.description,
            name: tenant.name,
            organization: tenant.organization,
            organizationPaths: tenant.organizationPaths,
            keys: tenant.keys,
            users: tenant.users,
            roles: tenant.roles,
            quotas: QuotaValues(of: tenant),
            isHosted: false
        )
    }
}
