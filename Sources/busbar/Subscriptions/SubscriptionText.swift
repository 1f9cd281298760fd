import EventModel
import SansIO

/// The lines that `busbar subscription` prints.
enum SubscriptionText {
    static let ownSideOnly: String =
        "This is only your side. Whether the receiver of a subscriber takes the events shows only in its own account."

    static func subscribers(_ rules: [JSONObject]) -> [String] {
        guard !rules.isEmpty else { return ["No other account has a rule or a target on this bus."] }
        var rows: [[String]] = [
            ["ACCOUNT", "RULE", "STATE", "WAITING", "TARGET", "ROLE", "FAILURE", "WHEN FULL", "LETTERS"]
        ]
        var losses: [String] = []
        for rule in rules {
            let name: String = lastName(rule["rule"])
            let targets: [JSONObject] = rule["targets"]?.array?.compactMap(\.object) ?? []
            if targets.isEmpty {
                rows.append([text(rule["createdBy"]), name, "no targets", "0", "-", "-", "-", "-", "0"])
            }
            for target in targets {
                rows.append([
                    text(target["account"]), name, state(of: target), "\(target["waiting"]?.integer ?? 0)",
                    ShortText.name(text(target["target"]), in: target["account"]?.string), lastName(target["role"]),
                    text(target["failure"]?.object?["reason"]), text(target["whenFull"]),
                    "\(health(of: target, now: .zero)?.letterCount ?? 0)",
                ])
                let lines: [String] = missing(of: target).map {
                    "\(text(target["account"])) has missed \($0) of the rule \(name)."
                }
                losses += lines.filter { !losses.contains($0) }
            }
        }
        let table: [String] = TextTable.lines(rows) + ["", ownSideOnly]
        guard !losses.isEmpty else { return table }
        return table + [""] + losses + [
            "Replay such a period from an archive of the bus, to that rule only."
        ]
    }

    static func bindings(_ bindings: [JSONObject]) -> [String] {
        guard !bindings.isEmpty else {
            return ["No rule of another account may use your roles."]
        }
        let rows: [[String]] = bindings.map { [text($0["rule"]), lastName($0["role"]), lastName($0["bus"])] }
        return TextTable.lines([["RULE", "ROLE", "BUS"]] + rows)
    }

    /// The periods in which events were discarded, with the times that a replay takes.
    static func missing(of target: JSONObject) -> [String] {
        func time(_ value: JSONValue?) -> String {
            value?.integer.map { CivilTime(Timestamp(milliseconds: Int64($0))).iso8601 } ?? "-"
        }
        return (target["missing"]?.array?.compactMap(\.object) ?? []).map { period in
            let count: Int = period["count"]?.integer ?? 0
            return "\(count) event\(count == 1 ? "" : "s") from \(time(period["from"])) to \(time(period["until"]))"
        }
    }

    private static func health(of target: JSONObject, now: Timestamp) -> HealthText? {
        target["health"]?.object.map { HealthText(health: $0, now: now) }
    }

    private static func text(_ value: JSONValue?) -> String { value?.string ?? "-" }

    private static func lastName(_ arn: JSONValue?) -> String { String(text(arn).split(separator: "/").last ?? "-") }

    private static func state(of target: JSONObject) -> String {
        (target["state"] == "active" && target["brokenFields"] != nil ? "broken" : text(target["state"]))
            + (target["guardrail"]?.string.map { " \($0)" } ?? "")
            + (target["laggingSince"] == nil ? "" : ", lagging") + (target["failure"] == nil ? "" : ", failing")
    }
}
