import EventModel
import SansIO

/// MQTT destinations and webhooks as text for a terminal.
enum DestinationText {
    static func table(_ destinations: [JSONObject]) -> [String] {
        let rows = destinations.map { destination in
            ["Name", "Url", "Topic", "Paused", "Connected", "Published", "Failed"].map { text(destination[$0]) }
                + [text(destination["Problems"]?.array?.first)]
        }
        return TextTable.lines(
            [["NAME", "URL", "TOPIC", "PAUSED", "CONNECTED", "PUBLISHED", "FAILED", "PROBLEM"]] + rows
        )
    }

    /// `unwell` has the records of `ListTargetHealth`; nil if they are not known.
    static func table(webhooks: [JSONObject], unwell: [JSONObject]?) -> [String] {
        let rows: [[String]] = webhooks.map { (webhook: JSONObject) -> [String] in
            let columns: [String] = ["Name", "HttpMethod", "InvocationEndpoint"].map { text(webhook[$0]) }
            return columns + [text(webhook["Paused"] ?? false), problem(of: webhook, among: unwell)]
        }
        return TextTable.lines([["WEBHOOK", "METHOD", "URL", "PAUSED", "PROBLEM"]] + rows)
    }

    /// What a health record says of one destination, which may be the former one of its target.
    private static func part(of record: JSONObject, for arn: JSONValue?) -> JSONObject? {
        let former: [JSONObject] = record["former"]?.array?.compactMap(\.object) ?? []
        var part: JSONObject = record
        guard record["target"] != arn else {
            let others: Int = former.filter { $0["target"] != arn }.reduce(0) { $0 + ($1["waiting"]?.integer ?? 0) }
            let waiting: Int = (record["waiting"]?.integer ?? 0) - others
            part["waiting"] = .integer(waiting)
            if others > 0, waiting == 0 { part["state"] = nil }
            return part
        }
        guard let own = former.first(where: { $0["target"] == arn }) else { return nil }
        part["waiting"] = own["waiting"]
        // A redrive follows the present definition.
        part["letters"] = nil
        part["discarded"] = nil
        return part
    }

    private static func problem(of webhook: JSONObject, among unwell: [JSONObject]?) -> String {
        guard webhook["ApiDestinationState"] == "ACTIVE" || webhook["Paused"]?.bool == true else {
            return "inactive: check its connection"
        }
        guard let unwell else { return "unknown" }
        let own: [JSONObject] = unwell.compactMap { part(of: $0, for: webhook["ApiDestinationArn"]) }
        let waiting: Int = own.reduce(0) { $0 + ($1["waiting"]?.integer ?? 0) }
        let letters: Int = own.flatMap { $0["letters"]?.array ?? [] }.reduce(0) {
            $0 + ($1.object?["count"]?.integer ?? 0)
        }
        let discarded: Int = own.reduce(0) { $0 + ($1["discarded"]?.integer ?? 0) }
        var parts: [String] = []
        if let failing = own.first(where: { $0["state"] == "failing" }) {
            parts.append(failing["failure"]?.object?["code"]?.string.map { "failing with \($0)" } ?? "failing")
        }
        if waiting > 0 { parts.append("\(waiting) waiting") }
        if letters > 0 { parts.append(ShortText.count(letters, "letter")) }
        if discarded > 0 { parts.append("\(discarded) discarded") }
        return parts.isEmpty ? "-" : parts.joined(separator: ", ")
    }

    private static func details(ofWebhook webhook: JSONObject) -> [String] {
        let labels: KeyValuePairs<String, String> = [
            "Name": "Webhook", "ApiDestinationArn": "ARN", "HttpMethod": "Method", "InvocationEndpoint": "URL",
            "ConnectionArn": "Connection", "InvocationRateLimitPerSecond": "Requests per second",
            "ApiDestinationState": "State",
        ]
        let rows: [[String]] = labels.map { field, label in [label, text(webhook[field])] }
        return TextTable.lines(rows + [["Paused", text(webhook["Paused"] ?? false)]])
            + ["`busbar destination list` shows its failures and waiting events."]
    }

    static func details(_ destination: JSONObject) -> [String] {
        guard destination["ApiDestinationArn"] == nil else { return details(ofWebhook: destination) }
        let labels: KeyValuePairs<String, String> = [
            "Name": "Name", "Arn": "ARN", "Url": "URL", "Topic": "Topic", "Retain": "Retain",
            "PayloadFormat": "Payload format", "Protocol": "Protocol", "Dialect": "Dialect",
            "ClientId": "Client id", "Username": "User name", "HasPassword": "Password",
            "Certificate": "Client certificate", "Authorities": "Own CAs", "Connected": "Connected", "Paused": "Paused",
            "Published": "Published", "Failed": "Failed attempts",
        ]
        var rows = labels.compactMap { field, label in
            destination[field].map { [label, field == "Certificate" || field == "Authorities" ? "yes" : text($0)] }
        }
        if let seconds = destination["LastFailureTime"]?.double, (0..<1e11).contains(seconds) {
            let time = CivilTime(Timestamp(milliseconds: Int64(seconds) * 1_000)).iso8601
            rows.append(["Last failure", "\(time) \(text(destination["LastFailure"]))"])
        }
        rows += (destination["Problems"]?.array ?? []).map { ["Problem", text($0)] }
        return TextTable.lines(rows)
    }

    private static func text(_ value: JSONValue?) -> String {
        value?.bool.map { $0 ? "yes" : "no" } ?? value?.string ?? value?.text ?? "-"
    }
}
