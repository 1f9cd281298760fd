import Advice
import Authorization
import EventModel

/// Finds the accounts and organizations in the setting `networks` that cover nobody.
package struct NetworkAdvice {
    /// A hosted account.
    package struct Member {
        let account: AccountID
        let place: OrganizationPlace?

        package init(_ account: AccountID, organization: String?, paths: [String]) {
            self.account = account
            place = organization.map { OrganizationPlace(id: $0, paths: paths) }
        }
    }

    private let members: [Member]

    package init(hosting members: [Member]) {
        self.members = members
    }

    /// The warnings about the grantees of an entry, as they are written.
    package func warnings(about grantees: [String], of entry: String) -> [String] {
        let unmatched: [String] = grantees.filter { (text: String) -> Bool in
            guard let grantee: Grantee = Grantee(text), grantee != .all else { return false }
            return !members.contains { grantee.covers($0.account, at: $0.place) }
        }
        guard !unmatched.isEmpty else { return [] }
        let organizations: [String] = members.compactMap(\.place).flatMap { [$0.id] + $0.paths }
        let known: [String] = members.map(\.account.description) + organizations
        return unmatched.prefix(Advice.maximumCount).map {
            "\($0) in \(NetworkRule.section).\(entry) covers no hosted account. Check its spelling, unless such accounts will follow."
                + OrganizationAdvice.proposal(for: $0, among: known)
        }
    }
}
