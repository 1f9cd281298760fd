import NodeSupport
import Rollouts

/// The request of `POST /fleet/changes` and `POST /fleet/previews`.
package struct FleetInput: AdminBody {
    package static let usage: String = usage(
        #"{"action": "apply", "template": TEXT, "select": ["KEY=VALUE"]} or {"action": "rollback", "resume" or "remove", "#
            + #""name": TEMPLATE}; apply and rollback optionally with "canaries""#
    )
    package static let isClosed: Bool = true
    package var action: String
    package var name: String?
    /// ``FleetTemplate/json`` as text.
    package var template: String?
    package var select: [String]?
    package var canaries: Int?
}

package struct EdgeLabelsInput: AdminBody {
    package static let usage: String =
        usage(
            #"{"name": EDGE}, optionally with "labels" and "variables" as ["KEY=VALUE" or "KEY-"], "invited" and "confirmed""#
        )
    package static let isClosed: Bool = true
    package var name: String
    package var labels, variables: [String]?
    /// Accepts a name that is not enrolled yet.
    package var invited: Bool?
    /// Whether the edge may get the access that its template then gives. Without it, the error has a line for each gain.
    package var confirmed: Bool?
}

package struct EdgeLabelsView: AdminView {
    package var labels, variables: [String]
    package var template: String?
    /// About new values that may make a pattern miss events; absent without any.
    package var warnings: [String]?
}

/// A ``FleetPreview``.
package struct FleetChangeView: AdminView {
    package struct Group: JSONFields {
        package var edges, lines: [String]
    }

    /// Absent from a preview, and if the change makes none.
    package var revision: Int64?
    package var startsRollout: Bool
    package var edges, unchecked: Int
    package var groups: [Group]
    package var released, ahead: [String]
    /// The accounts of targets that no cell is known to host; absent without any.
    package var unhostedAccounts: [String]?
    /// About patterns that may miss events; absent without any.
    package var warnings: [String]?
}

/// The response to `GET /fleet`, and with the content of one template to `GET /fleet/templates/NAME`.
package struct FleetView: AdminOutput, JSONRecord {
    package struct Edge: Codable, Sendable {
        package var name: String
        package var state: EdgeStanding.State
        package var isConnected: Bool
        package var revision: Int64?
        package var error: String?
        package var kept, labels: [String]
        package var keptLetters: Int?
    }

    package struct Template: Codable, Sendable {
        package var name: String
        package var revision: Int64
        package var formerRevision: Int64?
        package var priority: Int
        package var select: [String]
        package var phase: RolloutPhase
        package var error: String?
        package var edges: [Edge]
        /// As JSON text.
        package var content: String?
    }

    package var templates: [Template]
    /// Why the last change of the plan was not stored.
    package var problem: String?
}
