import AWSWire
import Archiving
import EventModel
import EventsAPI
import Router
import SansIO

/// `/replays`, which `busbar replay` asks: POST starts a replay, and GET `/replays/REGION/ACCOUNT/NAME` shows it.
struct ReplayEndpoint {
    let router: EventRouter
    private static let path = "/replays"

    /// Answers a request for one of these paths; false for any other path.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard request.target == Self.path || request.target.hasPrefix("\(Self.path)/") else { return false }
        guard request.method == "POST" else {
            let parts = request.target.split(separator: "/").dropFirst().map(String.init)
            guard parts.count == 3, let account = AccountID(parts[1]) else {
                MaintenanceEndpoints.refuse("the path must be \(Self.path)/REGION/ACCOUNT/NAME", reply)
                return true
            }
            show(ReplayAddress(region: parts[0], account: account, name: parts[2]), reply)
            return true
        }
        do throws(ReplayFault) {
            let (replay, address) = try read(request.jsonBody)
            router.replays.start(replay, at: address) { result in
                switch result {
                case .success: show(address, reply)
                case .failure(let error): MaintenanceEndpoints.refuse(AWSError(error).message, status: 409, reply)
                }
            }
        } catch {
            MaintenanceEndpoints.refuse(error.text, reply)
        }
        return true
    }

    private func read(_ body: JSONObject?) throws(ReplayFault) -> (ReplayRequest, ReplayAddress) {
        guard let body, let text = body["archive"]?.string, let from = body["from"]?.integer,
            let before = body["before"]?.integer
        else {
            throw ReplayFault(
                #"the body must be {"archive": ARCHIVE, "from": MILLISECONDS, "before": MILLISECONDS}, sent as application/json"#
            )
        }
        let archive = try ArchiveEndpoints.find(text, in: router.catalog.state)
        let bus = try body["bus"]?.string.map { (text) throws(ReplayFault) in try self.bus(text, archive) }
        guard let destination = bus ?? router.catalog.state.archive(archive)?.bus else {
            throw ReplayFault("Archive \(archive.name) does not exist.")
        }
        var request = ReplayRequest(
            archive: archive,
            from: Timestamp(milliseconds: Int64(from)),
            before: Timestamp(milliseconds: Int64(before)),
            bus: destination
        )
        for rule in (body["rules"]?.array ?? []).compactMap(\.string) {
            request.rules.append(try self.rule(rule, on: destination))
        }
        request.pattern = body["pattern"]?.string
        request.rate = body["rate"]?.integer
        request.isDryRun = body["dryRun"]?.bool ?? false
        return (request, try address(body["name"]?.string, archive, isDryRun: request.isDryRun))
    }

    /// The ARN of a rule. A wrong name would end a replay that nobody gets.
    private func rule(_ text: String, on bus: BusAddress) throws(ReplayFault) -> String {
        let name = text.split(separator: "/").last.map(String.init) ?? text
        let arn = bus.ruleARN(name)
        guard text == name || text == arn, router.catalog.state.ruleNames(on: bus).contains(name) else {
            throw ReplayFault("Rule \(text) does not exist on EventBus \(bus.name).")
        }
        return arn
    }

    private func bus(_ text: String, _ archive: ArchiveAddress) throws(ReplayFault) -> BusAddress {
        guard let bus = BusAddress(reference: text, region: archive.region, account: archive.account) else {
            throw ReplayFault("\(text) is neither the name nor the ARN of an event bus")
        }
        return bus
    }

    /// The address under a name, or under one with the time. That of a dry run has a character that no other name has.
    private func address(
        _ name: String?,
        _ archive: ArchiveAddress,
        isDryRun: Bool
    ) throws(ReplayFault) -> ReplayAddress {
        if let name, !TextPattern.name.matches(name) || name.utf8.count > 64 {
            throw ReplayFault("the name of a replay has up to 64 letters, digits, dots, hyphens and underscores")
        }
        let time = CivilTime(router.now).iso8601Milliseconds.filter { $0.isLetter || $0.isNumber }
        let made = isDryRun ? "~\(archive.name)-\(time)" : "\(archive.name)-\(time.prefix(15))"
        return ReplayAddress(region: archive.region, account: archive.account, name: isDryRun ? made : name ?? made)
    }

    private func show(_ address: ReplayAddress, _ reply: any HTTPReply) {
        guard let replay = router.replays[address] else {
            return MaintenanceEndpoints.refuse("Replay \(address.name) does not exist.", status: 404, reply)
        }
        var view: JSONObject = [
            "name": .string(address.name),
            "path": .string("\(Self.path)/\(address.region)/\(address.account)/\(address.name)"),
            "bus": .string(replay.request.bus.arn), "state": .string(replay.state.rawValue),
            "isOver": .bool(replay.state.isOver), "percent": .integer(replay.percent),
            "events": .integer(replay.counts.events), "refused": .integer(replay.counts.refused),
            "damaged": .integer(replay.counts.damaged),
        ]
        view["reason"] = replay.reason.map(JSONValue.string)
        view["time"] = replay.lastReplayed.map { .string(CivilTime($0).iso8601) }
        if replay.request.isDryRun { view["matches"] = .array(router.matches(of: replay).map(\.json)) }
        reply.send(AdminResponse.json(view))
    }
}

extension ReplayMatch {
    /// A row of what a dry run shows.
    fileprivate var json: JSONValue {
        .object(["rule": .string(rule), "target": .string(target ?? ""), "events": .integer(events)])
    }
}
