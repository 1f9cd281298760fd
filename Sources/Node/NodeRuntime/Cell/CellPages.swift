import Consensus
import EventModel
import NodeSettings
import Replication
import SansIO

/// What each member of a cell answers itself on the admin address. Belongs to the shard.
///
/// - `GET /cell` tells what the member knows, and `GET /cell/members` the same of the active member, which probes the others first.
/// - `POST /cell/members` adds or removes a member, and `POST /cell/hand-over` makes another one active. Only the active member answers
///   these.
/// - `/livez`, `/readyz` and `/metrics`, as long as the node's own endpoints do not.
final class CellPages {
    /// Adds what else a standby knows to its metrics, such as its certificates.
    var addMetrics: ((inout MetricsPage) -> Void)?
    /// Answers for this member's own store.
    var store: StoreEndpoints?
    /// Whether the cell refuses new events; nil on a standby.
    var isDraining: () -> Bool? = { nil }

    private let control: any CellControl
    private let clock: any ClockPort
    private let isServing: () -> Bool

    /// The command that asks does not wait for much longer.
    private static let patience = Duration.seconds(20)

    /// - Parameters:
    ///   - control: the member.
    ///   - clock: the time of the shard.
    ///   - isServing: whether the node's own endpoints answer ``answer(_:_:)`` leaves to them, because the member is active.
    init(_ control: any CellControl, clock: any ClockPort, isServing: @escaping () -> Bool) {
        self.control = control
        self.clock = clock
        self.isServing = isServing
    }

    /// Answers a request; false if the node itself or the active member has to.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        if store?.answer(request, reply) == true { return true }
        let status = control.status
        let path = request.target.prefix { $0 != "?" }
        switch (request.method, path) {
        case ("GET", "/cell"): sendStatus(reply)
        case ("GET", "/cell/members") where status.isActive: control.probe { [self] in sendStatus(reply) }
        case ("POST", "/cell/members") where status.isActive: changeMembers(request, status, reply)
        case ("POST", "/cell/hand-over") where status.isActive:
            control.probe { [self] in handOver(request, control.status, reply) }
        case ("GET", _), ("HEAD", _): return answerHealth(path, status, reply)
        default: return false
        }
        return true
    }

    private func sendStatus(_ reply: any HTTPReply) {
        var view = control.status.json
        view["draining"] = isDraining().map(JSONValue.bool)
        view["serving"] = .bool(isServing())
        reply.send(AdminResponse.json(view))
    }

    private func answerHealth(_ path: Substring, _ status: CellStatus, _ reply: any HTTPReply) -> Bool {
        guard ["/livez", "/readyz", "/metrics"].contains(path), !isServing() else { return false }
        switch path {
        case "/livez": reply.send(AdminResponse.text(200, "ok\n"))
        case "/readyz":
            let reason = status.reasonNotReady
            reply.send(AdminResponse.text(reason == nil ? 200 : 503, (reason ?? "ok") + "\n"))
        default:
            var page = MetricsPage()
            page.add(status)
            addMetrics?(&page)
            page.add(ProcessFigures.current())
            reply.send(page.response)
        }
        return true
    }

    private func changeMembers(_ request: HTTPRequest, _ status: CellStatus, _ reply: any HTTPReply) {
        let body = request.jsonBody
        if let name = body?["remove"]?.string, body?.members.count == 1 { return remove(name, status, reply) }
        if let member = body?["add"]?.object, body?.members.count == 1, let name = member["name"]?.string,
            let address = member["address"]?.string
        {
            return add(name, address, status, reply)
        }
        let text =
            #"the body must be {"add": {"name": NAME, "address": HOST:PORT}} or {"remove": NAME}, sent as application/json"#
        MaintenanceEndpoints.refuse(text, reply)
    }

    private func add(_ name: String, _ address: String, _ status: CellStatus, _ reply: any HTTPReply) {
        guard NodeIdentity(authority: "d", cell: "c", node: name) != nil else {
            return MaintenanceEndpoints.refuse("'\(name)' is no name of a node", reply)
        }
        guard let endpoint = NodeEndpoint(text: address) else {
            let text = "'\(address)' is no address of a peer listener, which looks like 10.0.0.4:7401"
            return MaintenanceEndpoints.refuse(text, reply)
        }
        if let member = status.members.first(where: { $0.member.name == name || $0.member.endpoint == endpoint })?
            .member
        {
            let text =
                "\(member.name) at \(member.endpoint) is a member already; remove it first if its machine is another one"
            return MaintenanceEndpoints.refuse(text, status: 409, reply)
        }
        let member = CellSettings.Member(name: name, endpoint: endpoint)
        control.add(member, completion: completion("\(name) is a member now.", "\(name) is being added.", reply))
    }

    private func remove(_ name: String, _ status: CellStatus, _ reply: any HTTPReply) {
        guard isMember(name, of: status, reply) else { return }
        guard name != status.active else {
            let text = "\(name) is the leader; hand over first, with busbar cell hand-over"
            return MaintenanceEndpoints.refuse(text, status: 409, reply)
        }
        if let reason = status.needFor(name) { return MaintenanceEndpoints.refuse(reason, status: 409, reply) }
        control.remove(
            name,
            completion: completion("\(name) is no longer a member.", "\(name) is being removed.", reply)
        )
    }

    private func handOver(_ request: HTTPRequest, _ status: CellStatus, _ reply: any HTTPReply) {
        guard let body = request.jsonBody,
            body.members.isEmpty || body.members.count == 1 && body["to"]?.string != nil
        else {
            return MaintenanceEndpoints.refuse(#"the body must be {"to": NAME} or {}, sent as application/json"#, reply)
        }
        let name = body["to"]?.string
        if let name {
            guard isMember(name, of: status, reply) else { return }
            guard name != status.active else {
                return MaintenanceEndpoints.refuse("\(name) is already the leader", status: 409, reply)
            }
        }
        let heirs = status.members.filter { !$0.isActive && $0.member.votes && (name == nil || name == $0.member.name) }
        guard heirs.contains(where: { status.objection(to: $0) == nil }) else {
            let reason = heirs.compactMap { heir in status.objection(to: heir).map { "\(heir.member.name) \($0)" } }
            let text =
                reason.isEmpty ? "no other member could become the leader yet" : reason.joined(separator: ", and ")
            return MaintenanceEndpoints.refuse(text, status: 409, reply)
        }
        control.handOver(to: name) { problem in
            if let problem { return MaintenanceEndpoints.refuse(problem, status: 409, reply) }
            let text = "\(name ?? "Another member") is asked to become the leader."
            reply.send(AdminResponse.json(["done": false, "text": .string(text)]))
        }
    }

    private func isMember(_ name: String, of status: CellStatus, _ reply: any HTTPReply) -> Bool {
        let names = status.members.map(\.member.name)
        if names.contains(name) { return true }
        let text = "the cell has no member \(name); its members are \(names.joined(separator: ", "))"
        MaintenanceEndpoints.refuse(text, status: 404, reply)
        return false
    }

    /// Answers when a change is done, or after a while that it is under way. A new member may have to fetch everything first.
    private func completion(_ done: String, _ begun: String, _ reply: any HTTPReply) -> (String?) -> Void {
        let timer = clock.schedule(after: Self.patience) {
            reply.send(AdminResponse.json(["done": false, "text": .string(begun)]))
        }
        return { [clock] problem in
            clock.cancel(timer)
            if let problem { return MaintenanceEndpoints.refuse(problem, status: 409, reply) }
            reply.send(AdminResponse.json(["done": true, "text": .string(done)]))
        }
    }
}

extension CellStatus {
    /// Why the member cannot answer requests or pass them on; nil if it can.
    fileprivate var reasonNotReady: String? {
        if isActive { return "taking over" }
        guard members.isEmpty || members.contains(where: { $0.member.name == node }) else {
            return "this node was removed from the cell"
        }
        if active != nil { return nil }
        return obstacle ?? "the cell has no leader"
    }
}
