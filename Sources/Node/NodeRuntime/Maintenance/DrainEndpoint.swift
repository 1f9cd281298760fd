import EventModel
import Logging
import Queues
import Router
import SansIO
import Transport

/// `/drain`: GET tells what still waits on the node, and POST with `{"drain": true}` or `{"drain": false}` changes whether the node
/// takes anything new. `/drain/cell` does the same, and a leader also stores it for its successors. `/drain/node` belongs here only
/// for a lone node.
final class DrainEndpoint {
    private let router: EventRouter
    /// The connections to other nodes; nil without a cluster.
    private let links: PeerLinks?
    private let log: Logger
    /// Nil for a lone node.
    private var stored: StoredDrain?
    /// The most targets in an answer.
    private static let shownTargets = 1_000
    /// The most lines about targets, and about accounts.
    private static let shownLines = 20

    init(router: EventRouter, links: PeerLinks?, log: Logger) {
        self.router = router
        self.links = links
        self.log = log
    }

    /// Continues the drain of the cell on a new leader.
    func resume(_ stored: StoredDrain) {
        self.stored = stored
        if stored.isSet { change(true) }
    }

    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        let path = request.target.prefix { $0 != "?" }
        guard stored == nil || path != "/drain/node" else {
            return MaintenanceEndpoints.refuse(
                "this member's version cannot be drained alone; it may stop without",
                status: 409,
                reply
            )
        }
        guard request.method == "POST" else { return sendView(reply) }
        guard let drain = Self.wish(of: request, reply) else { return }
        guard let stored, drain ? path == "/drain/cell" : stored.isSet else {
            change(drain)
            return sendView(reply)
        }
        stored.set(drain) { [self] error in
            if let error {
                return MaintenanceEndpoints.refuse("the change cannot be stored: \(error)", status: 503, reply)
            }
            change(drain)
            sendView(reply)
        }
    }

    /// Whether a POST starts or ends the drain. For a malformed one, it sends the refusal and returns nil.
    static func wish(of request: HTTPRequest, _ reply: any HTTPReply) -> Bool? {
        if let drain = request.jsonBody?["drain"]?.bool { return drain }
        MaintenanceEndpoints.refuse(
            #"the body must be {"drain": true} or {"drain": false}, sent as application/json"#,
            reply
        )
        return nil
    }

    private func sendView(_ reply: any HTTPReply) {
        var view = Self.view(router, router.queues.messages)
        if let stored { (view["scope"], view["survivesFailover"]) = ("cell", .bool(stored.isSet)) }
        reply.send(AdminResponse.json(view))
    }

    private func change(_ drain: Bool) {
        if router.isDraining != drain {
            let text =
                drain ? "draining: new events and messages are refused" : "new events and messages are taken again"
            log.notice("\(text)")
        }
        router.isDraining = drain
        guard drain else { return }
        // Whoever asks again wants waiting deliveries to be attempted again.
        links?.reconnectSoon()
        router.retryEverything()
    }

    static func view(_ router: EventRouter, _ messages: [AccountID: UInt64]) -> JSONObject {
        let targets = router.waitingTargets
        let count = targets.reduce(0) { $0 + $1.fresh + $1.parked }
        let isDone = count == 0 && !router.isWriting
        let accounts = messages.sorted { $0.key < $1.key }
        var lines = first(targets.lazy.map(line), of: "targets")
        lines += first(accounts.lazy.map { "\(plural($1, "message")) in the queues of account \($0)" }, of: "accounts")
        lines.append(conclusion(isDraining: router.isDraining, isDone: isDone, count, hasMessages: !messages.isEmpty))
        return [
            "draining": .bool(router.isDraining), "done": .bool(isDone), "deliveries": .integer(count),
            "targets": .array(targets.prefix(shownTargets).map(json)),
            "messages": .array(
                accounts.map { .object(["account": .string($0.description), "messages": .integer($1)]) }
            ),
            "lines": .array(lines.map(JSONValue.string)),
        ]
    }

    private static func first(_ lines: some Collection<String>, of what: String) -> [String] {
        let others = lines.count - shownLines
        return lines.prefix(shownLines) + (others > 0 ? ["... and \(others) more \(what)"] : [])
    }

    private static func json(_ target: EventRouter.WaitingTarget) -> JSONValue {
        var object: JSONObject = [
            "target": .string(target.target), "rule": .string(target.rule), "new": .integer(target.fresh),
            "retrying": .integer(target.parked),
        ]
        if let trouble = target.trouble { object["trouble"] = .string(trouble) }
        return .object(object)
    }

    private static func line(_ target: EventRouter.WaitingTarget) -> String {
        let what = "\(plural(target.fresh + target.parked, "delivery", "deliveries")) to \(target.target)"
        return "\(what), \(target.parked) in the retry queue" + (target.trouble.map { "; \($0)" } ?? "")
    }

    private static func conclusion(isDraining: Bool, isDone: Bool, _ count: UInt64, hasMessages: Bool) -> String {
        guard isDraining else { return "The node is not draining: it takes new events and messages." }
        guard isDone else {
            return
                "\(plural(count, "delivery waits", "deliveries wait")). The node may stop now: they stay on its disk, and go on "
                + "when it starts again."
        }
        let rest = hasMessages ? " The messages stay on its disk until consumers take them." : ""
        return "Nothing waits for delivery. The node may stop." + rest
    }

    private static func plural(_ count: UInt64, _ one: String, _ many: String? = nil) -> String {
        "\(count) \(count == 1 ? one : many ?? one + "s")"
    }
}
