import AWSWire
import EventModel

/// The constraints of the service's model for the fields that say how a subscriber delivers. They are stored as they come.
enum DeliveryConstraints {
    private static let texts: ClosedRange<Int> = 0...8_192
    private static let invocationTypes: [String] = ["EVENT", "REQUEST_RESPONSE"]

    /// Returns the fields that the request has. An update names no target.
    static func read(_ input: inout ConstraintChecker, isCreation: Bool) -> JSONObject {
        var fields: JSONObject = [:]
        func keep(_ name: String, required: Bool = false, _ read: (inout ConstraintChecker) -> Void) {
            fields[name] = input.object(name, required: required, read: read).map(JSONValue.object)
        }
        keep("InvokeConfiguration", required: isCreation) { input in
            _ = input.string("RoleArn", required: true, length: 1...1_600, pattern: .executionRole)
            if isCreation { _ = input.string("TargetArn", required: true, length: 1...1_600, pattern: .anyARN) }
            checkMessageParameters(&input)
            checkCallParameters(&input)
        }
        keep("Transformer") { input in
            _ = input.string("Type", oneOf: ["RAW", "WITH_METADATA", "JSONATA"])
            input.object("JsonataConfiguration") {
                $0.secret("Expression", required: true, length: 1...8_192, pattern: .expression)
            }
        }
        keep("BatchConfiguration") { input in
            _ = input.integer("MaxBatchSize", range: 1...500)
            _ = input.integer("MaxBatchWindowInSeconds", range: 0...300)
        }
        keep("RetryPolicy") { input in
            _ = input.integer("MaxRetryAttempts", range: 0...185)
            _ = input.integer("MaxEventAgeInSeconds", range: 60...86_400)
            _ = input.string("RetryStrategy", oneOf: ["ALL"])
        }
        keep("OnFailureConfiguration") { _ = $0.string("Arn", length: 1...1_600, pattern: .queueARN) }
        return fields
    }

    private static func check(_ names: String..., in input: inout ConstraintChecker) {
        for name in names { input.secret(name, length: texts) }
    }

    private static func checkMessageParameters(_ input: inout ConstraintChecker) {
        input.object("SqsParameters") { input in
            check("MessageGroupId", "MessageDeduplicationId", "DelaySeconds", in: &input)
            checkAttributes("MessageAttributes", &input)
            checkAttributes("MessageSystemAttributes", &input)
        }
        input.object("SnsParameters") { input in
            check("MessageGroupId", "MessageDeduplicationId", "Subject", "MessageStructure", in: &input)
            checkAttributes("MessageAttributes", &input)
        }
        input.object("KinesisParameters") { check("PartitionKey", "ExplicitHashKey", in: &$0) }
        input.object("EventBusV2Parameters") { input in
            input.textMap("Metadata", count: 100, keys: texts, values: texts)
            input.object("SystemMetadata") { input in
                input.secret("EventGroupId")
                input.secret("DeduplicationId")
            }
            _ = input.isContentBased()
        }
    }

    private static func checkAttributes(_ name: String, _ input: inout ConstraintChecker) {
        for member in input.map(name, count: 50, keys: texts)?.members ?? [] {
            let values: [JSONValue]? = member.value.object?.members.map(\.value)
            if values?.allSatisfy({ $0.string != nil || $0.isNull }) != true {
                input.mistyped(name, "a map of objects with strings")
            }
        }
    }

    private static func checkCallParameters(_ input: inout ConstraintChecker) {
        input.object("LambdaParameters") { input in
            _ = input.string("InvocationType", oneOf: invocationTypes)
            check("Qualifier", "DurableExecutionName", "TenantId", "InvocationTimeoutSeconds", in: &input)
        }
        input.object("StepFunctionsParameters") { input in
            _ = input.string("InvocationType", oneOf: invocationTypes)
            check("Name", "TraceHeader", "InvocationTimeoutSeconds", in: &input)
        }
        input.object("HttpParameters") { input in
            _ = input.strings("PathParameterValues", length: 0...50)
            input.textMap("HeaderParameters", count: 50, keys: 0...512, values: 0...2_048)
            input.textMap("QueryStringParameters", count: 50, keys: 0...512, values: 0...512)
            input.secret("InvocationTimeoutSeconds")
        }
        // The check of the target refuses these.
        _ = input.object("UniversalTargetParameters")
        _ = input.object("MskParameters")
    }
}

extension ConstraintChecker {
    /// Reads `DeduplicationConfiguration`.
    mutating func isContentBased() -> Bool {
        let found: JSONObject? = object("DeduplicationConfiguration") {
            _ = $0.string("DeduplicationType", required: true, oneOf: ["CONTENT_BASED"])
        }
        return found != nil
    }
}
