import EventModel
import SansIO
import Schedules
import StackCalls
import StackTemplates
import TemplateTree

extension ResourceTypes {
    static let scheduler: [any ResourceType] = [ScheduleType(), ScheduleGroupType()]
}

struct ScheduleType: TableDrivenType {
    private static let dates: [String] = ["StartDate", "EndDate"]
    private static let classicEntry: String = "EventBridgePutEventsV2Parameters"
    private static let rawEntry: String = "EventBridgePutRawEventsParameters"
    /// The services whose operations can be universal targets.
    private static let universalServices: [String] = [
        "eventbridge", "events", "iam", "kms", "lambda", "logs", "pipes", "scheduler", "sns", "sqs", "sts",
    ]

    private static let target: [PropertyRule] = [
        PropertyRule("Arn", isRequired: true),
        PropertyRule("RoleArn", isRequired: true),
        PropertyRule("Input"),
        TargetChecks.deadLetters,
        TargetChecks.retries,
        PropertyRule(
            "EventBridgeParameters",
            .object([PropertyRule("DetailType", isRequired: true), PropertyRule("Source", isRequired: true)])
        ),
        PropertyRule(
            classicEntry,
            .object([PropertyRule("DetailType", isRequired: true), PropertyRule("Source", isRequired: true)])
        ),
        PropertyRule(rawEntry, .object([PropertyRule("Metadata", .map(.text))])),
        PropertyRule("KinesisParameters", .object([PropertyRule("PartitionKey", isRequired: true)])),
        PropertyRule("SqsParameters", .object([PropertyRule("MessageGroupId")])),
    ]

    let schema: ResourceSchema = ResourceSchema(
        "AWS::Scheduler::Schedule",
        naming: ResourceSchema.Naming("Name", maximumLength: 64),
        properties: [
            PropertyRule("Name"),
            PropertyRule("GroupName", replaces: true, default: "default"),
            PropertyRule("ScheduleExpression", isRequired: true),
            PropertyRule("ScheduleExpressionTimezone", default: "UTC"),
            PropertyRule(
                "FlexibleTimeWindow",
                .object([
                    PropertyRule("Mode", isRequired: true, allowed: .oneOf(["FLEXIBLE", "OFF"])),
                    PropertyRule("MaximumWindowInMinutes", .integer, allowed: .range(1...1_440)),
                ]),
                isRequired: true
            ),
            PropertyRule(
                "Target",
                .object(target + TargetChecks.lacking("EcsParameters", "SageMakerPipelineParameters")),
                isRequired: true
            ),
            PropertyRule("Description"),
            PropertyRule("StartDate"),
            PropertyRule("EndDate"),
            PropertyRule("KmsKeyArn"),
            PropertyRule("State", default: "ENABLED", allowed: .oneOf(["DISABLED", "ENABLED"])),
            PropertyRule(
                "ActionAfterCompletion",
                .unsupported("the next deployment would create a schedule again that has deleted itself"),
                default: "NONE"
            ),
        ],
        attributes: ["Arn"]
    )

    let row: OperationRow = OperationRow(.scheduler, "Schedule", readVerb: "Get").with { row in
        row.keys = ["Name", "GroupName"]
        row.mergesUpdates = false
        row.fingerprint = "CreationDate"
    }

    func adjust(output: inout JSONObject) {
        output.spellTimes(in: "StartDate", "EndDate")
        if output["ActionAfterCompletion"] == "NONE" { output["ActionAfterCompletion"] = nil }
    }

    func adjust(request: inout JSONObject, live: JSONObject?) {
        request["Target"] = request["Target"]?.object.map { (target: JSONObject) -> JSONValue in
            var fields: JSONObject = target.withoutBlanks
            // Even without metadata, this block chooses the operation.
            if Self.isRetained(target), fields[Self.classicEntry] == nil {
                fields[Self.rawEntry] = target[Self.rawEntry]
            }
            return .object(fields)
        }
        for name in Self.dates {
            guard let time = request[name]?.string.flatMap({ Timestamp(rfc3339: $0) }) else { continue }
            request[name] = .number(String(Double(time.milliseconds) / 1_000))
        }
    }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        var result: StackValue = properties
        var errors: [TemplateError] =
            properties.secrecyErrors(in: ["GroupName"]) + Self.errors(inTarget: properties["Target"])
        errors += TargetChecks.errors(inSchedule: properties["ScheduleExpression"], dialect: .scheduler)
        if ["default", ""].contains(properties["GroupName"]?.text) { result = result.setting("GroupName", to: nil) }
        for name in Self.dates {
            guard var date = properties[name], let text = date.text, !text.isEmpty else { continue }
            guard let time = Timestamp(rfc3339: text) ?? Timestamp(rfc3339: text + "Z"), time >= .zero else {
                errors.append(date.error("\(name) must be a time such as 2030-01-31T09:00:00Z"))
                continue
            }
            date.content = .scalar(.string(CivilTime(time).iso8601Milliseconds))
            result = result.setting(name, to: date)
        }
        if let window = properties["FlexibleTimeWindow"], let mode = window["Mode"]?.text,
            (mode == "FLEXIBLE") != (window["MaximumWindowInMinutes"] != nil)
        {
            errors.append(window.error("MaximumWindowInMinutes is needed for the Mode FLEXIBLE, and only for it"))
        }
        try TemplateErrors.throwIfAny(errors)
        return result
    }

    private static func isRetained(_ target: JSONObject) -> Bool {
        target["Arn"]?.string.flatMap { ARN($0) }?.retainedBusName != nil
    }

    private static func errors(inInput input: StackValue, for arn: ARN) -> [TemplateError] {
        guard ["events", "lambda", "scheduler", "states"].contains(arn.service) || arn.retainedBusName != nil,
            let text = input.text, !text.isEmpty
        else { return [] }
        // The node fills in the attributes before it reads the input.
        let example: String = ["schedule-arn", "scheduled-time", "execution-id", "attempt-number"].reduce(text) {
            $0.replacing("<aws.scheduler.\($1)>", with: "1")
        }
        let needsObject: Bool = ["events", "scheduler"].contains(arn.service) && arn.retainedBusName == nil
        do {
            guard try JSONValue(parsing: example).object == nil, needsObject else { return [] }
            return [input.error("the Input for this target must be a JSON object")]
        } catch {
            return [input.error("the Input for this target must be JSON")]
        }
    }

    private static func errors(inTarget target: StackValue?) -> [TemplateError] {
        guard let value = target?["Arn"] else { return [] }
        let arn: ARN? = TargetChecks.arn(value)
        let services: [String] = TargetChecks.services.filter { $0 != "logs" } + ["scheduler"]
        var errors: [TemplateError] = TargetChecks.errors(
            inARN: value,
            as: "the target of a schedule",
            services: services
        )
        errors += TargetChecks.errors(
            inParameters: "EventBridgeParameters",
            of: target,
            target: arn,
            services: ["events"]
        )
        errors += TargetChecks.errors(inParameters: "KinesisParameters", of: target, target: arn, services: ["kinesis"])
        errors += TargetChecks.errors(inParameters: "SqsParameters", of: target, target: arn, services: ["sns", "sqs"])
        let entries: [StackValue] = [Self.classicEntry, Self.rawEntry].compactMap { target?[$0] }
        if let arn, entries.count != (arn.retainedBusName == nil ? 0 : 1) {
            errors.append(
                value.error("a retained bus, and no other target, needs either \(classicEntry) or \(rawEntry)")
            )
        }
        if let arn, let input = target?["Input"] { errors += Self.errors(inInput: input, for: arn) }
        let parts: [Substring] = arn?.resource.split(separator: ":") ?? []
        if parts.count > 1, parts[0] == "aws-sdk", !universalServices.contains(String(parts[1])) {
            let list: String = universalServices.joined(separator: ", ")
            errors.append(
                value.error("Busbar does not support \(parts[1].prefix(40)) in a universal target, only \(list)")
            )
        }
        return errors
    }
}
