import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport
import Queues
import Router
import SansIO
import TypedInput

/// Goes through the dead letters of a queue, a page at a time.
struct LetterWalk {
    let client: LetterClient
    /// The ARN of the queue, or the name of a kept queue that the node does not list.
    let queue: String
    /// The members of each request: which letters, and up to where.
    var choice: LetterInput
    var isKept: Bool { Self.isKept(queue) }

    /// No target names the queue of a function, and its messages are no letters, so the node does not list it.
    private static let functionAdvice: String =
        "The messages in the queue of a function's DeadLetterConfig name no function, so they cannot be redriven: "
        + "receive each with `aws sqs receive-message`, invoke the function with its body, then delete it."

    static func isKept(_ queue: String) -> Bool { KeptOrigin(queueName: ARN(queue)?.resource ?? queue) != nil }

    /// Finds a dead-letter queue by its ARN or its URL, or by a name that only one has.
    init(_ client: LetterClient, _ name: String, _ options: LetterOptions, in listed: LetterQueues? = nil) throws {
        self.client = client
        guard !LetterClient.isRule(name) else {
            guard case .tenant = client else {
                throw ValidationError("Name a rule only with --profile. Its letters are in kept:bus/NAME: see --rule.")
            }
            queue = name
            choice = try options.input(now: .system)
            choice.target = LetterFilter(options.target.map(arn(ifURL:)))
            choice.end = try LetterWalk(client, queue: name, end: nil).page("count", after: nil)["end"]?.string
            return
        }
        let answer: LetterQueues = try listed ?? client.queues()
        queue = try Self.queue(name, in: answer) {
            try client.subscriptions(named: nil).compactMap { $0["name"]?.string }
        }
        choice = try options.input(now: .system)
        choice.end = answer.end
        choice.target = LetterFilter(options.target.map(arn(ifURL:)))
        let kept: [String] = answer.keptQueues.map(\.queue)
        // The node cannot tell an emptied queue from a mistyped name.
        if isKept, !kept.isEmpty, !answer.isKeptCut, !kept.contains(queue) {
            let names: String = kept.prefix(5).map { ARN($0)?.resource ?? $0 }.joined(separator: ", ")
            StandardStreams.say("\(name) is not among the kept queues that have letters: \(names)")
        }
        guard !isKept, !answer.queues.map(\.queue).contains(queue) else { return }
        let first = try LetterWalk(client, queue: queue, end: nil).page("peek", after: nil, limit: 1)
        choice.remoteEnd = first["remoteEnd"]?.string
    }

    /// The ARN of the dead-letter queue with a name or a URL, in the node's list of them.
    static func queue(_ name: String, in answer: LetterQueues, subscriptions: () throws -> [String] = { [] }) throws
        -> String
    {
        // A cell can have more queues than the list. Another account may have one with the same name behind its end.
        if name.hasPrefix("arn:") { return name }
        if isKept(name) ? answer.isKeptCut : answer.isCut {
            throw ValidationError(
                "This cell has too many dead-letter queues to find one by its name: give the ARN of \(name)."
            )
        }
        let typed: TypedQueue = TypedQueue(name)
        var found = (answer.queues + answer.keptQueues).map(\.queue).filter(typed.mayBe)
        if found.isEmpty { found = answer.remoteQueues.filter(typed.mayBe) }
        guard let first = found.first else {
            if isKept(name) { return name }
            let names: [String] = (answer.queues + answer.keptQueues).compactMap { ARN($0.queue)?.resource }
            let endings: [String] = ["/\(name)", "/\(ResourceSearch.inboxPrefix)\(name)"]
            let kept: String? = names.first { queue in endings.contains { queue.hasSuffix($0) } }
            if let near = try kept ?? Suggestion.closest(to: name, among: names + subscriptions()) {
                throw ValidationError("There is no dead-letter queue \(name). Did you mean \(near)?")
            }
            let way = "`busbar dlq list` shows the dead-letter queues"
            let queueAdvice: String = "For the queue of a RedrivePolicy, use `aws sqs start-message-move-task`."
            throw ValidationError("There is no dead-letter queue \(name): \(way). \(queueAdvice) \(functionAdvice)")
        }
        guard found.count == 1 else {
            let names = found.prefix(5).joined(separator: ", ")
            throw ValidationError("Several dead-letter queues have the name \(name). Name one by its ARN: \(names)")
        }
        return first
    }

    init(_ client: LetterClient, queue: String, end: String?) throws {
        self.client = client
        self.queue = queue
        choice = try .with { $0.end = end }
    }

    /// Replaces the URL of a queue by its ARN, in the region of the letters unless the URL names one.
    func arn(ifURL text: String) -> String {
        guard !text.hasPrefix("arn:"), let region: String = ARN(queue)?.region else { return text }
        return TypedQueue(text).arn(defaultRegion: region) ?? text
    }

    /// Does something with the letters behind a cursor.
    func page(_ action: String, after cursor: JSONValue?, limit: Int = 100) throws -> JSONObject {
        // An operator sees every kept queue that has letters. A tenant may lack a permission, and should learn which.
        if case .admin = client, !queue.hasPrefix("arn:") { return ["isLast": true] }
        // No letter had one of the events.
        if choice.ids?.isEmpty == true { return ["isLast": true] }
        var body = choice
        (body.queue, body.action, body.limit, body.after) = (queue, action, limit, cursor?.string)
        return try client.send(body)
    }

    /// Replaces the IDs of events by those of their letters, if the queue is a subscription: only a peek can select these by
    /// event. Returns what the peek has found, or nil without one.
    mutating func resolveEvents() throws -> LetterSum? {
        guard LetterClient.isRule(queue), choice.eventIds != nil else { return nil }
        let peeked: LetterSum = try sum("peek")
        guard peeked.shown.count <= LetterChoice.mostIDs else {
            throw ValidationError("These events have more than \(LetterChoice.mostIDs) letters: name fewer at a time.")
        }
        choice.eventIds = nil
        choice.ids = peeked.shown
        return peeked
    }

    /// Call it when no letter was found: it names the error codes that occur, if that of `--reason` is not among them.
    func warnOfAbsentReason() throws {
        guard let reasons: [String] = choice.reason?.values else { return }
        var all: LetterWalk = self
        all.choice.reason = nil
        let groups: [JSONObject]
        // A tenant may be allowed to read letters, but not to count them.
        do { groups = try all.sum("count", most: 1_000).groups } catch is SignedCalls.Failure { return }
        let codes: [String] = Set(groups.compactMap { $0["reason"]?.string }).sorted()
        let known: Set<String> = Set(codes.map { $0.lowercased() })
        guard !codes.isEmpty, let reason = reasons.first(where: { !known.contains($0.lowercased()) }) else { return }
        let hint: String = Suggestion.closest(to: reason, among: codes).map { "; did you mean \($0)?" } ?? ""
        let listed: String = codes.prefix(20).joined(separator: ", ")
        StandardStreams.say("warning: no letter has the reason \(reason). They have \(listed)\(hint)")
    }

    /// Adds up what all letters are, or the first ones of a very long queue.
    func sum(_ action: String, most: Int = .max, addingTo former: LetterSum = LetterSum()) throws -> LetterSum {
        var sum: LetterSum = former
        var cursor: JSONValue?
        while true {
            let page = try page(action, after: cursor)
            sum.add(page)
            cursor = page["cursor"]
            if page["isLast"]?.bool != false { return sum }
            guard sum.seen < most else {
                sum.isCut = true
                return sum
            }
        }
    }
}

/// What several pages of dead letters have together.
struct LetterSum {
    /// Letters with the same reason, rule, target and obstacle.
    private(set) var groups: [JSONObject] = []
    /// Where the groups are, by what their letters have in common.
    private var places: [[String?]: Int] = [:]
    private(set) var received = 0
    private(set) var others = 0
    private(set) var withheld: Int = 0
    /// The IDs of the letters and events that a selection by ID has found, in lower case.
    var found: Set<String> = []
    /// The IDs of the letters that were shown.
    private(set) var shown: [String] = []
    /// Whether there are further letters.
    var isCut = false

    /// The letters that can be sent or removed.
    var free: Int { count { $0["obstacle"] == nil } }
    /// The letters that stay, whatever the command does.
    var held: Int { count { $0["obstacle"] != nil } }
    /// All letters that were looked at.
    var seen: Int { free + held + received + others + withheld }
    var oldest: Int? { groups.compactMap { $0["oldest"]?.integer }.min() }

    private func count(_ isMeant: (JSONObject) -> Bool) -> Int {
        groups.reduce(0) { isMeant($1) ? $0 + ($1["count"]?.integer ?? 0) : $0 }
    }

    mutating func add(_ page: JSONObject) {
        received += page["received"]?.integer ?? 0
        withheld += page["withheld"]?.integer ?? 0
        found.formUnion((page["found"]?.array ?? []).compactMap(\.string))
        for letter in (page["letters"]?.array ?? []).compactMap(\.object) {
            found.formUnion(["id", "eventId"].compactMap { letter[$0]?.string?.lowercased() })
            if let id = letter["id"]?.string { shown.append(id) }
        }
        others += page["others"]?.integer ?? 0
        for group in (page["groups"]?.array ?? []).compactMap(\.object) {
            let common = ["reason", "target", "rule", "obstacle"].map { group[$0]?.string }
            guard let place = places[common] else {
                places[common] = groups.count
                groups.append(group)
                continue
            }
            let number = { (name: String, object: JSONObject) in object[name]?.integer ?? 0 }
            groups[place]["count"] = .integer(number("count", groups[place]) + number("count", group))
            groups[place]["oldest"] = .integer(min(number("oldest", groups[place]), number("oldest", group)))
        }
    }

    /// The groups as a table, the largest first.
    func lines(account: String?, now: Timestamp) -> [String] {
        let sorted = groups.sorted { ($0["count"]?.integer ?? 0) > ($1["count"]?.integer ?? 0) }
        let rows = sorted.prefix(20).map { group in
            [
                "\(group["count"]?.integer ?? 0)", ShortText.age(group["oldest"]?.integer, now: now),
                ShortText.cut(group["reason"]?.string ?? "", to: 28),
                ShortText.cut(ShortText.name(group["target"]?.string ?? "", in: account), to: 32),
                ShortText.cut(Self.origin(group["rule"]?.string ?? "", in: account), to: 20),
            ]
        }
        var lines = rows.isEmpty ? [] : TextTable.lines([["LETTERS", "OLDEST", "REASON", "TARGET", "RULE"]] + rows)
        if sorted.count > 20 { lines.append("… and \(sorted.count - 20) further reasons and targets") }
        return lines
    }

    /// Why letters stay in the queue, one line for each reason.
    func obstacles(account: String?) -> [String] {
        var lines: [String] = []
        for group in groups {
            guard let obstacle = group["obstacle"]?.string else { continue }
            let count = ShortText.count(group["count"]?.integer ?? 0, "letter")
            let target = ShortText.name(group["target"]?.string ?? "", in: account)
            let rule = Self.origin(group["rule"]?.string ?? "", in: account)
            lines.append(ShortText.cut("\(count) for \(target), rule \(rule): \(obstacle)", to: .max))
        }
        if received > 0 { lines.append("\(ShortText.count(received, "letter")): a consumer has received them") }
        return lines + withheldLines
    }

    var withheldLines: [String] {
        withheld > 0
            ? ["\(ShortText.count(withheld, "letter")): withheld by a policy, a guardrail or an unavailable key"] : []
    }

    /// The short name of a letter's rule. An asynchronous invocation has none.
    static func origin(_ arn: String, in account: String?) -> String {
        ARN(arn)?.service == "lambda" ? "(async invocation)" : ShortText.name(arn, in: account)
    }
}
