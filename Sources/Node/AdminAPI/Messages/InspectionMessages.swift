import Authorization
import EventModel
import NodeSupport
import Router
import SansIO
import StorePorts

package struct MapView: AdminView {
    package var map: JSONValue
    package var lines: [String]
}

/// A question changes nothing, so it may have any content type.
package protocol PolicyQuestion: AdminBody {}

extension PolicyQuestion {
    package static var usage: String { "the body must be a JSON object" }
    package static func object(in request: HTTPRequest) -> JSONObject? { try? JSONValue(parsing: request.body).object }
}

package struct AccessInput: PolicyQuestion {
    package var principal, action, resource, sessionToken: String?
    package var context: JSONValue?
}

package struct AccessView: AdminView {
    struct Statement: JSONFields {
        var policy: String
        var policyIndex, statementIndex: Int
        var sid: String?
    }

    package var allowed, open: Bool
    package var message: String?
    var statement: Statement?
    package var lines: [String]

    package init(_ explanation: AccessExplanation) {
        (allowed, open, lines) = (
            explanation.verdict.isAllowed && !explanation.isOpen, explanation.isOpen, explanation.lines
        )
        if case .denied(let text) = explanation.verdict { message = text }
        statement = explanation.statement.map {
            Statement(policy: $0.policy, policyIndex: $0.policyIndex, statementIndex: $0.index, sid: $0.sid)
        }
    }
}

package struct WalkInput: PolicyQuestion {
    package var event: JSONValue?
    package var from, bus: String?
}

package struct WalkView: AdminView {
    package var walk: JSONValue
    package var lines: [String]
}

package struct OverviewInput: AdminBody {
    package static func object(in request: HTTPRequest) -> JSONObject? { request.jsonBody ?? [:] }
    package var account: String?
}

/// Begins a tail, or continues the one that it names.
package struct TailInput: AdminBody {
    package var bus, pattern, account, region, tail: String?
    package var wait: Int?

    var id: UInt64? { tail.flatMap { UInt64($0) } }
}

package struct TailView: AdminView {
    package var tail, bus: String?
    package var events: [String]?
    package var lost: Int?
}

package struct LetterInput: AdminBody {
    package var account, action, queue, after, end, remoteEnd: String?
    package var reason, target, rule: LetterFilter?
    package var to, source, detailType, messageGroup: String?
    package var from, before, limit: Int?
    package var ids, eventIds: [String]?

    /// Ignoring a misspelled filter would widen a purge or a redrive to the whole queue.
    package static var isClosed: Bool { true }
    /// May end the action of a request with ``isSelection``. The commands of 0.6.0 send it.
    package static let selectionSuffix: String = "-selected"

    package var isSelection: Bool { ids != nil || eventIds != nil || from != nil }
    var hasSelectionSuffix: Bool { action?.hasSuffix(Self.selectionSuffix) == true }
    var letterAction: LetterRequest.Action? {
        action.flatMap { .init(rawValue: hasSelectionSuffix ? String($0.dropLast(Self.selectionSuffix.count)) : $0) }
    }

    var cursor: MessageKey? { after.flatMap { MessageKey(text: $0) } }
    var isChange: Bool { letterAction?.isChange == true }
    var beginsToPeek: Bool { (letterAction == .peek || letterAction == .export) && cursor == nil }
    /// Whether the response tells nothing of events.
    var isCount: Bool { action == nil || letterAction == .count && eventIds == nil }
}

/// The response to a request without an action.
package struct LetterQueues: JSONFields {
    package struct Queue: JSONFields {
        package var queue: String
        package var messages: Int
    }

    package var queues: [Queue]
    package var remoteQueues: [String]
    package var isCut: Bool
    package var end: String
    /// The kept queues that have letters.
    package var keptQueues: [Queue]
    package var isKeptCut: Bool
}

/// The values of a filter of letters. Its JSON is one text or a list.
package struct LetterFilter: SelfDescribingField, Sendable, RawRepresentable {
    package static var schema: JSONObject {
        let text: JSONValue = .object(["type": "string"])
        return ["oneOf": .array([text, .object(["type": "array", "items": text])])]
    }

    package static var sample: LetterFilter { LetterFilter(values: ["orders"]) }

    package let values: [String]

    private init(values: [String]) { self.values = values }

    /// Nil without values.
    package init?(_ values: [String]) {
        guard !values.isEmpty else { return nil }
        self.values = values
    }

    package init?(rawValue: JSONValue) {
        let entries: [JSONValue] = rawValue.array ?? [rawValue]
        values = entries.compactMap { $0.string }
        guard values.count == entries.count else { return nil }
    }

    package init(from decoder: any Decoder) throws {
        do { values = [try String(from: decoder)] } catch { values = try [String](from: decoder) }
    }

    package var rawValue: JSONValue { values.count == 1 ? .string(values[0]) : .array(values.map(JSONValue.string)) }
}
