import EventModel
import NodeSettings
import NodeSupport
import SansIO

package struct DrainInput: AdminBody {
    package static let usage: String = usage(#"{"drain": true} or {"drain": false}"#)
    package var drain: Bool
}

package struct DrainView: AdminView {
    package enum Scope: String, CaseIterable, Decodable, Sendable { case node, cell }

    package var draining, done: Bool
    package var deliveries: UInt64
    var targets: [JSONValue] = []
    var messages: [JSONValue] = []
    /// Nil for one member of a cell, and from a release that keeps no letters.
    var keptLetters: UInt64?
    package var lines: [String]
    /// Nil for a lone node.
    package var scope: Scope?
    package var survivesFailover: Bool?
    package var node: String?

    package init(
        draining: Bool,
        done: Bool,
        deliveries: UInt64,
        targets: [JSONValue] = [],
        messages: [JSONValue] = [],
        lines: [String],
        scope: Scope? = nil,
        survivesFailover: Bool? = nil,
        node: String? = nil
    ) {
        (self.draining, self.done, self.deliveries) = (draining, done, deliveries)
        (self.targets, self.messages, self.lines) = (targets, messages, lines)
        (self.scope, self.survivesFailover, self.node) = (scope, survivesFailover, node)
    }
}

package struct BackupInput: AdminBody {
    package static let usage: String = usage(#"{"directory": PATH}"#)
    package var directory: String
}

package struct BackupView: AdminView {
    package enum State: String, CaseIterable, Decodable, Sendable { case none, running, complete, failed }

    package var id: Int?
    package var directory, leader: String?
    package var state: State
    package var rootKey, time: String?
    package var files, bytes: Int?
    package var error: String?
}

package struct OffsiteView: AdminView {
    package enum State: String, CaseIterable, Decodable, Sendable { case starting, current, failing, behind }

    package struct Upload: JSONFields {
        package var doneBytes, totalBytes: Int
    }

    package struct Gap: JSONFields {
        package var from, to: String?

        package var span: String { "from \(from ?? "the start") until \(to ?? "the next checkpoint")" }
    }

    package var url: String
    package var state: State
    package var recoveryPoint: String?
    package var lagMilliseconds: Int
    package var checkpoint: String?
    package var upload: Upload?
    package var gaps: Int
    package var lastGap: Gap?
    package var problems: [String]
    /// Whether the bucket has all that the present recovery kits need.
    package var keysAreStored: Bool?
    /// What needs attention although the backup works.
    package var warnings: [String]?
}

package struct ScrubInput: AdminBody {
    package static let usage: String = usage("{}")
    package static let isClosed: Bool = true
}

package struct StoreView: AdminView {
    package struct Corruption: JSONFields {
        package var file, detail: String
    }

    package var corruption: [Corruption]
    package var run: String
    package var lastScrub: Int
    package var scrubError: String?
    /// The number of the scrub that the request has started.
    package var scrub: Int?
}

package struct ForceInput: AdminBody {
    package static let usage: String = usage(#"{} or {"force": true}"#)
    package static let isClosed: Bool = true
    package var force: Bool?
}

package struct EncryptionView: AdminView {
    package var state: String
    package var convertedRows, completedSteps, totalSteps: Int
    package var obstacle, rootKey, rootKeySince, rootKeyError: String?
    package var needsRotation: Bool?
}

package struct ReloadInput: AdminBody {
    package static let usage: String = "a reload is a POST with application/json"
    /// The name of the member whose files replace the state of the cell.
    package var overwriteFrom: JSONValue?
    /// Whether to apply changes that cause an outage or a loss.
    package var confirmed: Bool?
    /// Whether accounts that the identity file cannot remove may leave it, and keep their keys.
    package var disown: Bool?

    package var consent: ReloadConsent { ReloadConsent(isConfirmed: confirmed == true, disowns: disown == true) }

    package static func object(in request: HTTPRequest) -> JSONObject? {
        request.mediaType.is("application/json") ? request.jsonBody ?? [:] : nil
    }
}

package struct ReloadView: AdminView {
    package struct Refusal: JSONFields {
        var file: String
        @Nullable var line: Int?
        @Nullable var entry: String?
        var reason: String
    }

    var time: String
    var applied: [String]
    package var refused: [Refusal]
    package var needsRestart, lines, notes: [String]
}
