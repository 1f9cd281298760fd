import EventModel
import Explain
import Logging
import NodeSupport
import Queues
import Router
import StorePorts
import Transport

/// `/drain`: GET tells what still waits on the node, and POST with `{"drain": true}` or `{"drain": false}` changes whether the node
/// takes anything new. `/drain/cell` does the same, and a leader also stores it for its successors. `/drain/node` belongs here only
/// for a lone node.
package final class DrainEndpoint {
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

    package init(router: EventRouter, links: PeerLinks?, log: Logger) {
        self.router = router
        self.links = links
        self.log = log
    }

    /// Continues the drain of the cell on a new leader.
    package func resume(_ stored: StoredDrain) {
        self.stored = stored
        if stored.isSet { change(true) }
    }

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.drainStatus) { [self] in $1.send(view) }
        routes.serve(\.cellDrainStatus) { [self] in $1.send(view) }
        routes.serve(\.nodeDrainStatus) { [self] in $1.send(try alone().view) }
        routes.serve(\.drain) { [self] in set($0.drain, isLasting: false, $1) }
        routes.serve(\.drainCell) { [self] in set($0.drain, isLasting: true, $1) }
        routes.serve(\.drainNode) { [self] in try alone().set($0.drain, isLasting: false, $1) }
        routes.serve(\.drainMachine) { _, reply in
            reply.refuse("only a member of a cell, of this release, can be drained with its machine", status: 409)
        }
    }

    /// A member responds to a request about itself before this.
    private func alone() throws -> DrainEndpoint {
        if stored == nil { return self }
        throw AdminRefusal("this member's version cannot be drained alone; it may stop without", status: 409)
    }

    private func set(_ drain: Bool, isLasting: Bool, _ reply: AdminReply<DrainView>) {
        guard let stored, drain ? isLasting : stored.isSet else {
            change(drain)
            return reply.send(view)
        }
        stored.set(drain) { [self] error in
            if let error { return reply.refuse("the change cannot be stored: \(error)", status: 503) }
            change(drain)
            reply.send(view)
        }
    }

    private var view: DrainView {
        var view = Self.view(router, router.queues.messages)
        if let stored { (view.scope, view.survivesFailover) = (.cell, stored.isSet) }
        return view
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

    static func view(_ router: EventRouter, _ messages: [AccountID: UInt64]) -> DrainView {
        let targets = router.waitingTargets
        let count = targets.reduce(0) { $0 + $1.fresh + $1.parked }
        let isDone = count == 0 && !router.isWriting
        let accounts = messages.sorted { $0.key < $1.key }
        var lines = first(targets.lazy.map(line), of: "targets")
        lines += first(accounts.lazy.map { "\(plural($1, "message")) in the queues of account \($0)" }, of: "accounts")
        let kept: [KeptLetterTotal] = KeptLetterTotal.all(in: router.queues)
        lines += first(kept.lazy.map(keptLine), of: "accounts")
        lines.append(conclusion(isDraining: router.isDraining, isDone: isDone, count, hasMessages: !messages.isEmpty))
        var view = DrainView(draining: router.isDraining, done: isDone, deliveries: count, lines: lines)
        view.targets = targets.prefix(shownTargets).map(json)
        view.messages = accounts.map { .object(["account": .string($0.description), "messages": .integer($1)]) }
        view.keptLetters = kept.reduce(UInt64(0)) { $0 + $1.size.count }
        return view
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

    private static func keptLine(_ total: KeptLetterTotal) -> String {
        "\(plural(total.size.count, "kept letter")) of account \(total.account), which a drain leaves on the disk"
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
