import EventModel
import NodeSupport

package struct TeamInput: AdminBody {
    package static let usage: String = usage(#"{"account": ACCOUNT, "name": NAME, "groups": [GROUP]}"#)
    package var account, name: String
    /// A person needs one of the groups, or one of the subjects.
    package var groups, subjects: [String]?
    /// `read-only`, which is the default, `full` or `custom`.
    package var access: String?
    package var sessionHours: Int?
}

package struct TeamNameInput: AdminBody {
    package static let usage: String = usage(#"{"account": ACCOUNT, "name": NAME}"#)
    package var account, name: String
}

package struct TeamsView: AdminView {
    package struct Team: JSONFields {
        package var name, role, issuer, access: String
        package var groups, subjects: [String]
        package var sessionSeconds: Int
        /// Why its people cannot sign in.
        package var fault: String?
    }

    package var teams: [Team]
}

package struct PutTeamView: AdminView {
    package var team: TeamsView.Team
    /// Whether the team has ended new placeholder roles. That happens only in an account with very many roles of commands.
    package var isFirstRole: Bool
}
