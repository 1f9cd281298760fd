import EventModel
import RetryControl

/// A target to validate.
package struct TargetRequest {
    package var definition: JSONObject
    package var id: String
    package var arn: ARN
    package var bus: BusAddress
    /// Whether the target is that of a pipe, for which `bus` is the default bus.
    package var isPiped: Bool = false
    /// The parameters of a subscriber's target, for which `bus` is the default bus; nil for any other.
    package var subscribed: JSONObject?

    /// Whether `bus` is the one that the events come from.
    package var isOfRule: Bool { !isPiped && subscribed == nil }
}

/// Why a target cannot be put.
public enum TargetFault: Error, Sendable, Equatable {
    /// EventBridge forbids it; the text for the client.
    case invalid(String)
    /// EventBridge allows it, but this version does not support it; the text for the client.
    case unsupported(String)

    package static func malformed(_ arn: String) -> TargetFault {
        .invalid("Parameter \(arn) is not valid. Reason: Provided Arn is not in correct format.")
    }
}

extension TargetFault {
    /// The ARN of a schedule's target leads to nothing (spec: control §5.1).
    package static let malformedARN = TargetFault.invalid("Provided Arn is not in correct format.")
}

extension TargetRequest {
    /// A parameter that the target must have.
    package func parameter(_ object: String, _ name: String, longest: Int) throws(TargetFault) -> String {
        let text = definition[object]?.object?[name]?.string ?? ""
        guard !text.isEmpty, text.unicodeScalars.count <= longest else {
            throw .invalid("\(object).\(name) must have between 1 and \(longest) characters for target \(arn).")
        }
        return text
    }
}

/// Checks for buses, in the cluster or at an external service.
extension TargetRequest {
    /// Checks what a schedule says about the event that it puts (spec: control §5.2).
    package func checkScheduledEvent(in field: String = "EventBridgeParameters") throws(TargetFault) {
        _ = try parameter(field, "DetailType", longest: 128)
        let source = try parameter(field, "Source", longest: 256)
        guard !source.utf8.starts(with: "aws.".utf8) else {
            throw .invalid("\(field).Source cannot begin with aws.: \(source).")
        }
    }

    /// Checks the members that no bus supports, wherever it is.
    package func checkBusFields() throws(TargetFault) {
        for member in ["Input", "InputPath", "InputTransformer"] where definition[member] != nil {
            throw .invalid(
                "\(member) is not supported for target \(id): an event bus gets the event unchanged."
            )
        }
        guard RetryPolicy(ofTarget: definition) == RetryPolicy() else {
            throw .invalid("RetryPolicy is not supported for target \(id): its Arn is an event bus.")
        }
    }
}
