import Authorization
import EventModel
import EventPattern
import Queues
import Router
import SansIO

/// What became of an event, as the histories of this cell and others tell it.
public struct EventStory: Sendable, Equatable {
    /// Why the event did not arrive, or where it is.
    public struct Cause: Sendable, Equatable {
        /// The kinds of cause, for programs.
        public enum Kind: String, Sendable {
            case targetMissing, roleRefused, permissionMissing, targetRefused
            case cellAway, throttled, nodeProblem, keyUnavailable, targetFailing, receivedTooOften, ordered
            case busMissing, ruleDisabled, ruleChanged, patternMismatch, wrongBus, noRules, noTargets, sourcePending
            case consumed, received, inQueue, filtered, gone, delivered, elsewhere, underWay, lost, unknown
        }

        /// The kind.
        public var kind: Kind
        /// One or two sentences.
        public var text: String { diagnosis.text }
        /// What to do; empty if there is nothing to do.
        public var advice: String { guidance.text }
        /// The text and the advice, with their names and commands.
        var diagnosis: Prose
        var guidance: Prose
        /// The steps of the advice that a client can take, in their order.
        var remedies: [Remedy] = []

        init(kind: Kind, text: Prose, advice: Prose = "") {
            (self.kind, diagnosis, guidance) = (kind, text, advice)
        }
    }

    /// An event on one bus. A message from a rule of another cell has its queue as the bus, and one rule without a name.
    public struct Arrival: Sendable, Equatable {
        /// The ARN of the bus, or the name that the caller gave.
        public var bus: String
        /// When the event came, by the wall clock.
        public var at: Timestamp?
        /// The ARN of the caller or the rule that sent it.
        public var sender: String
        /// What the history has of the event.
        public var event: JSONObject = [:]
        /// What the bus made of it, if it did not take it in.
        public var refusal = ""
        /// The id that the event has on the bus, if it came from another region. A later arrival has the rules.
        public var newID: String?
        /// The id under which the history has this arrival.
        var id: String = ""
        /// Whether the event was dropped because its partner event source was pending.
        var isSourcePending: Bool = false
        /// Whether another cell has taken the event in.
        var isElsewhere = false
        /// What that cell tells of the event; the first line has the cause.
        public var toldElsewhere: [String] { report?.lines ?? [] }
        var report: HopReport?
        /// The rules of the bus as they were then: those that matched, and then the others, the nearest miss first.
        public var rules: [RulePart] = []
    }

    /// What a rule made of the event.
    public struct RulePart: Sendable, Equatable {
        /// The possibilities.
        public enum Outcome: String, Sendable {
            case matched, unmatched, disabled
        }

        /// Stands for a name that the history lacks.
        static let deleted: String = "(deleted)"

        /// The name.
        public var name: String
        /// What it made of the event.
        public var outcome: Outcome
        /// For a rule that did not match, the first predicate that failed and the value that it saw.
        public var reasons: [String] = []
        /// The deliveries.
        public var targets: [TargetPart] = []
        /// Whether the pattern of a disabled rule matches the event.
        var wouldMatch = false
        /// Whether a service made the rule, such as that of an archive.
        var isManaged = false
        /// Why the pattern did not match, as far as the branches are explained.
        var failures: [PatternExplanation.Failure] = []
        /// Nil unless the pattern was compared and did not match.
        var nearness: Nearness?
    }

    /// The delivery of the event to a target.
    public struct TargetPart: Sendable, Equatable {
        /// The possibilities.
        public enum Outcome: String, Sendable {
            case delivered, waiting, deadLettered, dropped, discarded, unknown
        }

        /// One try.
        public struct Attempt: Sendable, Equatable {
            /// When it began.
            public var at: Timestamp
            /// How long it took.
            public var milliseconds: Int64
            /// Why it failed; nil if it succeeded.
            public var error: String?
        }

        /// The delivery, and for an event that was sent to the target again those before it.
        var deliveries: [HistoryFact.Delivery]
        /// The key of the target revision.
        var key: UInt64 { deliveries.last?.target ?? 0 }
        /// Whether the delivery waits because of this node, and not because of its target.
        var waitsForNode: Bool = false
        /// Whether it waits because its destination, or the connection of that, is paused.
        var isPaused: Bool = false
        /// Set if it waits for its subscriber, and not for the target.
        var subscriberWait: SubscriberWait?
        /// Why the dead-letter queue takes nothing, if its account is suspended.
        var letterObstacle: String?
        /// For an ordered rule, the id of the earlier event of the same key for which the delivery waits.
        var blocker: String?
        /// Whether it waits for the events from before the last change of its target or its rule's order.
        var awaitsEarlierRevision: Bool = false
        /// The id in the rule.
        public var id: String
        /// The ARN.
        public var arn: String
        /// Whether this is the target of an archive's managed rule, whose ARN has no account and no resource.
        var isArchive: Bool { ARN(arn).map { $0.service == "events" && $0.account.isEmpty } ?? false }
        /// What became of the delivery.
        public var outcome = Outcome.unknown
        /// The attempts that the history has.
        public var attempts: [Attempt] = []
        /// When the next attempt is due.
        public var next: Timestamp?
        /// What else is known, such as the dead-letter queue, or why it has no letter.
        public var notes: [String] = []
        /// When consumers received the message.
        public var received: [Timestamp] = []
        /// When a consumer deleted it.
        public var deleted: Timestamp?
        /// Where the message of the delivery was last.
        var placed: PlacedMessage?
        /// For a destination in another cell, what that cell tells of the event; the first line has the cause.
        public var toldElsewhere: [String] { report?.lines ?? [] }
        var report: HopReport?
        /// The ARN of the target or the dead-letter queue that has taken the event. A kept letter has not left its account.
        var destination: String? {
            if isKept { return nil }
            if outcome == .deadLettered {
                return (deadLetterQueue ?? placed?.queue).flatMap { ARN($0)?.canonical.description }
            }
            return outcome == .delivered ? ARN(arn)?.canonical.description : nil
        }
        /// Whether the delivery became a kept letter, which may be gone since.
        var isKept: Bool { placed?.keptQueue != nil }
        /// The ARN of the queue that got the dead letter.
        var deadLetterQueue: String?
        /// Set if the function's own destinations got the event instead.
        var handover: FunctionHandover?
        /// What happened to the message in queues, besides `received` and `deleted`.
        var consumerNotes: Set<String> = []
        /// The last failure.
        var code = ""
        var message = ""
    }

    /// The event's id.
    public var id: String
    /// The most probable answer to "why did nothing arrive?".
    public var cause: Cause
    /// The buses that the event came to, in order.
    public var arrivals: [Arrival] = []
    /// The hops to other cells and beyond, depth first.
    public var hops: [Hop] = []
    /// What limits the answer.
    public var notes: [String] = []
}

extension EventStory {
    /// Whether a text has the form of an event's id.
    package static func isID(_ text: String) -> Bool {
        text.utf8.count == 36 && text.utf8.allSatisfy { $0 == UInt8(ascii: "-") || Hexadecimal.value($0) != nil }
    }

    /// Whether a text is an ID, or the reference that a list of past events has in its place.
    package static func namesEvent(_ text: String) -> Bool {
        isID(text) || HistoryKey.fingerprint(ofReference: text.lowercased()) != nil
    }

    /// The story for a person; the first line has the cause.
    public var lines: [String] { lines(isBrief: false) }

    /// The same with only the nearest of the rules that did not match; nil if that leaves nothing out.
    package var briefLines: [String]? {
        let brief: [String] = lines(isBrief: true)
        return brief.elementsEqual(lines) { TextKey($0) == TextKey($1) } ? nil : brief
    }

    private func lines(isBrief: Bool) -> [String] {
        var lines = [cause.text]
        if !cause.advice.isEmpty { lines.append("What to do: \(cause.advice)") }
        for arrival in arrivals { lines += [""] + arrival.lines(isBrief: isBrief) }
        if !notes.isEmpty { lines += [""] + notes }
        return lines
    }

    /// The story for a program.
    public var json: JSONObject {
        [
            "id": .string(id),
            "cause": .object([
                "kind": .string(cause.kind.rawValue), "text": .string(cause.text), "advice": .string(cause.advice),
                "textParts": cause.diagnosis.json, "adviceParts": cause.guidance.json,
                "remedies": .array(cause.remedies.map(\.json)),
            ]),
            "buses": .array(arrivals.map(\.json)), "notes": .array(notes.map(JSONValue.string)),
            "hops": .array(hops.map(\.json)),
        ]
    }

    /// A time in one form for all parts of a story: in UTC, with milliseconds.
    static func text(_ time: Timestamp) -> String {
        let rest = (time.milliseconds % 1_000 + 1_000) % 1_000
        let digits = String(rest)
        let padding = String(repeating: "0", count: 3 - digits.utf8.count)
        return "\(CivilTime(time).iso8601.dropLast()).\(padding)\(digits)Z"
    }
}

extension EventStory.Arrival {
    /// The region of the bus.
    var region: String { BusAddress(arn: bus)?.region ?? "its region" }

    /// Brief lines have all misses of a bus up to this number, and otherwise the nearest ones.
    private static let fewMisses: Int = 5
    private static let nearestMisses: Int = 3

    fileprivate func lines(isBrief: Bool) -> [String] {
        let time = at.map { " at \(EventStory.text($0))" } ?? ""
        if rules.first?.name == "", let message = rules[0].targets.first {
            return ["queue \(bus)", "    from \(sender)\(time)"] + message.lines(isBrief: isBrief).dropFirst()
        }
        if subscriber != nil {
            let targets: [String] = rules.flatMap(\.targets).flatMap { $0.lines(isBrief: isBrief, showsID: false) }
            return ["subscriber \(bus)", "    from \(sender)\(time)"] + targets.map { "    " + $0 }
        }
        var lines = ["bus \(bus)", "    from \(sender)\(time)"]
        if !event.members.isEmpty { lines.append("    event \(JSONValue.object(event).text)") }
        if !refusal.isEmpty { lines.append("    \(refusal)") }
        if let newID { lines.append("    in \(region) it has the id \(newID)") }
        lines += report?.lines(under: "that cell says:", isBrief: isBrief).map { "    \($0)" } ?? []
        let misses: Int = rules.count { $0.outcome != .matched }
        let omitted: Int = isBrief && misses > Self.fewMisses ? misses - Self.nearestMisses : 0
        assert(rules.suffix(omitted).allSatisfy { $0.outcome != .matched }, "the rules are ranked")
        lines += rules.dropLast(omitted).flatMap { $0.lines(isBrief: isBrief).map { "    " + $0 } }
        if omitted > 0 { lines.append("    \(omitted) more rules did not match or were disabled; --all shows them") }
        return lines
    }

    fileprivate var json: JSONValue {
        var object: JSONObject = ["bus": .string(bus), "sender": .string(sender), "event": .object(event)]
        if let at { object["time"] = .string(EventStory.text(at)) }
        if !refusal.isEmpty { object["refusal"] = .string(refusal) }
        if let newID { object["newID"] = .string(newID) }
        if !toldElsewhere.isEmpty { object["otherCell"] = .array(toldElsewhere.map(JSONValue.string)) }
        object["rules"] = .array(rules.map(\.json))
        return .object(object)
    }
}

extension EventStory.RulePart {
    fileprivate func lines(isBrief: Bool) -> [String] {
        let verdict =
            switch outcome {
            case .matched: "matched"
            case .unmatched: "did not match"
            case .disabled: "was disabled"
            }
        return ["rule \(name): \(verdict)"] + reasons.map { "    \($0)" }
            + targets.flatMap { $0.lines(isBrief: isBrief).map { "    " + $0 } }
    }

    fileprivate var json: JSONValue {
        .object([
            "name": .string(name), "outcome": .string(outcome.rawValue),
            "reasons": .array(reasons.map(JSONValue.string)), "targets": .array(targets.map(\.json)),
        ])
    }
}

extension EventStory.TargetPart {
    /// The most attempts in the lines; the JSON text has all.
    private static let shownAttempts = 8

    fileprivate func lines(isBrief: Bool, showsID: Bool = true) -> [String] {
        let verdict =
            switch outcome {
            case .delivered: "delivered"
            case .waiting: "waits"
            case .deadLettered where handover != nil: "given up, and handed to the function's destination"
            case .deadLettered where isKept && placed?.isGone == true: "given up, and its kept letter is gone"
            case .deadLettered where isKept: "given up, and kept"
            case .deadLettered where placed?.isGone == true: "given up, and gone from the dead-letter queue"
            case .deadLettered: "given up, in the dead-letter queue"
            case .dropped: "given up, and lost"
            case .discarded: "discarded"
            case .unknown: "no outcome is known"
            }
        var lines = ["target \(showsID ? "\(id) " : "")\(arn): \(verdict)"]
        let left = attempts.count - Self.shownAttempts
        if left > 0 { lines.append("    \(left) earlier attempts") }
        for attempt in attempts.suffix(Self.shownAttempts) {
            let result = attempt.error.map { "failed after \(attempt.milliseconds) ms: \($0)" }
            lines.append("    \(EventStory.text(attempt.at)) \(result ?? "succeeded after \(attempt.milliseconds) ms")")
        }
        if let end = placed?.keptUntil { lines[0] += " until \(EventStory.text(end))" }
        if let next { lines.append("    next attempt at \(EventStory.text(next))") }
        for time in received.suffix(Self.shownAttempts) {
            lines.append("    \(EventStory.text(time)) a consumer received the message")
        }
        // The notes tell of a mapping or a pipe that has deleted it.
        if let deleted, placed?.polled == nil || placed?.polled?.result == .failed {
            lines.append("    \(EventStory.text(deleted)) a consumer deleted the message")
        }
        let told: [String] = report?.lines(under: "the other cell says:", isBrief: isBrief) ?? []
        return lines + (notes + told).map { "    \($0)" }
    }

    fileprivate var json: JSONValue {
        var object: JSONObject = [
            "id": .string(id), "arn": .string(arn), "outcome": .string(outcome.rawValue),
            "attempts": .array(attempts.map(\.json)), "notes": .array(notes.map(JSONValue.string)),
            "received": .array(received.map { .string(EventStory.text($0)) }),
        ]
        if !toldElsewhere.isEmpty { object["otherCell"] = .array(toldElsewhere.map(JSONValue.string)) }
        if isKept, let letter = placed {
            var kept: JSONObject = ["queue": .string(letter.queue), "isGone": .bool(letter.isGone)]
            kept["until"] = letter.keptUntil.map { .string(EventStory.text($0)) }
            object["kept"] = .object(kept)
        }
        if let next { object["nextAttempt"] = .string(EventStory.text(next)) }
        if let deleted { object["deleted"] = .string(EventStory.text(deleted)) }
        return .object(object)
    }
}

extension EventStory.TargetPart.Attempt {
    fileprivate var json: JSONValue {
        var object: JSONObject = ["time": .string(EventStory.text(at)), "milliseconds": .integer(Int(milliseconds))]
        if let error { object["error"] = .string(error) }
        return .object(object)
    }
}
