import Assembly
import EventModel
import IAM
import NodeSettings
import NodeSupport
import Router

/// The routes about accounts, principals and access keys, whatever has made them. Belongs to the shard of the leader.
struct IdentityEndpoints {
    private typealias Reply = AdminReply<IdentityChangeView>
    private typealias Completion = (Result<IdentityOutcome, any Error>) -> Void

    let tenants: TenantEndpoints
    let iam: TenantIdentities
    let admission: AccountAdmission
    let side: SideWork

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.keys) { query, reply in
            tenants.read(reply) { book in
                iam.keys(query) { found in reply.send(on: side) { KeysView(book.identities, query, iam: found) } }
            }
        }
        routes.serve(\.principals) { query, reply in
            tenants.read(reply) { book in
                iam.principals(query) { found in
                    reply.send(on: side) { PrincipalsView(book.identities, query, iam: found) }
                }
            }
        }
        routes.serve(\.addTenants, add)
        routes.serve(\.putAccount) { input, reply in try answer(input.change(), force: input.force == true, reply) }
        routes.serve(\.putPrincipal) { try answer($0.change(), $1) }
        routes.serve(\.removePrincipal) { try answer($0.change(), $1) }
        routes.serve(\.createKey) { try answer($0.change(), $1) }
        routes.serve(\.changeKey) { try answer($0.change(), $1) }
    }

    private func answer(_ change: IdentityChange, force: Bool = false, _ reply: Reply) throws {
        tenants.read(reply) { book in
            switch change {
            case .putAccount(let account, let fields): try put(account, fields, force: force, in: book, reply)
            case .changeKey(let id, let action): try changeKey(id, action, in: book.identities, reply)
            case .putPrincipal(let subject, _), .removePrincipal(let subject), .createKey(let subject, _):
                guard book.identities.contains(subject.account) else {
                    return tenants.refuseAbsent(subject.account, reply)
                }
                try tenants.requireSettled(subject.account)
                guard let own = iam.identity(subject), !book.identities.has(subject) else {
                    return store(change, of: subject.account, reply, completion: conclusion(reply))
                }
                try apply(change, to: own, of: subject.account, reply)
            }
        }
    }

    /// A principal that the tenant has created gets keys from the operator, but nothing else.
    private func apply(_ change: IdentityChange, to own: IAMIdentity, of account: AccountID, _ reply: Reply) throws {
        guard case .createKey(_, let token?) = change else {
            let text: String =
                "the tenant has created \(own.arn(in: account)) through IAM, and changes it there. "
                + "`busbar key` revokes its keys, and a guardrail limits it"
            throw AdminRefusal(text, status: 409)
        }
        iam.createKey(for: own.id, of: account, token: token, completion: conclusion(reply))
    }

    private func changeKey(_ id: String, _ action: IdentityChange.KeyAction, in set: IdentitySet, _ reply: Reply) throws
    {
        let owner: AccountID? = set.keys.first { $0.id == id }?.account
        let encoded: AccountID? = AccessKeyID.account(of: id)
        let unknown: AdminRefusal = AdminRefusal("there is no access key \(id)", status: 404)
        guard let account = owner ?? encoded else { throw unknown }
        try tenants.requireSettled(account)
        let inIAM: () -> Void = { iam.change(key: id, action, of: encoded ?? account, completion: conclusion(reply)) }
        guard owner != nil else {
            if iam.has(key: id) { return inIAM() }
            guard !set.contains(account) else { throw unknown }
            return tenants.confirmAbsence(of: account, reply) { reply.refuse(unknown) }
        }
        store(.changeKey(id: id, action), of: account, isRevocation: action != .activate, reply) { result in
            // The configuration may declare the ID of a tenant's key.
            if case .success = result, iam.has(key: id) { inIAM() } else { conclusion(reply)(result) }
        }
    }

    private func put(
        _ account: AccountID,
        _ fields: IdentityChange.AccountFields,
        force: Bool,
        in book: TenantBook,
        _ reply: Reply
    ) throws {
        try tenants.requireSettled(account)
        let change: IdentityChange = .putAccount(account, fields)
        guard !book.identities.contains(account) else {
            return store(change, of: account, reply, completion: conclusion(reply))
        }
        try book.checkNew(account, name: fields.name)
        var request: AccountAdmission.Request = AccountAdmission.Request(accounts: [account], force: force)
        request.paths = fields.paths ?? []
        if case .set(let id) = fields.organization { request.organization = id }
        if case .clear = fields.organization { request.leavesOrganization = true }
        try admission.admit(request, reply) { warnings in
            store(change, of: account, isAdmitted: true, reply) { result in
                guard var outcome = try? result.get() else { return conclusion(reply)(result) }
                outcome.warnings += warnings
                reply.send(IdentityChangeView(outcome))
            }
        }
    }

    private func add(_ input: AddTenantsInput, _ reply: AdminReply<AddedTenantsView>) throws {
        let batch: TenantBatch = try input.batch()
        tenants.read(reply) { book in
            let new: [AccountID] = book.missing(batch.tenants.map(\.account))
            _ = try book.check(batch)
            var request: AccountAdmission.Request = AccountAdmission.Request(accounts: new, force: input.force == true)
            request.organization = input.organization
            request.paths = input.organizationPaths ?? []
            request.leavesOrganization = input.noOrganization == true
            try admission.admit(request, reply) { [admitted = Set(new)] warnings in
                tenants.change(by: reply.author) { book in
                    try book.add(batch, covers: admitted.contains)
                } completion: { (result: Result<TenantBatch.Outcome, any Error>) in
                    do {
                        var outcome: TenantBatch.Outcome = try result.get()
                        outcome.warnings += warnings
                        reply.send(on: side) { [outcome] in AddedTenantsView(batch, outcome) }
                    } catch {
                        reply.refuse(error)
                    }
                }
            }
        }
    }

    private func store(
        _ change: IdentityChange,
        of account: AccountID,
        isRevocation: Bool = false,
        isAdmitted: Bool = false,
        _ reply: Reply,
        completion: @escaping Completion
    ) {
        tenants.change(by: reply.author) { book in
            try book.apply(change) { _ in isAdmitted }
        } completion: { (result: Result<IdentityOutcome, any Error>) in
            // A move that has begun meanwhile may have copied the account without the change. It passes on only revocations.
            completion(
                isRevocation
                    ? result
                    : result.flatMap { outcome in
                        Result { try tenants.requireSettled(account) }.map { outcome }
                    }
            )
        }
    }

    private func conclusion(_ reply: Reply) -> Completion {
        { result in
            do { reply.send(IdentityChangeView(try result.get())) } catch let failure as IdentityFile.Failure {
                reply.refuse(failure.description, status: failure.kind == .noTenant ? 404 : 409)
            } catch {
                reply.refuseOrRefer(error)
            }
        }
    }
}
