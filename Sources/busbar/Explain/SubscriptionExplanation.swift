import EventModel
import RetainedModel
import SansIO
import StackCalls

/// What the filter of a subscription makes of one event, or of the latest events that it does not match.
struct SubscriptionExplanation {
    let subscription: String
    let event: String?

    func ask(_ calls: inout SignedCalls) throws -> JSONObject {
        guard ARN(subscription)?.resource.hasBytePrefix("rule/") != true else {
            return try ask(&calls, rule: subscription)
        }
        var input: JSONObject = ["subscriber": .string(subscription)]
        input["event"] = event.map(JSONValue.string)
        do { return try calls.call("ExplainSubscriber", input) } catch let failure as SignedCalls.Failure
            where failure.isMissing
        {
            let rules: [String] = try calls.boundRules()
            guard rules.map(NameChoice.lastPart).contains(subscription) else { throw failure }
            return try ask(&calls, rule: try NameChoice.one("subscription", named: subscription, among: rules))
        }
    }

    private func ask(_ calls: inout SignedCalls, rule: String) throws -> JSONObject {
        guard let event else {
            throw SignedCalls.Failure(description: "A classic bus keeps no events to look through. Give the id of one.")
        }
        return try calls.call("ExplainSubscription", ["rule": .string(rule), "event": .string(event)])
    }

    /// Events can say anything, also to a terminal.
    func lines(of answer: JSONObject) -> [String] {
        let events: [JSONObject] = answer["events"]?.array?.compactMap(\.object) ?? []
        guard !events.isEmpty else {
            guard let event else {
                return ["Its filter matches all of the latest events that \(subscription) may see."]
            }
            guard answer["rule"] == nil else {
                return ["The history of the bus has no event \(event) from the time of \(subscription)."]
            }
            guard UInt64(event) == nil else {
                return ["The bus keeps no event with the number \(event) that \(subscription) may see."]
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
        let number: [String] = event["sequence"]?.integer.map { ["number \($0)"] } ?? []
        let facts: [String] = number + [CivilTime(time).iso8601] + kind
        let name: String = "Event \(event["id"]?.string ?? "") (\(facts.joined(separator: ", ")))"
        let reasons: [String] = event["reasons"]?.array?.compactMap(\.string) ?? []
        return reasons.isEmpty
            ? ["\(name) matches the filter."] : ["\(name) does not match:"] + reasons.map { "  \($0)" }
    }
}
