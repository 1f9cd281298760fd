import EventModel
import RetainedModel
import SansIO
import StackCalls

/// The commands on a subscriber of a retained bus, whoever has created it.
struct SubscriberControl {
    let parts: SubscriberParts
    /// Nil if the account has no subscriber of that name.
    let arn: SubscriberARN?

    private var home: SubscriptionCalls { parts.home }
    private var absence: String { "Account \(home.account) has no subscription \(parts.name) in \(home.region)." }
    private var result: JSONObject { arn.map { ["subscriber": .string($0.description)] } ?? [:] }

    private func existing() throws(AdvisedFailure) -> JSONValue {
        guard let arn else { throw home.missing(subscription: parts.name) }
        return .string(arn.description)
    }

    func pause() throws {
        try home.change(.eventsV2, "UpdateSubscriber", ["SubscriberArn": try existing(), "State": "STOPPED"])
        home.conclude(
            "The subscription \(parts.name) is paused. Its events wait in the bus, within its retention, until you run:",
            "  busbar subscription resume \(parts.name)",
            result: result
        )
    }

    func resume() throws {
        try home.change(.eventsV2, "UpdateSubscriber", ["SubscriberArn": try existing(), "State": "RUNNING"])
        let found: JSONObject? = try home.readIfAllowed(.eventsV2, "DescribeSubscriber", ["SubscriberArn": existing()])
        let target: String? = found?["InvokeConfiguration"]?.object?["TargetArn"]?.string
        try home.concludeResuming(parts.name, to: target.map { [$0] } ?? [], result: result)
    }

    func rewind(to point: LogPoint) throws {
        var input: JSONObject = ["subscriber": try existing()]
        if let time = point.seconds { input["time"] = time } else { input["to"] = point == .start ? "start" : "latest" }
        try home.change(.inspect, "RewindSubscriber", input)
        home.conclude(
            "The subscription \(parts.name) goes on from \(point).",
            "Events that have already failed once are still retried.",
            result: result
        )
    }

    /// Also removes what an interrupted `create` has left.
    func delete() throws {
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
        if arn != nil { try home.change(.eventsV2, "DeleteSubscriber", ["SubscriberArn": try existing()]) }
        if let local { try parts.deleteReceiverAndRole(local) }
        home.conclude("The subscription \(parts.name) is deleted. Its queues and dead letters stay.", result: result)
    }
}
