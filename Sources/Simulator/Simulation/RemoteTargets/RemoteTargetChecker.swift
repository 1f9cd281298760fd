import EventModel
import Queues
import Router
import SansIO
import StorePorts

/// Checks deliveries to queues and functions of other cells: every acknowledged event arrives at each target, no queue takes it
/// twice while it must remember it, and nothing arrives that is forged or that a policy refuses.
final class RemoteTargetChecker: Checker {
    /// The targets of each event.
    enum Destination: String, CaseIterable {
        case standard
        case fifo = "ordered.fifo"
        /// A queue that refuses the event, which then goes to ``letters``.
        case closed
        case letters
        case function
        /// A queue whose target names ``closed`` during a storm, and has no dead-letter queue that takes its letters.
        case mistyped
    }

    private struct Delivery: Hashable {
        var event: ForwardingRecord.Event
        var destination: Destination
    }

    let name: String = "remote targets"
    var lies: Int = 0
    var redriven: Int = 0
    private var acknowledged: Int = 0
    private var open: Set<Delivery> = []
    private var arrived: Set<Delivery> = []
    private var messages: [Delivery: (key: MessageKey, sentAt: Timestamp)] = [:]
    private var found: [String] = []

    var fingerprint: UInt64 { UInt64(acknowledged) << 32 | UInt64(arrived.count) }

    var figures: [String: Int] {
        ["acknowledged": acknowledged, "arrived": arrived.count, "lies": lies, "redriven": redriven]
    }

    func acknowledge(_ event: ForwardingRecord.Event) {
        acknowledged += 1
        for destination in Destination.allCases where destination != .closed {
            let delivery = Delivery(event: event, destination: destination)
            if !arrived.contains(delivery) { open.insert(delivery) }
        }
    }

    /// Records that the cell `keeper` has letters of a rule in a kept queue.
    func sawKept(of rule: String, in queue: QueueKey, at keeper: Int) {
        guard rule != CellPlan.bus(keeper).ruleARN("out") || queue.account != CellPlan.account(keeper) else { return }
        found.append("cell \(keeper) kept letters of \(rule) in \(queue)")
    }

    /// Records a payload at a destination that only the cell `sender` may use.
    func saw(
        _ payload: [UInt8],
        at destination: Destination,
        of sender: Int,
        as message: (key: MessageKey, sentAt: Timestamp)? = nil
    ) {
        guard let event = ForwardingWorkload.event(in: payload), event.cell == sender, destination != .closed else {
            return found.append("\(destination) took \(String(decoding: payload, as: UTF8.self)) without permission")
        }
        let delivery = Delivery(event: event, destination: destination)
        arrived.insert(delivery)
        open.remove(delivery)
        guard let message, let first = messages.updateValue(message, forKey: delivery), first.key != message.key,
            abs((message.sentAt - first.sentAt).milliseconds) < Deduplication.period.milliseconds
        else { return }
        found.append("\(destination) took event \(event.number) of cell \(event.cell) twice")
    }

    func violations(at world: World) -> [String] {
        defer { found = [] }
        return found
    }

    func violationsOnceSettled(at world: World) -> [String] {
        let missing = open.map { "event \($0.event.number) of cell \($0.event.cell) is missing at \($0.destination)" }
        return Array(missing.sorted().prefix(5))
    }
}
