import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

extension ResourceTypes {
    static let pipes: [any ResourceType] = [PipeType()]
}

struct PipeType: TableDrivenType {
    let schema: ResourceSchema = PipeSchema.schema

    let row: OperationRow = OperationRow(.pipes, "Pipe").with { row in
        var tags: TagCalls = TagCalls(.pipes, resourceField: "resourceArn", form: .map)
        tags.listedField = "tags"
        tags.addedField = "tags"
        tags.keysField = "tagKeys"
        row.tags = tags
        row.state = "CurrentState"
    }

    func adjust(output: inout JSONObject) { output.spellTimes(in: "CreationTime", "LastModifiedTime") }

    func adjust(request: inout JSONObject, live: JSONObject?) {
        if var logging = request["LogConfiguration"]?.object {
            logging["Level"] = logging["Level"] ?? "OFF"
            request["LogConfiguration"] = .object(logging)
        }
        // An update keeps each block of parameters that it does not mention.
        for name in ["SourceParameters", "EnrichmentParameters", "TargetParameters"] {
            guard var blocks = request[name]?.object else { continue }
            for block in live?[name]?.object?.members ?? [] where blocks[block.key] == nil {
                let empty: JSONObject = block.key == "KinesisStreamParameters" ? ["PartitionKey": ""] : [:]
                blocks[block.key] = block.value.object == nil ? .string("") : .object(empty)
            }
            request[name] = .object(blocks)
        }
    }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        var errors: [TemplateError] = TargetChecks.errors(
            inARN: properties["Source"],
            as: "the source of a pipe",
            services: ["sqs"]
        )
        errors += TargetChecks.errors(
            inARN: properties["Target"],
            as: "the target of a pipe",
            services: TargetChecks.services
        )
        if let enrichment = properties["Enrichment"], enrichment.text != "" {
            errors += TargetChecks.errors(
                inARN: enrichment,
                as: "the enrichment of a pipe",
                services: ["events", "lambda"]
            )
        }
        for filter in properties["SourceParameters"]?["FilterCriteria"]?["Filters"]?.list ?? [] {
            errors += TargetChecks.errors(inPattern: filter["Pattern"])
        }
        if let logging = properties["LogConfiguration"], logging["Level"]?.text ?? "OFF" != "OFF",
            logging["CloudwatchLogsLogDestination"] == nil
        {
            errors.append(logging.error("LogConfiguration needs CloudwatchLogsLogDestination, or the Level OFF"))
        }
        try TemplateErrors.throwIfAny(errors + Self.errors(inTargetOf: properties))
        return properties
    }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        var present: StackValue = StackValue(.object(live.properties))
        let wanted: JSONValue? = spec.properties["SourceParameters"]?.object?["SqsQueueParameters"]?.object?[
            "BatchSize"
        ]
        if wanted == nil, let source = present["SourceParameters"], let batching = source["SqsQueueParameters"],
            batching["BatchSize"]?.json == Self.defaultBatchSize(of: live.properties)
        {
            let plain: StackValue = source.setting("SqsQueueParameters", to: batching.setting("BatchSize", to: nil))
            present = present.setting("SourceParameters", to: plain)
        }
        let hasFailed: Bool = live.identity.attributes["CurrentState"]?.string?.hasSuffix("_FAILED") == true
        return schema.differences(of: present.json?.object ?? live.properties, from: spec.properties)
            + (hasFailed ? ["CurrentState"] : [])
    }

    /// An API destination takes one record at a time.
    private static func defaultBatchSize(of properties: JSONObject) -> JSONValue {
        let stages: [ARN] = ["Enrichment", "Target"].compactMap { properties[$0]?.string.flatMap { ARN($0) } }
        return stages.contains { $0.resource.hasBytePrefix("api-destination/") } ? 1 : 10
    }

    private static func errors(inTargetOf properties: StackValue) -> [TemplateError] {
        let parameters: StackValue? = properties["TargetParameters"]
        let arn: ARN? = TargetChecks.arn(properties["Target"])
        func misplaced(_ name: String, _ services: String...) -> [TemplateError] {
            TargetChecks.errors(inParameters: name, of: parameters, target: arn, services: services)
        }
        var errors: [TemplateError] = misplaced("CloudWatchLogsParameters", "logs")
        errors += misplaced("EventBridgeEventBusParameters", "events")
        errors += misplaced("HttpParameters", "events")
        errors += misplaced("KinesisStreamParameters", "kinesis")
        errors += misplaced("LambdaFunctionParameters", "lambda")
        errors += misplaced("SqsQueueParameters", "sns", "sqs")
        errors += misplaced("StepFunctionStateMachineParameters", "states")
        let type: StackValue? = parameters?["StepFunctionStateMachineParameters"]?["InvocationType"]
        if let target = properties["Target"], arn?.service == "states", parameters?.isKnown != false,
            type?.text != "FIRE_AND_FORGET"
        {
            errors.append(
                target.error("Busbar does not wait for state machines. Set InvocationType to FIRE_AND_FORGET")
            )
        }
        return errors
    }
}
