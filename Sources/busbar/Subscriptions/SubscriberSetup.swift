import ArgumentParser
import EventModel
import RetainedModel
import SansIO
import StackCalls

/// Creates a subscription to a retained bus, or makes the calls that an existing or half-finished one lacks.
///
/// The subscriber comes last, so no event arrives before its whole path exists.
struct SubscriberSetup {
    /// Which events the subscriber reads.
    struct Source {
        let bus: RetainedBusARN
        let start: LogPoint?
        let isOrdered: Bool
    }

    private let parts: SubscriberParts
    private let source: Source
    private let choices: SubscriptionChoices
    /// The subscriber, if it exists.
    private let present: JSONObject?
    private let local: LocalResources
    private let receiver: SubscriptionReceiver
    private let letters: SubscriptionQueue?

    private var home: SubscriptionCalls { parts.home }
    private var role: SubscriptionRole { SubscriptionRole(parts: parts) }
    private var queue: SubscriptionQueue? { if case .queue(let queue) = receiver { queue } else { nil } }
    private var type: JSONValue { source.isOrdered || queue?.isFIFO == true ? "FIFO" : "UNORDERED" }

    /// Reads what exists.
    init(parts: SubscriberParts, source: Source, choices: SubscriptionChoices) throws {
        guard parts.name.isRetainedName else {
            throw ValidationError("On a retained bus, the name must begin with a letter or a digit.")
        }
        self.parts = parts
        self.source = source
        self.choices = choices
        present = try parts.find().flatMap {
            try parts.home.read(.eventsV2, "DescribeSubscriber", ["SubscriberArn": .string($0.arn.description)])
        }
        local = try parts.readLocal(inbox: nil, rule: nil)
        let former: String? = present?["OnFailureConfiguration"]?.object?["Arn"]?.string
        letters = choices.letters.value(replacing: SubscriptionQueue(arn: former, calls: parts.home))
        let target: String? = present?["InvokeConfiguration"]?.object?["TargetArn"]?.string
        let isOrdered: Bool = present.map { $0["Type"] == "FIFO" } ?? source.isOrdered
        let own = SubscriptionQueue(pullQueueOf: parts, isOrdered: isOrdered)
        // The command that has made a pull queue also makes it again after its deletion.
        let isDefault: Bool = try target == nil || target == own.arn && own.isPull() == nil
        let fallback: SubscriptionReceiver? = isDefault ? .queue(own) : nil
        receiver = try choices.receiver(replacing: target, with: fallback, besides: letters, of: parts, local)
    }

    func run() throws {
        if let present { try checkChange(of: present) }
        try parts.checkOwnership(of: local, for: receiver)
        try receiver.check(for: parts)
        if present == nil, let queue { try checkTaking(queue) }
        let arn: JSONValue?
        do { arn = try apply() } catch let failure as CallFailure { throw explained(failure) }
        if present != nil, source.start != nil {
            home.warn("The subscription exists and keeps its position. `busbar subscription rewind` moves it.")
        }
        if present?["State"] == "STOPPED" {
            home.warn("The subscription stays paused until you run `busbar subscription resume \(parts.name)`.")
        }
        try conclude(result: arn.map { ["subscriber": $0] } ?? [:])
    }

    private func conclude(result: JSONObject) throws {
        var output: JSONObject = result
        var lines: [String] = ["The subscription \(parts.name) is set up. To see its state:"]
        if let queue, try queue.isPull() == true {
            let url: String = try queue.url()
            output["queueUrl"] = .string(url)
            lines = [
                "The subscription \(parts.name) is set up. Any SQS client can consume its pull queue:", "  \(url)",
                "To print its events and take them from the queue:", "  busbar subscription read \(parts.name)",
                "To see its state:",
            ]
        }
        lines.append("  busbar subscription show \(parts.name)")
        if let days = result["subscriber"].flatMap(retentionDays(of:)) {
            output["retentionDays"] = .integer(days)
            lines.append(
                "The bus keeps events for \(ShortText.count(days, "day")). Any that you have not read by then are lost."
            )
        }
        home.conclude(lines: lines, result: output)
    }

    /// The retention that the owner has set. The subscription exists by now, so a failure is only a warning.
    private func retentionDays(of arn: JSONValue) -> Int? {
        do {
            return try home.read(.inspect, "GetSubscriberStatus", ["subscriber": arn])?["retentionDays"]?.integer
        } catch {
            home.warn("Ask the owner how long the bus keeps unread events: \(error.message)")
            return nil
        }
    }

    /// A pull queue has one subscriber, and the default never becomes a queue with copies.
    private func checkTaking(_ queue: SubscriptionQueue) throws {
        guard let isPull = try queue.isPull() else { return }
        if !isPull, queue.wantsPull {
            throw AdvisedFailure(
                "Account \(home.account) has a queue \(queue.name) that is not a pull queue.",
                "Choose another name, or add --queue \(queue.name) to fill it with copies. Nothing was changed."
            )
        }
        guard isPull, let other = try home.ownSubscribers().first(where: { $0.target == queue.arn }) else { return }
        throw AdvisedFailure(
            "The pull queue \(queue.name) belongs to the subscription \(other.arn.name), and can have no second one.",
            "Choose another \(queue.wantsPull ? "name" : "queue"). Nothing was changed."
        )
    }

    private func explained(_ failure: CallFailure) -> AdvisedFailure {
        let (bus, removal): (RetainedBusARN, String) = (
            source.bus, "  busbar subscription delete \(parts.name) --bus \(source.bus)"
        )
        guard failure.isDeniedByResource, bus.account != home.account else {
            return AdvisedFailure(
                failure.description,
                "Fix the cause and repeat the command, or remove the subscription with:",
                removal
            )
        }
        return AdvisedFailure(
            failure.message,
            "Check the ARN of the bus. If it is right, ask its owner, account \(bus.account), to run:",
            "  busbar subscription allow \(bus) --account \(home.account)",
            "Then repeat the command, or remove what it has made with:",
            removal
        )
    }

    /// A subscriber keeps its bus, its target and its type.
    private func checkChange(of present: JSONObject) throws(AdvisedFailure) {
        let target: String = present["InvokeConfiguration"]?.object?["TargetArn"]?.string ?? ""
        let again: String = "Choose another name, or delete it and create it again with --from. Nothing was changed."
        guard parts.isOwn(present) else {
            throw AdvisedFailure(
                "Account \(home.account) has a subscriber \(parts.name) that this command has not created.",
                "Choose another name. Nothing was changed."
            )
        }
        let obstacle: String
        if present["Revoked"] == true {
            obstacle = "was revoked by the owner of its bus"
        } else if present["EventBusArn"] != .string(source.bus.description) {
            obstacle = "reads another bus, \(present["EventBusArn"]?.string ?? "")"
        } else if receiver.arn(for: parts, local) != target {
            obstacle = "delivers to \(target), and cannot change its receiver"
        } else if source.isOrdered, present["Type"] != type {
            obstacle = "was created without --ordered, which cannot change"
        } else {
            return
        }
        throw AdvisedFailure("The subscription \(parts.name) \(obstacle).", again)
    }

    /// Returns the ARN of the subscriber; nil in the dry run of a new one.
    private func apply() throws -> JSONValue? {
        let prepared: SubscriptionReceiver.Prepared = try receiver.prepare(for: parts, local)
        try letters?.createIfMissing()
        let grants: [JSONValue] = try prepared.grants + (letters?.grants() ?? [])
        let held: [JSONValue] = try role.put(local.role, adding: grants, usedIf: parts.fromItsSubscriber)
        let arn: JSONValue? =
            if let present { try update(present) } else { try create(target: prepared.target["Arn"] ?? .null) }
        try parts.prune(held, keeping: grants)
        try receiver.deleteLeftovers(of: parts, local)
        return arn
    }

    private func create(target: JSONValue) throws(CallFailure) -> JSONValue? {
        var input: JSONObject = [
            "Name": .string(parts.name), "EventBusArn": .string(source.bus.description), "Description": parts.mark,
            "Type": type, "InvokeConfiguration": .object(["TargetArn": target, "RoleArn": .string(parts.roleARN)]),
        ]
        // The receiver gets one event and not an array, as from a classic bus.
        if queue == nil { input["BatchConfiguration"] = .object(["MaxBatchSize": 1]) }
        let wanted: [JSONValue] = filters(replacing: [])
        if !wanted.isEmpty { input["FilterConfiguration"] = .object(["Filters": .array(wanted)]) }
        input["OnFailureConfiguration"] = letters.map { .object(["Arn": .string($0.arn)]) }
        if let start = source.start, start != .latest {
            let point: JSONObject =
                switch start {
                case .start, .latest: ["PointType": "HORIZON"]
                case .time: ["PointType": "TIMESTAMP", "StartingPoint": start.seconds ?? .null]
                case .sequence(let number): ["PointType": "SEQUENCE", "StartingSequence": .integer(number)]
                }
            input = input.adding(["StartingPosition": "POINT_IN_TIME", "PointInTimeConfiguration": .object(point)])
        }
        return try home.change(.eventsV2, "CreateSubscriber", input)["SubscriberArn"]
    }

    /// Keeps what the user has added, such as a retry policy, a transformer or a filter on metadata.
    private func update(_ present: JSONObject) throws(CallFailure) -> JSONValue? {
        var input: JSONObject = ["SubscriberArn": present["SubscriberArn"] ?? .null]
        let former: [JSONValue] = present["FilterConfiguration"]?.object?["Filters"]?.array ?? []
        let wanted: [JSONValue] = filters(replacing: former)
        if !JSONValue.array(wanted).isEquivalent(to: .array(former)) {
            input["FilterConfiguration"] = .object(wanted.isEmpty ? [:] : ["Filters": .array(wanted)])
        }
        if choices.letters.isNamed, present["OnFailureConfiguration"]?.object?["Arn"]?.string != letters?.arn {
            let role: String? = present["InvokeConfiguration"]?.object?["RoleArn"]?.string
            if let letters { parts.warn(ifOtherRole: role, needs: letters.arn) }
            input["OnFailureConfiguration"] = .object(letters.map { ["Arn": .string($0.arn)] } ?? [:])
        }
        if input.members.count > 1 { try home.change(.eventsV2, "UpdateSubscriber", input) }
        return present["SubscriberArn"]
    }

    private func filters(replacing former: [JSONValue]) -> [JSONValue] {
        guard choices.pattern.isNamed else { return former }
        let own: JSONValue? = choices.pattern.value(replacing: nil).map {
            .object(["Scope": "DATA", "Pattern": .string($0)])
        }
        return (own.map { [$0] } ?? []) + former.filter { $0.object?["Scope"] != "DATA" }
    }
}
