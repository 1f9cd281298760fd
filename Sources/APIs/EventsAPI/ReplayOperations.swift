import AWSWire
import Archiving
import Authorization
import EventModel
import Router
import SansIO

/// Operations on replays (spec: control §4.7, patterns §7.4, §7.5).
extension EventService {
    func addReplayOperations() {
        addChange("StartReplay") { [unowned self] call, answer throws(AWSError) in try startReplay(call, answer) }
        addChange("CancelReplay") { [unowned self] call, answer throws(AWSError) in try cancelReplay(call, answer) }
        addImmediate("DescribeReplay") { [unowned self] call throws(AWSError) in
            let address = try authorize(call, "events:DescribeReplay", on: replayReference(call))
            return try existingReplay(address).details(address)
        }
        addImmediate("ListReplays") { [unowned self] call throws(AWSError) in try listReplays(call) }
    }

    /// Reads `ReplayName`; replays belong to the caller's account.
    private func replayReference(
        _ call: APICall,
        also: (inout ConstraintChecker) throws(AWSError) -> Void = { _ in }
    ) throws(AWSError) -> Resolved<ReplayAddress> {
        var checker = ConstraintChecker(call.input)
        let name = checker.string("ReplayName", required: true, length: 1...64, pattern: .name) ?? ""
        try also(&checker)
        try checker.finish()
        return resources.replay(ReplayAddress(region: call.region, account: call.caller.account, name: name))
    }

    private func existingReplay(_ address: ReplayAddress) throws(AWSError) -> Replay {
        guard let replay = router.replays[address] else {
            throw AWSError(.resourceNotFound, "Replay \(address.name) does not exist.")
        }
        return replay
    }

    private func startReplay(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var members = ReplayMembers()
        let resolved = try replayReference(call) { checker throws(AWSError) in members = ReplayMembers(&checker) }
        let address = try authorize(call, "events:StartReplay", on: resolved)
        let archive = try authorizeOwn(call, "events:StartReplay", on: resources.archive(members.archive()))
        if let bus = BusAddress(arn: members.bus) { try authorizeReplay(call, to: bus) }
        guard router.replays[address] == nil else {
            throw AWSError(.resourceAlreadyExists, "Replay \(address.name) already exists.")
        }
        _ = try asking { () throws(CatalogError) in try router.archive(archive, forReplayOf: address) }
        router.replays.start(try members.request(archive), at: address) { result in
            answer(
                result.answer { replay in
                    var output: JSONObject = ["ReplayArn": .string(address.arn)]
                    output.put("State", replay.state.rawValue)
                    output.put("StateReason", replay.stateReason)
                    output.put("ReplayStartTime", replay.created.jsonSeconds)
                    return output
                }
            )
        }
    }

    /// The policy of another account's bus is asked about each event, and not about the caller.
    private func authorizeReplay(_ call: APICall, to bus: BusAddress) throws(AWSError) {
        let action = "events:StartReplay"
        if bus.account == call.caller.account {
            try authorize(call, action, on: resources.bus(bus))
        } else {
            try authorizeOwn(call, action, on: resources.bus(bus))
        }
    }

    private func cancelReplay(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        let address = try authorize(call, "events:CancelReplay", on: replayReference(call))
        guard try existingReplay(address).state.isActive else {
            throw AWSError(.illegalStatus, "Replay \(address.name) is not in a valid state for this operation.")
        }
        router.replays.cancel(address) { result in
            answer(
                result.answer { replay in
                    var output: JSONObject = ["ReplayArn": .string(address.arn)]
                    output.put("State", replay.state.rawValue)
                    output.put("StateReason", replay.stateReason)
                    return output
                }
            )
        }
    }

    private func listReplays(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let prefix = checker.string("NamePrefix", length: 1...64, pattern: .name)
        let states = ["STARTING", "RUNNING", "CANCELLING", "COMPLETED", "CANCELLED", "FAILED"]
        let state = checker.string("State", oneOf: states)
        let source = checker.string("EventSourceArn", length: 1...1_600, pattern: .eventSourceARN)
        let page = try Page(&checker)
        try checker.finish()
        try authorizeWithoutResource(call, "events:ListReplays")
        guard [prefix, state, source].count(where: { $0 != nil }) <= 1 else {
            throw .validation(
                "At most one filter is allowed for ListReplays. Use either : State, EventSourceArn, or NamePrefix."
            )
        }
        let replay = { [router] (name: String) -> Replay? in
            router.replays[ReplayAddress(region: call.region, account: call.caller.account, name: name)]
        }
        var names = router.replays.names(of: call.caller.account, region: call.region)
        if state != nil || source != nil {
            names = names.filter { name in
                let found = replay(name)
                return found?.state.rawValue == state ?? found?.state.rawValue
                    && found?.request.archive.arn == source ?? found?.request.archive.arn
            }
        }
        let (shown, token) = page.cut(names, prefix: prefix)
        let items = shown.compactMap { name in replay(name).map { JSONValue.object($0.summary(name)) } }
        var output: JSONObject = ["Replays": .array(items)]
        output.put("NextToken", token)
        return output
    }
}

/// The members of StartReplay besides the name.
private struct ReplayMembers {
    var source = ""
    var bus = ""
    private var rules: [String] = []
    private var description: String?
    private var from = Timestamp.zero
    private var before = Timestamp.zero

    init() {}

    init(_ checker: inout ConstraintChecker) {
        description = checker.string("Description", length: 0...512)
        source = checker.string("EventSourceArn", required: true, length: 1...1_600, pattern: .eventSourceARN) ?? ""
        from = checker.time("EventStartTime", required: true) ?? .zero
        before = checker.time("EventEndTime", required: true) ?? .zero
        var destination = (bus: "", rules: [String]())
        let found = checker.object("Destination") { checker in
            destination.bus = checker.string("Arn", required: true, length: 1...1_600) ?? ""
            destination.rules = checker.strings("FilterArns", element: 1...1_600) ?? []
        }
        if found == nil { _ = checker.object("Destination", required: true) }
        (bus, rules) = destination
    }

    func archive() throws(AWSError) -> ArchiveAddress {
        guard let archive = ArchiveAddress(arn: source) else {
            throw .validation("Parameter EventSourceArn is not valid. Reason: Must contain an archive ARN.")
        }
        return archive
    }

    /// The request, whose times are whole seconds.
    func request(_ archive: ArchiveAddress) throws(AWSError) -> ReplayRequest {
        guard let bus = BusAddress(arn: bus) else {
            throw .validation("Parameter Destination.Arn is not valid. Reason: Must contain an event bus ARN.")
        }
        guard rules.allSatisfy({ ARN.ofResource($0) != nil }) else {
            let reason = "Provided Arn is not in correct format."
            throw .validation("Parameter Destination.FilterArns is not valid. Reason: \(reason)")
        }
        let second = { (time: Timestamp) in Timestamp(milliseconds: time.seconds * 1_000) }
        var request = ReplayRequest(archive: archive, from: second(from), before: second(before), bus: bus)
        request.rules = rules
        request.description = description
        return request
    }
}

extension Replay {
    /// What ListReplays shows of a replay.
    fileprivate func summary(_ name: String) -> JSONObject {
        var output: JSONObject = ["ReplayName": .string(name), "EventSourceArn": .string(request.archive.arn)]
        output.put("State", state.rawValue)
        output.put("StateReason", stateReason)
        output.put("EventStartTime", request.from.jsonSeconds)
        output.put("EventEndTime", request.before.jsonSeconds)
        output.put("EventLastReplayedTime", lastReplayed?.jsonSeconds)
        output.put("ReplayStartTime", created.jsonSeconds)
        output.put("ReplayEndTime", ended?.jsonSeconds)
        return output
    }

    fileprivate func details(_ address: ReplayAddress) -> JSONObject {
        var output = summary(address.name)
        output.put("ReplayArn", address.arn)
        output.put("Description", request.description)
        var destination: JSONObject = ["Arn": .string(request.bus.arn)]
        if !request.rules.isEmpty { destination["FilterArns"] = .array(request.rules.map(JSONValue.string)) }
        output.put("Destination", JSONValue.object(destination))
        return output
    }
}
