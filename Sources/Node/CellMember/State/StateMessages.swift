import NodeSettings
import Replication

/// A standby's request to the leader: it submits changes and polls for those of others.
struct StateRequest: Codable, Sendable {
    static let path: String = "/cell/v1/state"
    /// Takes revocation lists by their keys, for the receiver to offer to the leader.
    static let listsPath: String = "/cell/v1/revocation-lists"

    /// The version of the state that the member has applied; nil before the first response.
    var version: StateVersion?
    var submission: StateSubmission
}

/// Revisions are comparable only within a term.
struct StateVersion: Codable, Equatable, Sendable {
    var term: UInt64
    var revision: UInt64
}

struct StateResponse: Codable, Sendable {
    /// What turns the member's state into the leader's.
    struct Update: Codable, Sendable {
        /// Whether the entries are all entries, and not only the changed ones.
        var isComplete: Bool
        var entries: [String: String?]
        var history: CellState.History
    }

    var version: StateVersion
    var update: Update?
    var verdict: StateVerdict
    /// The settings of the cell that the leader does not use yet.
    var needsRestart: [String]
    /// Whether every reachable standby has applied this version.
    var isPropagated: Bool
    /// A member of 0.6.0 submits its files and commands only to a leader that sends this.
    var takesInputs: Bool = true
}

/// Why a member cannot exchange state with the leader.
enum StateFailure: Error, CustomStringConvertible {
    case unavailable(String)

    var description: String {
        switch self {
        case .unavailable(let reason): reason
        }
    }
}
