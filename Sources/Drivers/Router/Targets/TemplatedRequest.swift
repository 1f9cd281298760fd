import EventModel

/// The API request that a templated target of a schedule stands for, as its dead letters show it (spec: patterns §8.8).
struct TemplatedRequest {
    /// The universal target that makes the same request.
    let targetARN: String
    let fields: JSONObject

    /// Nil for a universal target, whose payload is the request already.
    init?(_ target: Target, payload: ArraySlice<UInt8>) {
        guard let arn = ARN(target.arn) else { return nil }
        let text = JSONValue.string(String(decoding: payload, as: UTF8.self))
        let resource = JSONValue.string(target.arn)
        let name = JSONValue.string(String(arn.resource.drop { $0 != "/" }.dropFirst()))
        func parameter(_ group: String, _ name: String) -> JSONValue? { target.definition[group]?.object?[name] }
        let operation: String
        var fields: JSONObject
        switch arn.service {
        case "sqs":
            operation = "sqs:sendMessage"
            // The node does not know by which address the reader reaches it.
            fields = ["MessageBody": text, "QueueUrl": .string("/\(arn.account)/\(arn.resource)")]
            fields["MessageGroupId"] = parameter("SqsParameters", "MessageGroupId")
        case "sns":
            operation = "sns:publish"
            fields = ["Message": text, "TopicArn": resource]
            fields["MessageGroupId"] = parameter("SqsParameters", "MessageGroupId")
        case "lambda":
            operation = "lambda:invoke"
            fields = ["FunctionName": resource, "InvocationType": "Event", "Payload": text]
        case "states":
            operation = "sfn:startExecution"
            fields = ["Input": text, "StateMachineArn": resource]
        case "kinesis":
            operation = "kinesis:putRecord"
            fields = ["Data": text, "StreamName": name]
            fields["PartitionKey"] = parameter("KinesisParameters", "PartitionKey")
        case "firehose":
            operation = "firehose:putRecord"
            fields = ["DeliveryStreamName": name, "Record": .object(["Data": text])]
        case "events" where RetainedBusARN(arn) == nil:
            operation = "eventbridge:putEvents"
            var entry: JSONObject = ["Detail": text, "EventBusName": resource]
            for key in ["DetailType", "Source"] { entry[key] = parameter("EventBridgeParameters", key) }
            fields = ["Entries": .array([.object(entry)])]
        default: return nil
        }
        targetARN = "arn:\(arn.partition):scheduler:::aws-sdk:\(operation)"
        self.fields = fields
    }

    /// The code with which the service of a universal target reports a missing resource. Other codes stay as they are.
    static func errorCode(_ code: String, of targetARN: String) -> String {
        guard code == "NO_RESOURCE" || code == "QueueDoesNotExist" else { return code }
        return switch ARN(targetARN).flatMap(OperationName.init)?.service {
        case "sqs": "AWS.SimpleQueueService.NonExistentQueue"
        case "sns": "NotFound"
        case "sfn": "StateMachineDoesNotExist"
        default: "ResourceNotFoundException"
        }
    }
}
