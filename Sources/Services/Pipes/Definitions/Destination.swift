import EventModel
import Router

/// How a target or an enrichment takes the records of a pipe (spec: pipes §6).
package enum Destination {
    case queue
    case topic
    case bus
    case function
    case stateMachine
    case stream
    case firehose
    case logGroup
    /// An MQTT destination.
    case broker
    /// An API destination, or any other kind that takes one record at a time.
    case endpoint

    package init(_ arn: ARN) {
        self =
            switch arn.service {
            case "sqs": .queue
            case "sns": .topic
            case "events" where LocalBusTarget.isBus(arn): .bus
            case "events" where arn.resource.hasPrefix("mqtt-destination/"): .broker
            case "lambda": .function
            case "states": .stateMachine
            case "kinesis": .stream
            case "firehose": .firehose
            case "logs": .logGroup
            default: .endpoint
            }
    }

    /// The field of `TargetParameters` that applies.
    package var parameterField: String? {
        switch self {
        case .queue, .topic: "SqsQueueParameters"
        case .bus: "EventBridgeEventBusParameters"
        case .function: "LambdaFunctionParameters"
        case .stateMachine: "StepFunctionStateMachineParameters"
        case .stream: "KinesisStreamParameters"
        case .logGroup: "CloudWatchLogsParameters"
        case .endpoint: "HttpParameters"
        case .firehose, .broker: nil
        }
    }

    var maximumBatchSize: Int {
        switch self {
        case .endpoint: 1
        case .queue, .topic, .bus, .broker: 10
        case .stream, .firehose: 500
        case .function, .stateMachine, .logGroup: 10_000
        }
    }

    /// Whether all records of a call form one JSON array.
    var takesArray: Bool { self == .function || self == .stateMachine }
}
