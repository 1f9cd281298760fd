import EventModel

/// The services that stacks call. The raw value is the service's name.
package enum StackService: String, CaseIterable, Sendable {
    case events
    /// Retained buses and their subscribers.
    case eventsV2 = "eventbridgev2"
    case iam
    /// Busbar's own views of an account.
    case inspect
    case kms
    case lambda
    case logs
    case pipes
    case scheduler
    /// Busbar's own sources and destinations.
    case sources
    case sqs
    /// The records of stacks, which AWS does not have.
    case stacks
    case sts

    /// The name in signatures.
    package var signingName: String { self == .eventsV2 ? Self.events.rawValue : rawValue }
}

/// Why a call has not succeeded.
package struct CallFailure: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Kind: Equatable, Sendable {
        /// The resource does not exist.
        case missing
        /// The resource exists already, or is in a state that forbids the call.
        case conflict
        case denied
        /// Any other refusal. The call has had no effect.
        case refused
        /// No response came, or a server error. The call may have had its effect.
        case uncertain
    }

    package var kind: Kind
    /// The service's error code without a namespace, such as `ResourceNotFoundException`; empty without a response.
    package var code: String
    package var message: String

    package init(_ kind: Kind, code: String = "", _ message: String) {
        self.kind = kind
        self.code = code
        self.message = message
    }

    package var description: String { code.isEmpty ? message : "\(code): \(message)" }
}

/// Calls operations with the user's credentials, and waits for their responses.
///
/// Inputs and outputs have the fields of AWS's API reference, whichever protocol carries them. Blobs are Base64. IAM and STS give every
/// scalar as a string, and their policy documents percent-decoded.
package protocol AWSCaller: AnyObject {
    func call(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure) -> JSONObject
}
