import EventModel
import RetainedModel
import SansIO
import StackCalls

/// What the filter of a subscriber makes of one event, or of the latest events that it does not match.
struct SubscriptionExplanation {
    let subscription: String
    let event: String?

    func ask(_ calls: inout SignedCalls) throws -> JSONObject {
        var input: JSONObject = ["subscriber": .string(subscription)]
        input["event"] = event.map(JSONValue.string)
        return try calls.call("ExplainSubscriber", input)
    }

    /// Events can say anything, also to a terminal.
    func lines(of answer: JSONObject) -> [String] {
        let events: [JSONObject] = answer["events"]?.array?.compactMap(\.object) ?? []
        guard !events.isEmpty else {
            guard let event else {
                return ["Its filter matches all of the latest events that \(subscription) may see."]
            }
            return [
                "The newest events of the bus that \(subscription) may see do not include \(event).",
                "For an older event, give its sequence number.",
            ]
        }
        return events.flatMap(Self.lines).map { ShortText.cut($0, to: .max) }
    }

    private static func lines(of event: JSONObject) -> [String] {
        let kind: [String] = [event["source"], event["detailType"]].compactMap { $0?.string }
        let time: Timestamp = Timestamp(milliseconds: Int64(event["time"]?.integer ?? 0))
        let facts: [String] = ["number \(event["sequence"]?.integer ?? 0)", CivilTime(time).iso8601] + kind
        let name: String = "Event \(event["id"]?.string ?? "") (\(facts.joined(separator: ", ")))"
        let reasons: [String] = event["reasons"]?.array?.compactMap(\.string) ?? []
        return reasons.isEmpty
            ? ["\(name) matches the filter."] : ["\(name) does not match:"] + reasons.map { "  \($0)" }
    }
}
