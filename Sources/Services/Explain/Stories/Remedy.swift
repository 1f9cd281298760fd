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

    var action: Action
    /// The ARN of the resource that the action is about, or the id of the event.
    var resource: String
    /// For `allowRule` and `redrive`, the ARN of the rule.
    var rule: String?
    /// For `editTarget`, the id of the target.
    var target: String?

    var json: JSONValue {
        var object: JSONObject = ["action": .string(action.rawValue), "resource": .string(resource)]
        object["rule"] = rule.map(JSONValue.string)
        object["target"] = target.map(JSONValue.string)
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

    func arn(of rule: EventStory.RulePart) -> String? {
        rule.name == EventStory.RulePart.deleted ? nil : BusAddress(arn: bus)?.ruleARN(rule.name)
    }
}
