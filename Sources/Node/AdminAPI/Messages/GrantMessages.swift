import Enrollment
import EventModel
import NodeSettings
import NodeSupport

package struct GrantInput: AdminBody {
    package static let usage: String = usage(#"{"accounts": [ACCOUNT, ...], "organization": ID, "cell": CELL}"#)
    package static let isClosed: Bool = true
    package var accounts: [String]?
    package var organization: String?
    /// Nil for this cell.
    package var cell: String?
    /// Takes the accounts from a cell that hosts them.
    package var force: Bool?
    /// Ends the coverage of the organization.
    package var withdraw: Bool?
}

package struct GrantView: AdminView {
    /// The members that do not use their new certificates yet.
    package var lagging: [String]
}

/// The response to `GET /grants`.
package struct GrantListing: AdminOutput, JSONRecord {
    package struct Account: Codable, Sendable {
        package var account, cell: String
        package var organization, destination: String?
        package var isCovered: Bool
    }

    package var accounts: [Account]
    /// The organizations to which each cell may add accounts.
    package var organizations: [String: [String]]

    init(_ table: GrantTable) {
        accounts = table.grants.sorted { $0.key < $1.key }.map { account, grant in
            Account(
                account: account.description,
                cell: grant.cell,
                organization: grant.organization,
                destination: grant.destination,
                isCovered: grant.released == nil
            )
        }
        organizations = table.permits.mapValues { $0.sorted() }
    }
}
