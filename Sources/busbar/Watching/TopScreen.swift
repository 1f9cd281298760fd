import EventModel
import SansIO

/// The picture that `busbar top` shows: two overviews of a node, and what happened between them.
struct TopScreen {
    /// The latest overview.
    let view: JSONObject
    /// An earlier one; rates need it.
    let former: JSONObject?
    var width = 100
    /// The lines of the terminal; nil for as many as there are.
    var height: Int?
    var hasColour = false
    /// Why cells of a group are missing from the overview.
    var faults: [String] = []

    private var now: Timestamp { Timestamp(milliseconds: Int64(view["time"]?.integer ?? 0)) }
    private static let rates = ["accepted", "delivered", "failed", "deadLettered", "lost"]

    /// The number of things per second between two overviews; nil where the earlier one, or a restart in between, gives none.
    private func rate(_ name: String, _ new: JSONObject, _ old: JSONObject?) -> Int? {
        let time = (view["time"]?.integer ?? 0) - (former?["time"]?.integer ?? 0)
        guard let old = old?[name]?.integer, let new = new[name]?.integer, time > 0, new >= old else { return nil }
        return ((new - old) * 1_000 + time / 2) / time
    }

    /// The counter `lost` includes the deliveries that were kept, but to a person those are dead letters.
    private func shownRate(_ name: String, _ new: JSONObject, _ old: JSONObject?) -> Int? {
        let kept: Int = rate("kept", new, old) ?? 0
        let corrections: [String: Int] = ["deadLettered": kept, "lost": -kept]
        return rate(name, new, old).map { max(0, $0 + corrections[name, default: 0]) }
    }

    private func formerAccount(_ account: JSONObject) -> JSONObject? {
        (former?["accounts"]?.array ?? []).lazy.compactMap(\.object).first { $0["account"] == account["account"] }
    }

    /// The overview with its rates, for programs.
    var json: JSONObject {
        let adding = { (object: JSONObject, old: JSONObject?) in
            var object = object
            let found = (Self.rates + ["kept", "cpuMicroseconds"]).compactMap { name in
                rate(name, object, old).map { JSONObject.Member(key: name, value: .integer($0)) }
            }
            object["perSecond"] = .object(JSONObject(found))
            return object
        }
        var object = adding(view, former)
        let accounts = (view["accounts"]?.array ?? []).compactMap(\.object)
        object["accounts"] = .array(accounts.map { .object(adding($0, formerAccount($0))) })
        if !faults.isEmpty { object["errors"] = .array(faults.map(JSONValue.string)) }
        return object
    }

    /// The picture as lines that fit the terminal.
    var lines: [String] {
        let sum = { (name: String) in shownRate(name, view, former).map { "\($0)/s" } ?? "-" }
        var lines = [
            "accepted \(sum("accepted"))   delivered \(sum("delivered"))   failed \(sum("failed"))   "
                + "dead letters \(sum("deadLettered"))   lost \(sum("lost"))   waiting \(view["waiting"]?.integer ?? 0)",
            "",
        ]
        if let kept = view["keptLetters"]?.integer, kept > 0 {
            lines.insert("\(ShortText.count(kept, "kept letter")): see `busbar dlq list`", at: 1)
        }
        lines.insert(contentsOf: faults.map { "FAILS \($0)" }, at: 1)
        let targets = targetLines + pollerLines
        // Targets that need attention come first, and leave accounts a third of the screen.
        let room = height.map { max(4, $0 - lines.count - 1) }
        let accounts = accountLines
        let most = room.map { max($0 - accounts.count - 1, $0 * 2 / 3) } ?? .max
        lines += targets.prefix(most) + [""] + accounts
        return (height.map { Array(lines.prefix($0)) } ?? lines).map { ShortText.cut($0, to: width) }.map(coloured)
    }

    private var targetLines: [String] {
        let targets = (view["targets"]?.array ?? []).compactMap(\.object)
        guard !targets.isEmpty else { return ["No target fails, and no delivery waits."] }
        let rows = targets.map { target in
            let owner = target["account"]?.string
            let isFailing = target["isFailing"]?.bool == true
            let health: HealthText? = target["health"]?.object.map { HealthText(health: $0, now: now) }
            let isWorking: Bool = ["letters", "broken", "holding"].contains(health?.state ?? "")
            let facts: String = isWorking ? health?.facts.joined(separator: ", ") ?? "" : ""
            return [
                isFailing ? "FAILS" : isWorking ? health?.state ?? "" : health?.state == "paused" ? "paused" : "waits",
                ShortText.cut(ShortText.name(target["target"]?.string ?? "", in: owner), to: 28),
                ShortText.cut(ShortText.name(target["rule"]?.string ?? "", in: owner), to: 18), owner ?? "",
                "\(target["waiting"]?.integer ?? 0)", ShortText.age(target["oldest"]?.integer, now: now),
                ShortText.cut(isFailing ? target["error"]?.string ?? "" : facts, to: 200),
            ]
        }
        let head = ["STATE", "TARGET", "RULE", "ACCOUNT", "WAITING", "OLDEST", "LAST ERROR"]
        let others = view["otherTargets"]?.integer ?? 0
        return TextTable.lines([head] + rows) + (others > 0 ? ["… and \(others) further targets"] : [])
    }

    private var pollerLines: [String] {
        let earlier = (former?["pollers"]?.array ?? []).compactMap(\.object)
        let rows = (view["pollers"]?.array ?? []).compactMap(\.object).map { poller -> [String] in
            let text = { (name: String) in poller[name]?.string ?? "" }
            let old = earlier.first { $0["arn"] == poller["arn"] }
            let ends = ["queue", "target"].map { ShortText.cut(ShortText.name(text($0), in: text("account")), to: 20) }
            let rates = ["succeeded", "filtered"].map { rate($0, poller, old).map(String.init) ?? "-" }
            let state = poller["error"] == nil ? text("state") : "FAILS"
            return [state, ends[0], ends[1], text("account")] + rates + [ShortText.cut(text("error"), to: 200)]
        }
        guard !rows.isEmpty else { return [] }
        let head = ["STATE", "QUEUE", "TARGET", "ACCOUNT", "DONE/s", "FILTERED/s", "LAST ERROR"]
        let others = view["otherPollers"]?.integer ?? 0
        return [""] + TextTable.lines([head] + rows) + (others > 0 ? ["… and \(others) more mappings and pipes"] : [])
    }

    private var accountLines: [String] {
        let accounts = (view["accounts"]?.array ?? []).compactMap(\.object).map { account in
            (fields: account, cpu: rate("cpuMicroseconds", account, formerAccount(account)))
        }
        // The node knows only the totals, so the accounts that are busy now come first here.
        let ordered = accounts.sorted {
            ($0.fields["waiting"]?.integer ?? 0, $0.cpu ?? 0) > ($1.fields["waiting"]?.integer ?? 0, $1.cpu ?? 0)
        }
        let rows = ordered.map { account, cpu -> [String] in
            let old = formerAccount(account)
            let rates = Self.rates.map { shownRate($0, account, old).map(String.init) ?? "-" }
            let waiting = ["\(account["waiting"]?.integer ?? 0)", ShortText.age(account["oldest"]?.integer, now: now)]
            let cost = [
                cpu.map { "\(($0 + 5_000) / 10_000)%" } ?? "-", account["memoryBytes"]?.integer.map(Self.size) ?? "-",
            ]
            return [account["account"]?.string ?? ""] + rates + waiting + cost
        }
        guard !rows.isEmpty else { return ["No account has been active since the node started."] }
        let head = [
            "ACCOUNT", "ACCEPTED/s", "DELIVERED/s", "FAILED/s", "DEAD/s", "LOST/s", "WAITING", "OLDEST",
            "CPU",
            "MEMORY",
        ]
        let others = view["otherAccounts"]?.integer ?? 0
        return TextTable.lines([head] + rows) + (others > 0 ? ["… and \(others) further accounts"] : [])
    }

    private static func size(_ bytes: Int) -> String { bytes < 10 << 20 ? "\(bytes >> 10) KB" : "\(bytes >> 20) MB" }

    private func coloured(_ line: String) -> String {
        guard hasColour else { return line }
        if line.hasPrefix("FAILS") { return "\u{1B}[31m\(line)\u{1B}[0m" }
        return line.hasPrefix("STATE") || line.hasPrefix("ACCOUNT") ? "\u{1B}[1m\(line)\u{1B}[0m" : line
    }
}
