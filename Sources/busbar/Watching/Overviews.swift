import EventModel

/// The overviews of one or several cells at one time.
struct Overviews {
    struct Part {
        let cell: String
        let view: JSONObject
    }

    var parts: [Part]
    /// Why other cells have none.
    var faults: [String] = []

    /// The sum of all cells. One that has no comparable earlier overview adds nothing to the rates.
    func screen(since former: Overviews?) -> TopScreen {
        precondition(!parts.isEmpty, "the command fails if no cell responds")
        guard parts.count > 1 else {
            let earlier: JSONObject? = former?.parts.first { $0.cell == parts[0].cell }?.view
            return TopScreen(view: parts[0].view, former: earlier, faults: faults)
        }
        let earlier: [JSONObject]? = former.map { former in
            parts.map { part in
                let old: JSONObject = former.parts.first { $0.cell == part.cell }?.view ?? part.view
                let hasRestarted: Bool = (old["accepted"]?.integer ?? 0) > (part.view["accepted"]?.integer ?? 0)
                return hasRestarted ? part.view : old
            }
        }
        return TopScreen(view: Self.sum(parts.map(\.view)), former: earlier.map(Self.sum), faults: faults)
    }

    private static func sum(_ views: [JSONObject]) -> JSONObject {
        var total: JSONObject = views.dropFirst().reduce(views[0], adding)
        let objects: (String) -> [JSONObject] = { (total[$0]?.array ?? []).compactMap(\.object) }
        // An account that has moved has counters in two cells.
        var accounts: [JSONObject] = []
        for account in objects("accounts") {
            if let place = accounts.firstIndex(where: { $0["account"] == account["account"] }) {
                accounts[place] = adding(accounts[place], account)
            } else {
                accounts.append(account)
            }
        }
        let urgency: (JSONObject) -> [Int] = { [$0["isFailing"]?.bool == true ? 1 : 0, $0["waiting"]?.integer ?? 0] }
        let targets: [JSONObject] = objects("targets").sorted { urgency($1).lexicographicallyPrecedes(urgency($0)) }
        let pollers: [JSONObject] = objects("pollers").sorted { $0["error"] != nil && $1["error"] == nil }
        total["accounts"] = .array(accounts.map(JSONValue.object))
        total["targets"] = .array(targets.map(JSONValue.object))
        total["pollers"] = .array(pollers.map(JSONValue.object))
        return total
    }

    private static func adding(_ left: JSONObject, _ right: JSONObject) -> JSONObject {
        var total: JSONObject = left
        for member in right.members where member.key != "time" {
            if let first = left[member.key]?.integer, let second = member.value.integer {
                total[member.key] = .integer(member.key == "oldest" ? min(first, second) : first + second)
            } else if let first = left[member.key]?.array, let second = member.value.array {
                total[member.key] = .array(first + second)
            } else if left[member.key] == nil {
                total[member.key] = member.value
            }
        }
        return total
    }
}
