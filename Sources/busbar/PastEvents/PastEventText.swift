import EventModel
import Router
import SansIO

/// Past events as a table, with a line for each delivery.
enum PastEventText {
    private static let head: [String] = ["TIME", "EVENT", "BUS", "SOURCE", "TYPE", "RULE", "TARGET", "OUTCOME"]

    static func lines(_ events: [JSONObject]) -> [String] {
        events.isEmpty ? [] : TextTable.lines([head] + events.flatMap(rows))
    }

    private static func rows(of event: JSONObject) -> [[String]] {
        let account: String? = event["bus"]?.string.flatMap { ARN($0) }?.account
        let deliveries: [JSONObject] = event["deliveries"]?.array?.compactMap(\.object) ?? []
        var ends: [[String]] = deliveries.map { cells(of: $0, in: account) }
        let further: Int = (event["deliveryCount"]?.integer ?? 0) - deliveries.count
        if further > 0 { ends.append(["", "", "and \(further) more"]) }
        if ends.isEmpty { ends = [["-", "-", "unmatched"]] }
        let start: [String] = [
            event["time"]?.integer.map { CivilTime(Timestamp(milliseconds: Int64($0))).iso8601 } ?? "-",
            ShortText.cut((event["id"] ?? event["reference"])?.string ?? "-", to: 64),
            event["bus"]?.string.flatMap { BusAddress(arn: $0) }?.name ?? "-",
            ShortText.cut(event["source"]?.string ?? "-", to: 32),
            ShortText.cut(event["detailType"]?.string ?? "-", to: 32),
        ]
        return ends.enumerated().map { index, end in (index == 0 ? start : start.map { _ in "" }) + end }
    }

    private static func cells(of delivery: JSONObject, in account: String?) -> [String] {
        var outcome: String = delivery["outcome"]?.string ?? ""
        if let queue = delivery["letter"]?.object?["queue"]?.string {
            let isGone: Bool = delivery["letter"]?.object?["isGone"]?.bool == true
            let name: String = ARN(queue).flatMap { $0.account == account ? $0.resource : nil } ?? queue
            outcome += isGone ? ", no longer in \(name)" : " in \(name)"
        }
        if delivery["isRedriven"]?.bool == true { outcome += " after a redrive" }
        if let code = delivery["failure"]?.object?["code"]?.string { outcome += " (\(ShortText.cut(code, to: 40)))" }
        return [
            delivery["rule"]?.string.flatMap { BusAddress.rule(arn: $0) }?.rule ?? "(deleted)",
            delivery["target"]?.string.map { ShortText.cut(ShortText.name($0, in: account), to: 48) } ?? "(deleted)",
            outcome,
        ]
    }
}
