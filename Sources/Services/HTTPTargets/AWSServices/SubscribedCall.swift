import Delivery
import EventModel
import Router
import SansIO

/// Adds the parameters of a subscriber to the call that a rule would make. The service checks their values.
enum SubscribedCall {
    /// The parameters that are members of the call as they are, with their names there.
    private static let members: KeyValuePairs<String, String> = [
        "MessageGroupId": "MessageGroupId", "MessageDeduplicationId": "MessageDeduplicationId", "Subject": "Subject",
        "MessageStructure": "MessageStructure", "PartitionKey": "PartitionKey", "ExplicitHashKey": "ExplicitHashKey",
        "Name": "name", "TraceHeader": "traceHeader",
    ]
    private static let dynamicQualifier: String =
        "LambdaParameters.Qualifier cannot be an expression for a function outside the cluster."

    static func check(_ parameters: JSONObject, for service: TargetService) throws(TargetFault) {
        guard parameters["Qualifier"] == nil else { throw .unsupported(dynamicQualifier) }
        guard service.name != "states" || parameters["InvocationType"]?.string != "REQUEST_RESPONSE" else {
            throw .unsupported("Busbar starts workflows only with the InvocationType EVENT.")
        }
    }

    static func complete(_ input: ServiceInput, for event: ServiceEvent) -> Result<ServiceInput, DeliveryFailure> {
        guard let record = event.payload.subscribed else { return .success(input) }
        // The policies were asked about the ARN of the target.
        guard record.parameter("Qualifier") == nil else {
            return .failure(.permanent("INVALID_PARAMETER", dynamicQualifier))
        }
        guard case .members(var fields, let resource) = input else { return .success(input) }
        if ["sqs", "sns"].contains(event.service.name), event.name.hasSuffix(".fifo") {
            fields["MessageGroupId"] = .string(record.defaultGroup)
            fields["MessageDeduplicationId"] = .string(record.id)
        }
        for (name, field) in members {
            if let text = record.parameter(name) { fields[field] = .string(text) }
        }
        if let text = record.parameter("DelaySeconds") {
            guard let seconds = Int(text) else {
                return .failure(.permanent("INVALID_PARAMETER", "SqsParameters.DelaySeconds must be a number."))
            }
            fields["DelaySeconds"] = .integer(seconds)
        }
        for name in ["MessageAttributes", "MessageSystemAttributes"] {
            guard let attributes = record.parameters[name]?.object, !attributes.members.isEmpty else { continue }
            guard case .query = event.service.wire else {
                fields[name] = .object(attributes)
                continue
            }
            for (index, member) in attributes.members.enumerated() {
                fields["\(name).entry.\(index + 1)"] = .object(["Name": .string(member.key), "Value": member.value])
            }
        }
        return .success(.members(fields, of: resource))
    }
}
