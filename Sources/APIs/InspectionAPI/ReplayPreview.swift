import AWSWire
import Archiving
import Authorization
import EventModel
import EventsAPI
import Router
import SansIO

/// `TestReplay` counts which rules and targets of an archive's bus would get how many events.
///
/// The first call begins a dry run, and returns its name as `preview`. Calls with that name return its progress.
struct ReplayPreview {
    private typealias Call = InspectionService.Call<ArchiveAddress>

    unowned let service: InspectionService

    var operation: DeclaredOperation {
        let fields: [String] = ["archive", "from", "before", "rules", "preview", "cancel"]
        return service.operation("TestReplay", on: service.archive, fields: fields, asking: [.listTargets])
            .requiring("events:StartReplay", on: "archive") { $0.resource }
            .requiring("events:StartReplay", on: "event-bus", service.bus(of:))
            .requiring("events:ListRules", on: "event-bus", service.bus(of:))
            .run(run)
    }

    private func run(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(request.call.input)
        let name: String? = input.string("preview", length: 1...128)
        let from: Timestamp? = input.time("from", required: name == nil)
        let before: Timestamp? = input.time("before", required: name == nil)
        let rules: [String] = input.strings("rules", length: 0...2_000, element: 1...64) ?? []
        try input.finish()
        let archive: Archive = try service.decryptableArchive(request)
        if let name { return try follow(name, request, respond: respond) }
        let known: [String] = service.router.catalog.state.ruleNames(on: archive.bus)
        if let unknown = Set(rules).subtracting(known).min() {
            let hint: String = Suggestion.closest(to: unknown, among: known).map { " Did you mean \($0)?" } ?? ""
            throw AWSError(.resourceNotFound, "Rule \(unknown) does not exist on EventBus \(archive.bus.name).\(hint)")
        }
        // StartReplay takes whole seconds too.
        let (start, end): (Int64, Int64) = ((from?.seconds ?? 0) * 1_000, (before?.seconds ?? 0) * 1_000)
        var asked: ReplayRequest = ReplayRequest(
            archive: request.address,
            from: Timestamp(milliseconds: start),
            before: Timestamp(milliseconds: end),
            bus: archive.bus
        )
        (asked.rules, asked.isDryRun) = (rules.map(archive.bus.ruleARN), true)
        // No other replay has this character in its name.
        let made: String = "~\(request.call.requestID)"
        service.replays.start(asked, at: Self.address(made, request)) { result in
            respond(result.map { view($0, named: made, request) }.mapError { AWSError($0) })
        }
    }

    private func follow(_ name: String, _ request: Call, respond: @escaping Respond) throws(AWSError) {
        let address: ReplayAddress = Self.address(name, request)
        guard let replay = service.replays[address], replay.request.isDryRun, replay.request.archive == request.address,
            replay.request.bus == service.router.catalog.state.archive(request.address)?.bus
        else { throw AWSError(.resourceNotFound, "The preview has ended. Begin a new one.") }
        guard request.call.input["cancel"]?.bool == true, replay.state.isActive else {
            return respond(.success(view(replay, named: name, request)))
        }
        service.replays.cancel(address) { result in
            respond(result.map { view($0, named: name, request) }.mapError { AWSError($0) })
        }
    }

    private static func address(_ name: String, _ request: Call) -> ReplayAddress {
        ReplayAddress(region: request.address.region, account: request.address.account, name: name)
    }

    /// The fields are those of the admin API's replays.
    private func view(_ replay: Replay, named name: String, _ request: Call) -> JSONObject {
        var view: JSONObject = [
            "preview": .string(name), "bus": .string(replay.request.bus.arn), "state": .string(replay.state.rawValue),
            "isOver": .bool(replay.state.isOver), "percent": .integer(replay.percent),
            "events": .integer(replay.counts.events), "refused": .integer(replay.counts.refused),
            "damaged": .integer(replay.counts.damaged),
        ]
        view["reason"] = replay.reason.map(JSONValue.string)
        guard replay.state.isOver else { return view }
        let access: CallerAccess = service.access(of: request)
        var showsTargets: Bool = false
        let rows: [JSONValue] = service.replays.matches(of: replay).compactMap { match in
            // Each rule comes before its targets.
            if match.target == nil {
                let rule: PolicyResource = access.resource(replay.request.bus.ruleARN(match.rule))
                showsTargets = access.allows("events:ListTargetsByRule", on: rule)
            }
            guard match.target == nil || showsTargets else { return nil }
            return .object([
                "rule": .string(match.rule), "target": .string(match.target ?? ""), "events": .integer(match.events),
            ])
        }
        view["matches"] = .array(rows)
        return view
    }
}
