import Cluster
import Enrollment
import EventModel
import Membership
import NodeCluster
import NodeSettings
import Router

extension FleetNode {
    /// Where the edge CA does not fit the accounts that exist, for example because it has been replaced.
    func coverageFindings(_ issuer: Issuer, _ coverage: EdgeCoverage) -> [Finding] {
        let core: Set<AccountID> = Set(cluster.knownAccounts).union(cluster.router.catalog.state.accounts)
            .filter { coverage.reservation(of: $0) != nil && issuer.isHostedByCell($0) }
        let stranded: [String: Enrollee] = issuer.registry.edges.filter { _, record in
            record.revoked == nil && !record.accounts.compactMap { AccountID($0) }.allSatisfy(coverage.permits)
        }
        func findings(_ problem: String, _ names: [String]) -> [Finding] {
            let remedy: String =
                "Make the edge CA for other accounts (docs/operations/edges.md#a-range-of-accounts)."
            let text: String = "\(problem): \(ShortList.text(names.sorted()))"
            return names.isEmpty ? [] : [Finding(.error, "edgeAccounts", cluster.identity.cell, text, remedy: remedy)]
        }
        return findings("the range of the edge CA covers accounts that are not on its edges", core.map(\.description))
            + findings("edges cannot renew, because the edge CA does not permit their accounts", Array(stranded.keys))
    }
}
