import Enrollment
import NodeSettings
import NodeSupport

/// The response to `GET /edges`: the edges that a cell has enrolled, and all others that dial it.
package struct EdgeListing: AdminOutput, JSONRecord {
    package enum State: String, Codable, CaseIterable, Sendable {
        case connected, away, expired, revoked
    }

    /// Times are milliseconds since 1970.
    package struct Edge: Codable, Sendable {
        package var name: String
        package var node: String
        package var accounts: [String]
        package var state: State
        /// Whether this cell issues its certificates.
        package var isEnrolled: Bool
        package var version: String?
        /// The events that waited on the edge at its last contact, and those that wait for it in the cells.
        package var backlog: Int?
        package var waiting: Int
        package var lastContact: Int64?
        package var expires: Int64?
        package var trust: EdgeTrust?
        /// The addresses of further machines that run as this edge, and of the one that receives its events.
        package var clones: [String]?
        package var keptAddress: String?
        /// Nil from an earlier release.
        package var problems: [EdgeProblem]?
        /// The problem `unrouted`, which is not among ``problems``.
        package var unrouted: EdgeProblem?
        /// The kept letters on the edge at its last contact; nil if it runs an earlier release.
        package var keptLetters: Int?

        package var allProblems: [EdgeProblem] { (problems ?? []) + (unrouted.map { [$0] } ?? []) }
    }

    package var time: Int64
    package var edges: [Edge]
}

/// Why an edge needs attention.
package struct EdgeProblem: Codable, Sendable {
    package enum Kind: String, Codable, CaseIterable, Sendable {
        case absent, full, skewed, expiring, unrouted, behind
    }

    package var kind: Kind
    package var detail: String
}

package struct EdgeInput: AdminBody {
    package static let usage: String =
        usage(#"{"seconds": 1 to 604800} with "accounts", "name" or both, and optionally "organization" and "seeds""#)
    package static let isClosed: Bool = true
    package var accounts: [String]?
    package var seconds: Int
    package var seeds: [String]?
    package var name, organization: String?
}

package struct RevokeInput: AdminBody {
    package static let usage: String = usage(#"{"name": EDGE}, optionally with "force""#)
    package static let isClosed: Bool = true
    package var name: String
    package var force: Bool?
}

package struct RevokeView: AdminView {
    var name: String
    package var wasEnrolled: Bool
    package var tokens: Int
    package var warnings: [String]
}

package struct RevocationsView: AdminView {
    package var lists: [String]
}
