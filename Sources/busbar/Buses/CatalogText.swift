import EventModel
import RetainedModel
import SansIO
import TextFiles

/// The responses of the catalog as lines for a terminal.
enum CatalogText {
    static func types(_ catalog: JSONObject) -> [String] {
        let types: [JSONObject] = catalog.objects("types")
        guard !types.isEmpty else {
            let isClassic: Bool = catalog["kind"] == "classic"
            return [
                isClassic
                    ? "The bus has had no such events since its node started." : "The bus has no such events for you."
            ]
        }
        let parts: [[String]] =
            types.map(lines) + (catalog["isPartial"] == true ? [["The bus has more types than these."]] : [])
        return Array(parts.joined(separator: [""]))
    }

    private static func lines(of type: JSONObject) -> [String] {
        let rate: Double = type["eventsPerHour"]?.double ?? 0
        let pace: String = rate >= 10 ? "\(Int(rate)) an hour" : "\(Double(Int(rate * 240 + 0.5)) / 10) a day"
        let head: String =
            "\(name(of: type)): about \(pace), last at \(SubscriberText.time(type["lastSeen"]?.integer ?? 0)), "
            + "\(type["sampled"]?.integer ?? 0) sampled"
        // Every envelope has the same members beside its detail.
        let fields: [JSONObject] = type.objects("fields").filter {
            type["source"] == nil || $0["path"]?.string?.hasBytePrefix("detail.") == true
        }
        let rows: [[String]] =
            fields.map { row($0, prefix: "") } + type.objects("metadata").map { row($0, prefix: "metadata ") }
        let table: [String] =
            rows.isEmpty ? [] : TextTable.lines([["FIELD", "TYPE", "PRESENT", "LAST SEEN", "EXAMPLES"]] + rows)
        let rest: [String] = type["isPartial"] == true ? ["Some fields exceed the limits of the catalog."] : []
        return [TerminalText.escaped(head)] + (table + rest).map { "  " + $0 }
    }

    private static func row(_ field: JSONObject, prefix: String) -> [String] {
        let share: Double = field["presence"]?.double ?? 0
        let examples: String = (field["examples"]?.array ?? []).compactMap(\.string).joined(separator: ", ")
        return [
            prefix + (field["path"]?.string ?? ""),
            (field["types"]?.array ?? []).compactMap(\.string).joined(separator: " or "),
            share < 0.01 ? "<1%" : "\(Int(share * 100 + 0.001))%", SubscriberText.time(field["lastSeen"]?.integer ?? 0),
            ShortText.cut(examples, to: 50),
        ]
    }

    static func matches(_ catalog: JSONObject) -> [String] {
        func sum(_ field: String) -> Int { catalog.objects("types").reduce(0) { $0 + ($1[field]?.integer ?? 0) } }
        let (matches, estimate): (Int, Int) = (sum("matches"), sum("estimatedMatches"))
        let head: String =
            "The pattern matches \(matches) of \(ShortText.count(sum("sampled"), "sampled event"))"
            + (estimate > matches ? ", and so about \(estimate) of all." : ".")
        let events: [RetainedDocument] = (catalog["events"]?.array ?? []).compactMap {
            RetainedDocument(Array(($0.string ?? "").utf8)[...])
        }
        return [head] + events.map { TerminalText.json($0.data) }
    }

    static func check(_ result: JSONObject, events: Int) -> [String] {
        let (broken, samples): (Int, String) = (result["broken"]?.integer ?? 0, ShortText.count(events, "event"))
        guard broken > 0 else { return ["\(samples) would break no subscriber."] }
        let head: String = "\(samples) would break \(ShortText.count(broken, "subscriber"))"
        guard result["subscribers"] != nil else {
            return ["\(head). Who may list the subscribers of the bus sees their names."]
        }
        let named: [JSONObject] = result.objects("subscribers")
        let lines: [String] = named.flatMap { (subscriber: JSONObject) -> [String] in
            let fields: [String] = subscriber.objects("fields").map { "    \(text(ofBreak: $0))" }
            return ["  \(subscriber["subscriber"]?.string ?? "")"] + fields
        }
        let rest: [String] = broken > named.count ? ["  and \(broken - named.count) more"] : []
        return ["\(head):"] + lines.map(TerminalText.escaped) + rest
    }

    private static func text(ofBreak field: JSONObject) -> String {
        let was: String = field["was"]?.string.map { "was \($0), and " } ?? ""
        return "its \(field["readBy"]?.string ?? "") reads \(field["field"]?.string ?? ""), which \(was)is "
            + "\(field["now"]?.string ?? "") in event \((field["event"]?.integer ?? 0) + 1) (\(name(of: field)))"
    }

    static func name(of type: JSONObject) -> String {
        ["source", "detailType", "contentType"].compactMap { type[$0]?.string }.joined(separator: " ")
    }
}

extension JSONObject {
    /// The objects in a list.
    func objects(_ name: String) -> [JSONObject] { self[name]?.array?.compactMap(\.object) ?? [] }
}
