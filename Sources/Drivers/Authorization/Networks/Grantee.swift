import EventModel
import TypedInput

/// The accounts to which the operator grants something.
package enum Grantee: Equatable, Sendable {
    case one(AccountID)
    case range(AccountRange)
    case all
    /// An organization or a path in it, with a slash at the end.
    case organization(String)

    /// Parses an account, a range like `7000xxxxxxxx`, `*`, an organization like `o-a1`, or a path like `o-a1/r-1/ou-2`.
    package init?(_ text: String) {
        if text == "*" {
            self = .all
        } else if let account: AccountID = AccountID(text) {
            self = .one(account)
        } else if let range: AccountRange = AccountRange(text) {
            self = .range(range)
        } else {
            guard let place: TypedOrganization = TypedOrganization(text) else { return nil }
            self = .organization(place.path)
        }
    }

    /// `place` is the account's place in its organization; nil if it has none.
    package func covers(_ account: AccountID, at place: OrganizationPlace?) -> Bool {
        switch self {
        case .one(let id): return id == account
        case .range(let range): return range.contains(account)
        case .all: return true
        case .organization(let path):
            guard let place, path.utf8.starts(with: (place.id + "/").utf8) else { return false }
            return path.utf8.count == place.id.utf8.count + 1
                || place.paths.contains { ($0 + "/").utf8.starts(with: path.utf8) }
        }
    }
}
