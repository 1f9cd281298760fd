import EventModel
import RetainedModel
import SansIO

/// The lines about the subscribers of retained buses.
enum SubscriberText {
    /// The table of a bus's owner.
    static func ofOwner(_ subscribers: [JSONObject]) -> [String] {
        guard !subscribers.isEmpty else { return ["The bus has no subscribers."] }
        let rows: [[String]] = subscribers.map {
            [text($0["account"]), name(of: $0), state(of: $0)] + lag(of: $0) + [target(of: $0)]
        }
        return TextTable.lines([["ACCOUNT", "SUBSCRIBER", "STATE", "LAG", "BEHIND", "TARGET"]] + rows) + [
            "", SubscriptionText.ownSideOnly,
        ]
    }

    static func time(_ milliseconds: Int) -> String { CivilTime(Timestamp(milliseconds: Int64(milliseconds))).iso8601 }

    /// In events and in time.
    private static func lag(of subscriber: JSONObject) -> [String] {
        let age: String? = subscriber["lagMilliseconds"]?.integer.map {
            ShortText.age(0, now: Timestamp(milliseconds: Int64($0)))
        }
        let missing: String = subscriber["state"] == "revoked" ? "-" : "unknown"
        return [subscriber["lagEvents"]?.integer.map { "\($0)" } ?? missing, age ?? "-"]
    }

    private static func state(of subscriber: JSONObject) -> String {
        let fields: [String] = subscriber["brokenFields"]?.array?.compactMap { $0.object?["field"]?.string } ?? []
        return fields.first.map { "\(text(subscriber["state"])), lacks \(ShortText.cut($0, to: 60))" }
            ?? text(subscriber["state"])
    }

    private static func name(of subscriber: JSONObject) -> String {
        SubscriberARN(text(subscriber["subscriber"]))?.name ?? "-"
    }

    private static func target(of subscriber: JSONObject) -> String {
        ShortText.name(text(subscriber["target"]), in: ARN(text(subscriber["subscriber"]))?.account)
    }

    private static func text(_ value: JSONValue?) -> String { value?.string ?? "-" }
}
