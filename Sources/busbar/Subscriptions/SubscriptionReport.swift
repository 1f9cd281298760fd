import ClientSettings
import EventModel
import RetainedModel
import RuleCatalog
import SansIO
import StackCalls

/// One item of ListSubscriptions, as `busbar subscription show` and `list` print it.
struct SubscriptionReport {
    private typealias Fact = (label: String, text: String)

    let fields: JSONObject
    let now: Timestamp
    /// The names of accounts, by their IDs.
    var names: JSONObject = [:]
    var pauses: [PausedReceiver] = []

    var arn: String { fields["arn"]?.string ?? "" }
    var bus: String { fields["bus"]?.string ?? "" }
    var owner: String { ARN(bus)?.account ?? "" }
    var targets: [JSONObject] { objects("targets") }
    var verdict: String { text("verdict") }
    var queue: SubscriberProgress.Queue? { SubscriberProgress(fields).queue }
    var receivers: [String] { fields["receivers"]?.array?.compactMap(\.string) ?? [] }
    private var waiting: Int { fields["waiting"]?.integer ?? 0 }

    private var age: String? {
        guard waiting > 0, let lag = fields["lagMilliseconds"]?.integer else { return nil }
        return Self.span(lag)
    }

    /// What the consumer has not finished, in the bus and in the queue, and the age of the oldest.
    private var backlog: [String] {
        guard let queue, queue.isPull || queue.messages > 0 else { return ["\(waiting)", age ?? "-"] }
        let count: Int = queue.messages + (queue.isPull ? 0 : waiting)
        let oldest: Int? = [queue.oldestMilliseconds, fields["lagMilliseconds"]?.integer].compactMap { $0 }.max()
        return ["\(count)", count == 0 ? "-" : oldest.map(Self.span) ?? "-"]
    }

    private static func span(_ milliseconds: Int) -> String {
        ShortText.age(0, now: Timestamp(milliseconds: Int64(milliseconds)))
    }

    static func table(_ reports: [SubscriptionReport], account: AccountID) -> [String] {
        guard !reports.isEmpty else { return ["You have no subscriptions in this region."] }
        let rows: [[String]] = reports.map { report in
            let bus: String = RetainedBusARN(report.bus)?.name ?? BusAddress(arn: report.bus)?.name ?? "-"
            let receivers: [String] = report.receivers.map { ShortText.name($0, in: account.description) }
            return [
                report.text("name"), report.verdict, receivers.isEmpty ? "-" : receivers.joined(separator: ", "),
            ] + report.backlog + [
                "\(report.fields["letterCount"]?.integer ?? 0)", bus,
                report.text("kind"), report.owner + (report.names[report.owner]?.string.map { " \($0)" } ?? ""),
            ]
        }
        let titles: [String] = ["NAME", "STATE", "RECEIVER", "WAITING", "BEHIND", "LETTERS", "BUS", "KIND", "OWNER"]
        return TextTable.lines([titles] + rows)
    }

    var lines: [String] {
        let isReplaying: Bool = fields["isReplaying"] == true && verdict == "running"
        let head: String = "subscription \(text("name")): \(verdict)\(isReplaying ? ", reading the past" : "")"
        return [head] + Self.lines(route + progress + troubles + targets.flatMap(facts(ofTarget:)))
    }

    /// Only what DescribeSubscription tells.
    var ownersLines: [String] { Self.lines(targets.flatMap(facts(ofTarget:))) }

    private static func lines(_ facts: [Fact]) -> [String] {
        TextTable.lines(facts.map { ["  \($0.label)", $0.text] })
    }

    private var route: [Fact] {
        let patterns: [Fact] = [
            ("pattern", "pattern"), ("metadata", "metadataPattern"), ("system", "systemMetadataPattern"),
        ]
        var facts: [Fact] = fields["reason"]?.string.map { [("reason", $0)] } ?? []
        facts += [("arn", arn), ("bus", bus + (names[owner]?.string.map { " of \($0)" } ?? ""))]
        facts += patterns.compactMap { label, field in
            fields[field]?.string.map { (label, $0.split(whereSeparator: \.isNewline).joined(separator: " ")) }
        }
        let paused: [Fact] = pauses.map { ("paused", "\($0.text); `\($0.command)` ends that") }
        return facts + receivers.map { ("receiver", $0) } + paused
    }

    private var progress: [Fact] {
        var facts: [Fact] = []
        if fields["kind"] == "retained", fields["lagEvents"] == nil {
            if verdict != "revoked" { facts.append(("lag", "unknown, because the owner's cell has not told it")) }
        } else {
            let behind: String = age.map { ", \($0) behind" } ?? ""
            facts.append(("lag", waiting == 0 ? "none" : ShortText.count(waiting, "event") + behind))
        }
        facts += queue.map(Self.facts(ofQueue:)) ?? []
        if let time = fields["lastMatch"]?.integer { facts.append(("matched", "\(ShortText.age(time, now: now)) ago")) }
        if let expiry = fields["expiry"]?.integer {
            facts.append(("expiry", "its next event is deleted at \(SubscriberText.time(expiry))"))
        }
        if let count = fields["retrying"]?.integer, count > 0 {
            facts.append(("retries", ShortText.count(count, "event")))
        }
        return facts
    }

    private static func facts(ofQueue queue: SubscriberProgress.Queue) -> [Fact] {
        var depth: [String] = [queue.isPull ? "pull" : "copies", ShortText.count(queue.messages, "message")]
        if queue.messages > 0, let oldest = queue.oldestMilliseconds {
            depth.append("the oldest from \(span(oldest)) ago")
        }
        let idle: String = span(queue.idleMilliseconds)
        let consumer: String =
            queue.isUnattended
            ? "none for \(idle), although messages wait: start one, or delete the subscription"
            : "no receive for \(idle)"
        let isIdle: Bool = queue.isUnattended || queue.idleMilliseconds >= 60_000
        return [("queue", depth.joined(separator: ", "))] + (isIdle ? [("consumer", consumer)] : [])
    }

    private var troubles: [Fact] {
        var facts: [Fact] = objects("records").flatMap { record -> [Fact] in
            let health: HealthText = HealthText(health: record, now: now)
            let place: String = record["kind"] == "subscription" ? "on the way to your account" : "at the receiver"
            let title: String = health.state == "broken" ? "a field has changed" : "\(health.state) \(place)"
            let state: Fact = ("health", ([title] + health.facts).joined(separator: ", "))
            guard let failure = record["failure"]?.object else { return [state] }
            let age: String = ShortText.age(failure["time"]?.integer, now: now)
            return [
                state,
                ("failure", "\(failure["code"]?.string ?? "-"), \(age) ago: \(failure["message"]?.string ?? "")"),
            ]
        }
        facts += objects("brokenFields").map { change in
            let parts: [String] = ["field", "was", "now"].map { change[$0]?.string ?? "-" }
            let age: String = ShortText.age(change["since"]?.integer, now: now)
            return ("contract", "\(parts[0]) was \(parts[1]), and is \(parts[2]) since \(age) ago")
        }
        facts += objects("gaps").map { gap in
            let count: String = ShortText.count(gap["count"]?.integer ?? 0, "event")
            return ("gap", "\(count) from before \(SubscriberText.time(gap["before"]?.integer ?? 0)) could not be read")
        }
        return facts
    }

    private func facts(ofTarget target: JSONObject) -> [Fact] {
        let state: String = "\(target["state"]?.string ?? "-"), \(target["waiting"]?.integer ?? 0) waiting"
        var facts: [Fact] = [("at owner", "\(state), for \(target["target"]?.string ?? "-")")]
        if let reason = target["reason"], reason != fields["reason"] { facts.append(("reason", reason.string ?? "")) }
        if let role = target["role"]?.string { facts.append(("role", role)) }
        if let queue = target["deadLetterQueue"]?.string {
            facts.append(("letters", "\(queue); `busbar dlq peek \(queue)` shows them"))
        }
        if let choice = target["whenFull"]?.string { facts.append(("if full", choice)) }
        return facts
            + SubscriptionText.missing(of: target).map {
                ("missing", "\($0); the owner of the bus can replay them from an archive")
            }
    }

    private func text(_ field: String) -> String { fields[field]?.string ?? "-" }

    private func objects(_ field: String) -> [JSONObject] { fields[field]?.array?.compactMap(\.object) ?? [] }
}

extension SubscriptionCalls {
    /// All subscriptions of the account in its region, or those with a name or an ARN.
    func subscriptions(named name: String? = nil) throws(CallFailure) -> [SubscriptionReport] {
        let input: JSONObject = name.map { ["name": .string($0)] } ?? [:]
        var reports: [SubscriptionReport] = try inspect("ListSubscriptions", input, "subscriptions").map {
            SubscriptionReport(fields: $0, now: .system)
        }
        guard !isJSON, !reports.isEmpty else { return reports }
        let owners: [JSONValue] = Set(reports.map(\.owner)).sorted().prefix(100).map(JSONValue.string)
        do {
            let names: JSONValue? = try read(.inspect, "ListAccountNames", ["accounts": .array(owners)])?["names"]
            for index in reports.indices { reports[index].names = names?.object ?? [:] }
        } catch {
            // The IDs are enough.
            guard error.isUnavailable else { throw error }
        }
        return reports
    }

    /// The only subscription with a name or an ARN, on `bus` if that is given.
    func subscription(named name: String, bus: String? = nil) throws -> SubscriptionReport {
        if let bus, ARN(bus) == nil {
            // The name may be that of another account's bus.
            let all: [SubscriptionReport] = try subscriptions(named: name).filter {
                (BusAddress(arn: $0.bus)?.name ?? RetainedBusARN($0.bus)?.name) == bus
            }
            if !all.isEmpty { return try only(of: all, named: name) }
        }
        let wanted: String? = try bus.map {
            switch try NamedBus($0, self) {
            case .classic(let classic): classic.arn
            case .retained(let retained): retained.description
            }
        }
        // A rule that was made by hand without a role is found only by its ARN.
        let rule: String? = ARN(name) == nil ? wanted.flatMap { BusAddress(arn: $0)?.ruleARN(name) } : nil
        let found: [SubscriptionReport] = try subscriptions(named: rule ?? name).filter { $0.bus == wanted ?? $0.bus }
        if found.isEmpty { throw missing(subscription: name, to: wanted) }
        return try only(of: found, named: name)
    }

    private func only(of found: [SubscriptionReport], named name: String) throws -> SubscriptionReport {
        guard found.count == 1 else {
            let choices: [String] = found.map { "  --bus \($0.bus)" }
            throw AdvisedFailure(lines: ["You have several subscriptions \(name). Choose one with:"] + choices)
        }
        return found[0]
    }
}
