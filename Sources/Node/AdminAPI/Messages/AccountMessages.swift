import EventModel
import NodeSupport

package struct AccountsView: AdminView {
    package var accounts: [String]
}

package struct AccountView: AdminView {
    var account: String
    package var isHosted: Bool
    package var buses, rules, queues: Int
    /// Another cell that hosts the account, as far as this node knows.
    package var otherCell: String?
}

package struct PurgeInput: AdminBody {
    package static let usage: String = usage(#"{"account": ACCOUNT}"#)
    package var account: String
}

package struct PurgeView: AdminView {
    package var isPending: Bool
    /// The number of each kind.
    package var resources: JSONValue
    package var obstacle, fault: String?
    /// The organization through which guardrails bind the account, if it is removed.
    package var boundOrganization: String?
    /// Its paths there, if a guardrail depends on them.
    package var boundPaths: [String]?
}

package struct IdentitiesView: AdminView {
    package struct Identity: JSONFields {
        package var arn: String
        package var isHidden: Bool
        package var keys: [Key]
    }

    package struct Key: JSONFields {
        package var id, status: String
        package var lastUsed: String?
    }

    package var identities: [Identity]
    /// A list of ARNs, or `any`.
    package var placeholderRoles: JSONValue
}

package struct MoveInput: AdminBody {
    package static let usage: String = usage(#"{"account": ACCOUNT, "to": CELL}"#)
    package var account: String
    /// Nil to undo the move.
    package var to: String?
    /// Accepts a cell that lacks settings which the account needs.
    package var force: Bool?
}

package struct MoveCheckView: AdminView {
    /// Why the account cannot move; settings that the cell lacks, which `force` overrides; and what could not be checked.
    package var obstacles, gaps, warnings: [String]
}

package struct MoveView: AdminView {
    package enum State: String, CaseIterable, Decodable, Sendable { case none, moving, moved, stayed }

    package var state: State
    package var text: String?
    package var counts: JSONValue?
    package var advice: [String]?
    /// What could not be checked, or was overridden. Nil from a release that checks no settings.
    package var warnings: [String]?
}
