import EventModel
import Router

/// A step of a cause's advice that a client can take through the API, with the caller's own permissions.
struct Remedy: Sendable, Equatable {
    enum Action: String, Sendable {
        /// About a bus.
        case createBus, acceptSource, createRule, sendAgain
        /// About a rule.
        case enableRule, editPattern, addTarget, editTarget
        /// About a queue; `allowRule` also about a function.
        case createQueue, allowRule, redrive, moveBack
        /// About an event.
        case explain
    }

    /// The letters of one event.
    enum Selection: Sendable, Equatable {
        case event(String)
        /// For a letter that does not contain the event.
        case letter(String)

        /// The fields of a request for letters.
        var json: JSONValue {
            switch self {
            case .event(let id): .object(["eventIds": .array([.string(id)])])
            case .letter(let id): .object(["ids": .array([.string(id)])])
            }
        }
    }

    var action: Action
    /// The ARN of the resource that the action is about, or the id of the event.
    var resource: String
    /// For `allowRule` and `redrive`, the ARN of the rule.
    var rule: String?
    /// For `editTarget`, the id of the target.
    var target: String?
    /// For `redrive`, which letters.
    var selection: Selection?

    var json: JSONValue {
        var object: JSONObject = ["action": .string(action.rawValue), "resource": .string(resource)]
        object["rule"] = rule.map(JSONValue.string)
        object["target"] = target.map(JSONValue.string)
        object["selection"] = selection?.json
        return .object(object)
    }
}

extension EventStory.Cause {
    /// Adds a remedy, unless the history lacks its resource.
    func offering(_ action: Remedy.Action, _ resource: String?, rule: String? = nil, target: String? = nil) -> Self {
        var cause = self
        if let resource {
            cause.remedies.append(Remedy(action: action, resource: resource, rule: rule, target: target))
        }
        return cause
    }

    /// Ends the advice with a redrive of this event alone. It names the ARN, because other accounts may use the queue's name.
    func offeringToRedrive(
        _ letter: PlacedMessage,
        of rule: EventStory.RulePart?,
        _ arrival: EventStory.Arrival
    ) -> Self {
        var cause: Self = self
        // A story that was asked for by a reference lacks the ID, and its letter may be in another cell or under a disabled key.
        guard letter.letterID != nil || EventStory.isID(arrival.id) else {
            cause.guidance =
                "\(prose: guidance.sentence) Then find its letter, and redrive that with \(code: "--id"): "
                + "\(command: "busbar dlq peek \(letter.queue)")"
            return cause
        }
        var remedy: Remedy = Remedy(action: .redrive, resource: letter.queue)
        var command: String = "busbar dlq redrive \(letter.queue)"
        if let id = letter.letterID {
            remedy.selection = .letter(id)
            command += " --id \(id)"
        } else {
            remedy.selection = .event(arrival.id)
            if let rule, let arn = arrival.arn(of: rule) {
                remedy.rule = arn
                command += " --rule \(rule.name)"
            }
            command += " --event \(arrival.id)"
        }
        cause.guidance = "\(prose: guidance.sentence) Then send the event there again: \(command: command)"
        cause.remedies.append(remedy)
        return cause
    }

    func offeringToEdit(_ target: EventStory.TargetPart, _ rule: EventStory.RulePart, _ arrival: EventStory.Arrival)
        -> Self
    {
        offering(.editTarget, arrival.arn(of: rule), target: target.id)
    }

    /// Only buses and queues can be made from a name alone.
    func offeringToCreate(_ target: EventStory.TargetPart) -> Self {
        if BusAddress(arn: target.arn) != nil { return offering(.createBus, target.arn) }
        return ARN(target.arn)?.service == "sqs" ? offering(.createQueue, target.arn) : self
    }
}

extension EventStory.Arrival {
    /// Nil for a message from another cell, and if the history lacks the bus.
    var busARN: String? { BusAddress(arn: bus) == nil ? nil : bus }

    /// The subscriber that has read the event from the retained bus in ``sender``; nil for an arrival on a classic bus.
    package var subscriber: SubscriberARN? { SubscriberARN(bus) }

    func arn(of rule: EventStory.RulePart) -> String? {
        rule.name == EventStory.RulePart.deleted ? nil : BusAddress(arn: bus)?.ruleARN(rule.name)
    }
}
