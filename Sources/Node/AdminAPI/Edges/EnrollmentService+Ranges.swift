import Cluster
import Enrollment
import EventModel
import Membership
import NodeCluster
import NodeSettings
import Router

/// Edges whose accounts are from a range of the edge CA.
extension EnrollmentService {
    /// The accounts for an invitation that names none: those that the name has had, or else a free one of a range.
    ///
    /// The search begins at a place that depends on the name. Counting up would give away the accounts of edges that the cell
    /// has forgotten, after their revocation or in a restore.
    func chooseAccounts(for name: String) throws -> [String] {
        let coverage = try signer.get().authority.coverage
        if let former = registry.records[name]?.accounts, !former.isEmpty { return former }
        guard !coverage.ranges.isEmpty else {
            throw JoinFailure("the edge CA has no range of accounts to choose from; name one with --account")
        }
        let taken = Set(registry.records.values.flatMap(\.accounts) + invitations.accounts(notFor: name, now: now))
        let position = UInt64(JoinToken.digest(name).prefix(15), radix: 16) ?? 0
        for range in coverage.ranges {
            let account = range.firstAccount(from: position) {
                !taken.contains($0.description) && !isHostedElsewhere($0)
                    && cluster.cell(hosting: $0)?.cell ?? name == name
            }
            if let account { return [account.description] }
        }
        throw JoinFailure("no account is free in \(coverage.ranges.map(\.description).joined(separator: ", "))")
    }

    /// Where the edge CA does not fit the accounts that exist, for example because it has been replaced.
    func coverageFindings(_ signer: EdgeSigner) -> [Finding] {
        let coverage = signer.authority.coverage
        let core = Set(cluster.knownAccounts).union(cluster.router.catalog.state.accounts)
            .filter { coverage.reservation(of: $0) != nil && isHostedElsewhere($0) }
        let stranded = registry.records.filter { _, record in
            record.revoked == nil && !record.accounts.compactMap { AccountID($0) }.allSatisfy(coverage.permits)
        }
        let cases = [
            ("the range of the edge CA covers accounts that are not on its edges", core.map(\.description)),
            ("edges cannot renew, because the edge CA does not permit their accounts", Array(stranded.keys)),
        ]
        let remedy = "Make the edge CA for other accounts (docs/operations/edge-enrollment.md#a-range-of-accounts)."
        return cases.filter { !$1.isEmpty }.map {
            Finding(
                .error,
                "edgeAccounts",
                cluster.identity.cell,
                "\($0): \(ShortList.text($1.sorted()))",
                remedy: remedy
            )
        }
    }
}
