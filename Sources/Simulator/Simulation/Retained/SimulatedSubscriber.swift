import AWSWire
import Assembly
import EventModel
import Queues
import Router
import SansIO
import Subscribers

/// A team with one subscriber and its queue. It makes one change at a time, and repeats it until it has succeeded.
final class SimulatedSubscriber {
    private enum Change {
        case createQueue
        case subscribe
        case pause
        case resume
        case rewind
        /// By the owner.
        case revoke
    }

    let terms: RetainedChecker.Terms
    private let bus: String
    private let cells: RetainedCells
    private let checker: RetainedChecker
    private let index: Int
    private let queue: QueueKey
    private var generator: SeededGenerator
    private var pullConsumers: PullConsumers?
    private var arn: SubscriberARN?
    private var change: Change? = .createQueue
    private var (isCalling, isConsuming, isPaused, hasEnded): (Bool, Bool, Bool, Bool) = (false, false, false, false)
    /// The ticks for which the consumer stays away.
    private var absence: Int = 0

    init(_ terms: RetainedChecker.Terms, bus: String, _ cells: RetainedCells, _ checker: RetainedChecker, seed: UInt64)
    {
        (self.terms, self.bus, self.cells, self.checker) = (terms, bus, cells, checker)
        index = checker.willSubscribe(terms)
        let name: String = "s\(index)\(terms.isOrdered ? ".fifo" : "")"
        queue = QueueKey(region: CellPlan.region, account: terms.account, name: name)
        generator = SeededGenerator(seed: seed)
        guard let pull = checker.pullQueues[index] else { return }
        pullConsumers = PullConsumers(of: queue, cells, pull, seed: generator.next())
    }

    var isSettled: Bool { change == nil }
    var isBeingRevoked: Bool { change == .revoke }

    func isWithdrawn() { checker.stopped(index, by: .withdrawn, at: cells.world.steadyElapsed) }

    func willBeAllowed() { checker.willEnd(.withdrawn, of: index) }

    func tick(isActive: Bool, mayChange: Bool, mayBeRevoked: Bool) {
        absence = isActive ? max(absence - 1, generator.chance(0.005) ? generator.below(100) : 0) : 0
        if arn != nil {
            pullConsumers?.tick(isActive: isActive)
            if absence == 0, !terms.pulls { consume() }
        }
        guard mayChange, !isCalling else { return }
        if change == nil, !hasEnded { change = draw(isActive: isActive, mayBeRevoked: mayBeRevoked) }
        guard let change else { return }
        isCalling = true
        perform(change) { [self] hasSucceeded in
            isCalling = false
            if hasSucceeded { self.change = change == .createQueue ? .subscribe : nil }
        }
    }

    private func draw(isActive: Bool, mayBeRevoked: Bool) -> Change? {
        if isPaused, isActive, generator.chance(0.001) {
            // It stays paused for ever, which must not matter to the others.
            hasEnded = true
            checker.release(index)
            return nil
        }
        if isPaused, !isActive || generator.chance(0.03) { return .resume }
        guard isActive else { return nil }
        if !isPaused, generator.chance(0.005) { return .pause }
        if generator.chance(0.002) { return .rewind }
        return mayBeRevoked && generator.chance(0.0005) ? .revoke : nil
    }

    private func perform(_ change: Change, completion: @escaping (Bool) -> Void) {
        func call(_ name: String, _ input: JSONObject, by: AccountID, then succeed: @escaping (JSONObject) -> Void) {
            cells.call(name, input, by: by) { result in
                guard case .success(let output)? = result else { return completion(false) }
                succeed(output)
                completion(true)
            }
        }
        let name: JSONValue = .string(arn?.description ?? "")
        switch change {
        case .createQueue:
            let attributes: JSONValue = .object(terms.isOrdered ? ["FifoQueue": "true"] : [:])
            var input: JSONObject = ["QueueName": .string(queue.name), "Attributes": attributes]
            if terms.pulls { input["tags"] = .object(["busbar:pull": "true"]) }
            call("sqs:CreateQueue", input, by: terms.account) { _ in }
        case .subscribe:
            call("eventbridgev2:CreateSubscriber", definition, by: terms.account) { [self] output in
                arn = output["SubscriberArn"]?.string.flatMap { SubscriberARN($0) }
                checker.subscribed(index)
            }
        case .pause, .resume:
            if change == .resume { checker.willEnd(.paused, of: index) }
            let input: JSONObject = ["SubscriberArn": name, "State": change == .pause ? "STOPPED" : "RUNNING"]
            call("eventbridgev2:UpdateSubscriber", input, by: terms.account) { [self] _ in
                isPaused = change == .pause
                if isPaused { checker.stopped(index, by: .paused, at: cells.world.steadyElapsed) }
            }
        case .rewind: rewind(completion: completion)
        case .revoke:
            hasEnded = true
            checker.release(index)
            call("eventbridgev2:RevokeResource", ["Arn": name], by: cells.owner) { [self] _ in
                checker.stopped(index, by: .revoked, at: cells.world.steadyElapsed)
            }
        }
    }

    private func rewind(completion: @escaping (Bool) -> Void) {
        guard let arn, cells.home(of: terms.account) != nil else { return completion(false) }
        let succeed: () -> Void = checker.willRewind(index)
        let endPull: ((Bool) -> Void)? = checker.pullQueues[index]?.willRewind()
        cells.perform(for: terms.account) { parts, end in
            parts.subscribers.rewind(arn, to: .horizon) { result in
                if case .success = result { end(true) } else { end(false) }
            }
        } completion: { (hasSucceeded: Bool?) in
            if hasSucceeded == true { succeed() }
            endPull?(hasSucceeded == true)
            // Each attempt may repeat the events, so a failed one is not made again.
            completion(true)
        }
    }

    private var definition: JSONObject {
        let role: String = "arn:aws:iam::\(terms.account):role/forwarder"
        var input: JSONObject = [
            "Name": .string("s\(index)"), "ClientToken": .string("token-of-subscriber-\(index)"),
            "EventBusArn": .string(bus), "Type": terms.isOrdered ? "FIFO" : "UNORDERED",
            "InvokeConfiguration": .object(["RoleArn": .string(role), "TargetArn": .string(queue.description)]),
            "Transformer": .object(["Type": "WITH_METADATA"]),
        ]
        if let kind = terms.kind {
            let filter: JSONObject = ["Scope": "DATA", "Pattern": .string(#"{"detail":{"kind":[\#(kind)]}}"#)]
            input["FilterConfiguration"] = .object(["Filters": .array([.object(filter)])])
        }
        if terms.startsInThePast {
            input["StartingPosition"] = "POINT_IN_TIME"
            input["PointInTimeConfiguration"] = .object(["PointType": "HORIZON"])
        }
        return input
    }

    /// Empties the queue.
    private func consume() {
        guard !isConsuming else { return }
        isConsuming = true
        let request: QueueReceive = QueueReceive(limit: 10, visibilityTimeout: .seconds(10), wait: .zero)
        cells.perform(for: terms.account) { [self] parts, end in
            _ = parts.router.queues.receive(request, from: queue) { [self, weak parts] result in
                guard case .success(let messages) = result, !messages.isEmpty, let parts else { return end(false) }
                for message in messages { checker.saw(message.content.body, as: message.content.id, by: index) }
                parts.router.queues.delete(messages.map(\.key), from: queue) { result in
                    if case .success = result { end(true) } else { end(false) }
                }
            }
        } completion: { [self] (hasMore: Bool?) in
            isConsuming = false
            checker.deleted(by: index, isConfirmed: hasMore == true)
            if hasMore == true { consume() }
        }
    }
}
