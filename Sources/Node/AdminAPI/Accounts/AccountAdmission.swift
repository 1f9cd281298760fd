import AccountMigration
import Assembly
import Enrollment
import EventModel
import NodeSettings
import NodeSupport
import Router
import SansIO

/// Checks whether this cell may host new accounts, and gets their grants. Belongs to the shard of the leader.
struct AccountAdmission {
    struct Request {
        let accounts: [AccountID]
        /// Accepts an account that another cell is known to host.
        let force: Bool
        var organization: String?
        var paths: [String] = []
        /// Lets a removed account leave the organization whose guardrails bind it.
        var leavesOrganization: Bool = false
    }

    let node: AssembledNode
    let locator: AccountLocator
    let configuration: NodeConfiguration

    /// How often the certificate is looked at, every 100 ms.
    private static let certificateChecks: Int = 100

    /// Throws, refuses the request, or takes the next step with warnings.
    func admit<Output>(_ request: Request, _ reply: AdminReply<Output>, then step: @escaping ([String]) -> Void) throws
    {
        for account in request.accounts { try check(account, request) }
        let proceed: ([String]) -> Void = { lagging in
            awaitCoverage(of: request.accounts) { result in
                if case .failure(let error) = result { return reply.refuse(error) }
                step(lagging.map { "\($0) cannot lead the cell until it has renewed its certificate." })
            }
        }
        guard locator.isEnrolled, !request.accounts.isEmpty else { return proceed([]) }
        guard let grants = locator.fleet?.plane.grants else {
            throw AdminRefusal("the node is starting; repeat the request", status: 503)
        }
        var claim: GrantRequest.Claim = GrantRequest.Claim()
        claim.accounts = request.accounts.map(\.description)
        claim.organization = request.organization
        claim.force = request.force ? true : nil
        if let problem = claim.problem { throw AdminRefusal(problem) }
        grants.claim(claim) { result in
            switch result {
            case .success(let lagging): proceed(lagging)
            case .failure(let failure): reply.refuse(failure.description, status: failure.isTemporary ? 503 : 409)
            }
        }
    }

    /// Completes when the certificate that this node uses covers the accounts.
    func awaitCoverage(
        of accounts: [AccountID],
        checks: Int = Self.certificateChecks,
        completion: @escaping (Result<Void, any Error>) -> Void
    ) {
        guard configuration.cluster != nil, let account = locator.firstUncovered(accounts) else {
            return completion(.success(()))
        }
        guard checks > 0 else {
            let text: String =
                "\(configuration.node) has not got a certificate that covers account \(account) yet; repeat the request"
            return completion(.failure(AdminRefusal(text, status: 503)))
        }
        _ = node.router.clock.schedule(after: .milliseconds(100), for: .node) {
            awaitCoverage(of: accounts, checks: checks - 1, completion: completion)
        }
    }

    private func check(_ account: AccountID, _ request: Request) throws {
        if !request.leavesOrganization, let former = FormerOrganization(of: account, in: node.router),
            former.isOmitted(organization: request.organization, paths: request.paths)
        {
            let paths: String =
                former.paths.isEmpty ? "" : " --organization-path \(former.paths.joined(separator: " "))"
            let remedy: String =
                "Repeat the command with --organization \(former.id)\(paths), or with --no-organization"
            throw AdminRefusal(former.refusal(toAdd: account, remedy: remedy), status: 409)
        }
        guard !node.moves.purges.isPending(account) else {
            let text: String =
                "account \(account) is being purged. `busbar tenant remove \(account) --purge` waits for the end"
            throw AdminRefusal(text, status: 409)
        }
        if let obstacle = node.moves.purges.obstacle(for: account) { throw AdminRefusal(obstacle, status: 409) }
        if !request.force, let host = locator.knownHost(of: account) {
            throw Elsewhere(cell: host.cell, text: TenantFiles.refusal(of: account, hostedBy: host.cell))
        }
    }
}
