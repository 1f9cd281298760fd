import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport
import Router
import SansIO

/// Starts a replay or a dry run, and follows it.
protocol Replayer {
    mutating func start(_ input: ReplayInput) throws -> ReplayView
    mutating func status(of view: ReplayView) throws -> ReplayView
}

struct OperatorReplayer: Replayer {
    let client: AdminClient

    func start(_ input: ReplayInput) throws -> ReplayView { try client.call(\.replay, input) }

    func status(of view: ReplayView) throws -> ReplayView {
        try client.call(\.replayStatus, String(view.path.dropFirst(AdminRoutes.shared.replayStatus.stem.count)))
    }
}

/// Uses StartReplay, and `TestReplay` for a dry run.
struct TenantReplayer: Replayer {
    private var inspection: SignedCalls
    private var events: SignedCalls
    /// The request for the progress of a dry run; nil for a replay.
    private var preview: JSONObject?

    init(calls: SignedCalls) { (inspection, events) = (calls, calls.calling(.events)) }

    mutating func start(_ input: ReplayInput) throws -> ReplayView {
        guard input.pattern == nil, input.rate == nil else {
            throw ValidationError("Only operators can use --pattern and --rate.")
        }
        let name: String = ARN(input.archive).map { String($0.resource.dropFirst("archive/".count)) } ?? input.archive
        let archive: JSONObject = try events.call("DescribeArchive", ["ArchiveName": .string(name)])
        guard let arn = archive["ArchiveArn"]?.string, input.archive == name || input.archive == arn,
            let own = archive["EventSourceArn"]?.string.flatMap({ BusAddress(arn: $0) })
        else { throw SignedCalls.Failure(description: "Archive \(input.archive) is not one of your account.") }
        guard let bus = BusAddress(reference: input.bus ?? own.arn, region: own.region, account: own.account) else {
            throw ValidationError("\(input.bus ?? "") is neither the name nor the ARN of an event bus.")
        }
        let rules: [String] = try (input.rules ?? []).map { try ruleName($0, on: bus) }
        guard input.dryRun != true else {
            guard bus == own else {
                throw SignedCalls.Failure(description: "Only operators can count the events for another bus.")
            }
            let period: JSONObject = [
                "archive": .string(name), "from": .integer(input.from / 1_000),
                "before": .integer(input.before / 1_000),
                "rules": .array(rules.map(JSONValue.string)),
            ]
            let begun: JSONObject = try inspection.call("TestReplay", period)
            preview = ["archive": .string(name), "preview": begun["preview"] ?? .null]
            return try ReplayView(json: begun)
        }
        preview = nil
        return try startReplay(input, from: arn, named: name, to: rules, on: bus)
    }

    mutating func status(of view: ReplayView) throws -> ReplayView {
        if let preview { return try ReplayView(json: inspection.call("TestReplay", preview)) }
        return try describe(view.name)
    }

    private mutating func startReplay(
        _ input: ReplayInput,
        from archive: String,
        named name: String,
        to rules: [String],
        on bus: BusAddress
    ) throws -> ReplayView {
        // StartReplay accepts a wrong name, and then nobody gets the events.
        for rule in rules where bus.account == AccountID(owning: archive) {
            do {
                _ = try events.call("DescribeRule", ["Name": .string(rule), "EventBusName": .string(bus.arn)])
            } catch let failure as SignedCalls.Failure where failure.isUnavailable {
                StandardStreams.say("You may not check that the rule \(rule) exists.")
            } catch var failure as SignedCalls.Failure where failure.isMissing {
                let near: String? = Suggestion.closest(to: rule, among: ruleNames(on: bus))
                failure.advice += near.map { ["Did you mean \($0)?"] } ?? []
                throw failure
            }
        }
        let time: String = CivilTime(.system).iso8601.filter { $0.isLetter || $0.isNumber }
        let replay: String = input.name ?? "\(name)-\(time.prefix(15))"
        var destination: JSONObject = ["Arn": .string(bus.arn)]
        if !rules.isEmpty { destination["FilterArns"] = .array(rules.map { .string(bus.ruleARN($0)) }) }
        let request: JSONObject = [
            "ReplayName": .string(replay), "EventSourceArn": .string(archive), "Destination": .object(destination),
            "EventStartTime": .integer(input.from / 1_000), "EventEndTime": .integer(input.before / 1_000),
        ]
        _ = try events.call("StartReplay", request)
        return try describe(replay)
    }

    /// They only add to an error, so what cannot be listed is left out.
    private mutating func ruleNames(on bus: BusAddress) -> [String] {
        var names: [String] = []
        var input: JSONObject = ["EventBusName": .string(bus.arn)]
        repeat {
            let page: JSONObject
            do { page = try events.call("ListRules", input) } catch { break }
            names += (page["Rules"]?.array ?? []).compactMap { $0.object?["Name"]?.string }
            input["NextToken"] = page["NextToken"]
        } while input["NextToken"] != nil
        return names
    }

    private func ruleName(_ text: String, on bus: BusAddress) throws -> String {
        let name: String = text.split(separator: "/").last.map(String.init) ?? text
        guard text == name || text == bus.ruleARN(name) else {
            throw SignedCalls.Failure(description: "Rule \(text) does not exist on EventBus \(bus.name).")
        }
        return name
    }

    /// DescribeReplay tells how far a replay is, but counts no events.
    private mutating func describe(_ name: String) throws -> ReplayView {
        let replay: JSONObject = try events.call("DescribeReplay", ["ReplayName": .string(name)])
        let state: String = replay["State"]?.string ?? ""
        let (start, end) = (replay["EventStartTime"]?.double ?? 0, replay["EventEndTime"]?.double ?? 0)
        let last: Double? = replay["EventLastReplayedTime"]?.double
        return try .with { view in
            (view.name, view.state, view.reason) = (name, state, replay["StateReason"]?.string)
            view.bus = replay["Destination"]?.object?["Arn"]?.string ?? ""
            view.isOver = !["STARTING", "RUNNING", "CANCELLING"].contains(state)
            let part: Double = ((last ?? start) - start) / max(1, end - start)
            view.percent = state == "COMPLETED" ? 100 : Int(min(99, max(0, part * 100)))
            view.time = last.map { CivilTime(Timestamp(milliseconds: Int64($0 * 1_000))).iso8601 }
        }
    }
}
