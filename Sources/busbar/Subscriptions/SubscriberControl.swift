import EventModel
import Foundation
import RetainedModel
import SansIO
import StackCalls

/// The commands on a subscriber of a retained bus, whoever has created it.
struct SubscriberControl {
    let parts: SubscriberParts
    /// Nil if the account has no subscriber of that name.
    let arn: SubscriberARN?

    /// How long a deletion waits for the events that are on their way.
    private static let patience: Duration = .seconds(3)

    private var home: SubscriptionCalls { parts.home }
    private var absence: String { "Account \(home.account) has no subscription \(parts.name) in \(home.region)." }
    private var result: JSONObject { arn.map { ["subscriber": .string($0.description)] } ?? [:] }

    private func existing() throws(AdvisedFailure) -> JSONValue {
        guard let arn else { throw home.missing(subscription: parts.name) }
        return .string(arn.description)
    }

    /// Nil if it cannot be read, which stops no command.
    private func progress() throws -> SubscriberProgress? {
        let input: JSONObject = ["subscriber": try existing()]
        do throws(CallFailure) {
            return SubscriberProgress(try home.caller.call(.inspect, "GetSubscriberStatus", input))
        } catch {
            guard error.kind != .missing else { throw error }
            if !error.isUnavailable { home.warn("The status of the subscription is unknown: \(error.message)") }
            return nil
        }
    }

    func pause() throws {
        try home.change(.eventsV2, "UpdateSubscriber", ["SubscriberArn": try existing(), "State": "STOPPED"])
        let queue: SubscriberProgress.Queue? = try progress()?.queue
        var lines: [String] = [
            "The subscription \(parts.name) is paused. Its events wait in the bus, within its retention, until you run:",
            "  busbar subscription resume \(parts.name)",
        ]
        if let queue, queue.isPull {
            lines.append("Consumers get no further events. They can still delete or get again what they have received.")
        } else if let queue, queue.messages > 0 {
            lines.append("Consumers still get the \(ShortText.count(queue.messages, "message")) in its queue.")
        }
        home.conclude(lines: lines, result: result)
    }

    func resume() throws {
        try home.change(.eventsV2, "UpdateSubscriber", ["SubscriberArn": try existing(), "State": "RUNNING"])
        let found: JSONObject? = try home.readIfAllowed(.eventsV2, "DescribeSubscriber", ["SubscriberArn": existing()])
        let target: String? = found?["InvokeConfiguration"]?.object?["TargetArn"]?.string
        try home.concludeResuming(parts.name, to: target.map { [$0] } ?? [], result: result)
    }

    func rewind(to point: LogPoint) throws {
        var input: JSONObject = ["subscriber": try existing()]
        switch point {
        case .start: input["to"] = "start"
        case .latest: input["to"] = "latest"
        case .time: input["time"] = point.seconds
        case .sequence(let number): input["sequence"] = .integer(number)
        }
        let before: SubscriberProgress? = try progress()
        try home.change(.inspect, "RewindSubscriber", input)
        var lines: [String] = ["The subscription \(parts.name) goes on from \(point)."]
        if before?.queue?.isPull == true {
            lines.append(
                "Its queue has each event from there on once. Earlier ones stay if they were received and not deleted."
            )
        } else {
            lines.append("Events that have already failed once are still retried.")
            if let count = before?.queue?.messages, count > 0 {
                lines.append(
                    "Its queue keeps its \(ShortText.count(count, "message")), and gets the events behind them."
                )
            }
        }
        if before?.state == "paused" { lines.append("It stays paused.") }
        home.conclude(lines: lines, result: result)
    }

    /// Also removes what an interrupted `create` has left.
    func delete(yes: Bool) throws {
        var local: LocalResources?
        do throws(CallFailure) {
            if parts.localName.utf8.count <= 64 { local = try parts.readLocal(inbox: nil, rule: nil) }
        } catch {
            guard error.isUnavailable, arn != nil else { throw error }
            home.warn("If `create` has made a role or a webhook \(parts.localName), that stays: \(error.message)")
        }
        guard arn != nil || [local?.role, local?.connection, local?.destination].contains(where: parts.isOwn) else {
            return home.conclude("\(absence) Nothing was changed.")
        }
        if arn != nil {
            if !yes { try askAboutUnreadEvents() }
            try home.change(.eventsV2, "DeleteSubscriber", ["SubscriberArn": try existing()])
        }
        if let local { try parts.deleteReceiverAndRole(local) }
        home.conclude("The subscription \(parts.name) is deleted. Its queues and dead letters stay.", result: result)
    }

    /// Messages that stay in a queue with copies are not lost, so only a person at a terminal is asked about them.
    private func askAboutUnreadEvents() throws {
        let progress: SubscriberProgress? = try settledProgress()
        let unread: Int? = progress?.unread
        let copies: Int = progress?.queue.map { $0.isPull ? 0 : $0.messages } ?? 0
        var lines: [String] = []
        if let unread, unread > 0 {
            lines.append(
                "The subscription \(parts.name) has \(ShortText.count(unread, "unread event")), which it will never get."
            )
        } else if unread == nil {
            let cause: String = progress == nil ? "busbar:GetSubscriberStatus has failed" : "its lag is unknown"
            lines.append("The subscription \(parts.name) may have unread events: \(cause).")
        }
        if copies > 0 {
            lines.append("Its queue has \(ShortText.count(copies, "unread message")), which will stay there.")
        }
        let isAsked: Bool = unread != 0 || copies > 0 && isatty(STDIN_FILENO) == 1
        try Confirmation.ask(consequences: lines, question: "Delete the subscription?", yes: !isAsked || home.isDryRun)
    }

    /// On a busy bus, some events are always on their way to a receiver. They are not unread if the subscriber soon passes them.
    private func settledProgress() throws -> SubscriberProgress? {
        let deadline: ContinuousClock.Instant = .now + Self.patience
        var head: Int?
        while var found = try progress() {
            guard found.queue?.isPull != true, found.state == "running" else { return found }
            head = head ?? found.head
            if let head, found.hasPassed(head) { found.lag = 0 }
            if found.lag == 0 || .now >= deadline { return found }
            Thread.sleep(forTimeInterval: 0.1)
        }
        return nil
    }
}
