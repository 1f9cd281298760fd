import EventModel
import StackTemplates
import Stacks

/// What the commands print with `--json`.
enum StackReport {
    static func json(_ plan: StackPlan, outputs: [StackOutput]) -> JSONValue {
        var object: JSONObject = ["name": .string(plan.name), "isEmpty": .bool(plan.isEmpty)]
        object["changes"] = .array(plan.changes.map { json($0) })
        object["unchanged"] = .integer(plan.unchangedCount)
        object["notes"] = json(plan.notes)
        object["risks"] = json(plan.risks)
        object["drift"] = .array(
            plan.leftDrift.map { (drift: StackDrift) -> JSONValue in
                .object([
                    "logicalId": .string(drift.logicalID), "properties": .array(drift.properties.map(JSONValue.string)),
                ])
            }
        )
        object["outputs"] = json(outputs)
        return .object(object)
    }

    /// The deletion of a stack that does not exist.
    static func json(missing name: String) -> JSONValue {
        var object: JSONObject = ["name": .string(name), "isEmpty": .bool(true), "unchanged": .integer(0)]
        object["changes"] = .array([])
        object["notes"] = .array([])
        object["risks"] = .array([])
        object["drift"] = .array([])
        object["outputs"] = .object(JSONObject())
        return .object(object)
    }

    static func json(_ stacks: [StackSummary]) -> JSONValue {
        let list: JSONValue = .array(stacks.map { .object(object($0)) })
        return .object(["stacks": list])
    }

    static func json(_ stack: StackDescription) -> JSONValue {
        var object: JSONObject = Self.object(stack.summary)
        object["id"] = .string(stack.id)
        object["failure"] = text(stack.failure)
        object["parameters"] = .object(JSONObject(stack.parameters.map { member($0.name, $0.text) }))
        object["tags"] = .object(JSONObject(stack.tags.map { member($0.key, $0.value) }))
        object["resources"] = .array(stack.resources.map { json($0) })
        object["outputs"] = json(stack.outputs)
        return .object(object)
    }

    private static func object(_ summary: StackSummary) -> JSONObject {
        var object: JSONObject = ["name": .string(summary.name), "status": .string(summary.status.rawValue)]
        object["resourceCount"] = .integer(summary.resourceCount)
        object["updatedAt"] = text(RecordText.time(summary.updatedAt))
        object["lockedBy"] = text(summary.holder)
        return object
    }

    private static func json(_ resource: StackDescription.Resource) -> JSONValue {
        var object: JSONObject = ["logicalId": .string(resource.logicalID), "type": .string(resource.type)]
        object["reference"] = text(resource.reference)
        object["state"] = .string(resource.state)
        return .object(object)
    }

    private static func json(_ change: StackChange) -> JSONValue {
        var object: JSONObject = ["action": .string(change.action.rawValue), "logicalId": .string(change.logicalID)]
        object["type"] = .string(change.type)
        object["name"] = text(change.name)
        object["reasons"] = json(change.reasons)
        object["drift"] = json(change.drift)
        object["contents"] = text(change.contents)
        return .object(object)
    }

    private static func json(_ outputs: [StackOutput]) -> JSONValue {
        .object(JSONObject(outputs.map { member($0.name, $0.value) }))
    }

    private static func json(_ texts: [String]) -> JSONValue { .array(texts.map { JSONValue.string($0) }) }

    private static func member(_ key: String, _ value: String?) -> JSONObject.Member {
        JSONObject.Member(key: key, value: text(value))
    }

    private static func text(_ text: String?) -> JSONValue { text.map { JSONValue.string($0) } ?? JSONValue.null }
}
