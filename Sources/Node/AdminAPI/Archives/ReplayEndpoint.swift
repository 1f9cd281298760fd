import AWSWire
import Archiving
import Assembly
import EventModel
import EventsAPI
import NodeSupport
import Router
import SansIO

/// `/replays`, which `busbar replay` asks: POST starts a replay, and GET `/replays/REGION/ACCOUNT/NAME` shows it.
struct ReplayEndpoint {
    let node: AssembledNode
    var router: EventRouter { node.router }
    private static let form: String = "the path must be /replays/REGION/ACCOUNT/NAME"

    func serve(_ routes: AdminDispatcher) {
        routes.refuse(below: \.replay, Self.form, status: 400)
        routes.serve(\.replayStatus) { rest, reply in
            let parts = rest.split(separator: "/").map(String.init)
            guard parts.count == 3, let account = AccountID(parts[1]) else { return reply.refuse(Self.form) }
            show(ReplayAddress(region: parts[0], account: account, name: parts[2]), reply)
        }
        routes.serve(\.replay) { input, reply in
            let (replay, address) = try read(input)
            node.replays.start(replay, at: address) { result in
                switch result {
                case .success: show(address, reply)
                case .failure(let error): reply.refuse(AWSError(error).message, status: 409)
                }
            }
        }
    }

    private func read(_ input: ReplayInput) throws -> (ReplayRequest, ReplayAddress) {
        let archive = try ArchiveEndpoints.find(input.archive, in: router.catalog.state)
        let bus = try input.bus.map { try self.bus($0, archive) }
        guard let destination = bus ?? router.catalog.state.archive(archive)?.bus else {
            throw AdminRefusal("Archive \(archive.name) does not exist.")
        }
        let (from, before) = (Timestamp(milliseconds: input.from), Timestamp(milliseconds: input.before))
        var request = ReplayRequest(archive: archive, from: from, before: before, bus: destination)
        request.rules = try (input.rules ?? []).map { try rule($0, on: destination) }
        (request.pattern, request.rate, request.isDryRun) = (input.pattern, input.rate, input.dryRun == true)
        return (request, try address(input.name, archive, isDryRun: request.isDryRun))
    }

    /// The ARN of a rule. A wrong name would end a replay that nobody gets.
    private func rule(_ text: String, on bus: BusAddress) throws -> String {
        let name = text.split(separator: "/").last.map(String.init) ?? text
        let arn = bus.ruleARN(name)
        let known: [String] = router.catalog.state.ruleNames(on: bus)
        guard text == name || text == arn, known.contains(name) else {
            let near: String? = Suggestion.closest(to: String(name.prefix(64)), among: known)
            let hint: String = near.map { " Did you mean \($0)?" } ?? ""
            throw AdminRefusal("Rule \(text) does not exist on EventBus \(bus.name).\(hint)")
        }
        return arn
    }

    private func bus(_ text: String, _ archive: ArchiveAddress) throws -> BusAddress {
        guard let bus = BusAddress(reference: text, region: archive.region, account: archive.account) else {
            throw AdminRefusal("\(text) is neither the name nor the ARN of an event bus")
        }
        return bus
    }

    /// The address under a name, or under one with the time. That of a dry run has a character that no other name has.
    private func address(_ name: String?, _ archive: ArchiveAddress, isDryRun: Bool) throws -> ReplayAddress {
        if let name, !TextPattern.name.matches(name) || name.utf8.count > 64 {
            throw AdminRefusal("the name of a replay has up to 64 letters, digits, dots, hyphens and underscores")
        }
        let time = CivilTime(router.now).iso8601Milliseconds.filter { $0.isLetter || $0.isNumber }
        let made = isDryRun ? "~\(archive.name)-\(time)" : "\(archive.name)-\(time.prefix(15))"
        return ReplayAddress(region: archive.region, account: archive.account, name: isDryRun ? made : name ?? made)
    }

    private func show(_ address: ReplayAddress, _ reply: AdminReply<ReplayView>) {
        guard let replay = node.replays[address] else {
            return reply.refuse("Replay \(address.name) does not exist.", status: 404)
        }
        var view = ReplayView(
            name: address.name,
            path: "\(AdminRoutes.shared.replayStatus.stem)\(address.region)/\(address.account)/\(address.name)",
            bus: replay.request.bus.arn,
            state: replay.state.rawValue,
            isOver: replay.state.isOver,
            percent: Int(replay.percent),
            events: Int(replay.counts.events),
            refused: Int(replay.counts.refused),
            damaged: Int(replay.counts.damaged)
        )
        (view.reason, view.time) = (replay.reason, replay.lastReplayed.map { CivilTime($0).iso8601 })
        if replay.request.isDryRun {
            view.matches = node.replays.matches(of: replay).map {
                .init(rule: $0.rule, target: $0.target ?? "", events: Int($0.events))
            }
        }
        reply.send(view)
    }
}
