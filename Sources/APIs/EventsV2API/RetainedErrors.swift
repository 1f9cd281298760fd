import AWSWire
import BusFeeds
import RetainedBuses
import Router
import ServiceHosting
import ServiceKit
import StorePorts
import Subscribers

/// The errors of the service `eventbridgev2` (spec: retained-buses §1).
extension AWSErrorKind {
    static let conflict: AWSErrorKind = AWSErrorKind("ConflictException", status: 409)
    static let concurrentChange: AWSErrorKind = AWSErrorKind("ConcurrentModificationException", status: 409)
    static let tokenMismatch: AWSErrorKind = AWSErrorKind("IdempotentParameterMismatchException", status: 409)
    static let invalidState: AWSErrorKind = AWSErrorKind("InvalidStateException", status: 409)
    static let resourceInUse: AWSErrorKind = AWSErrorKind("ResourceInUseException", status: 409)
    static let publicPolicy: AWSErrorKind = AWSErrorKind("PublicPolicyException")

    /// How the wire writes the common errors.
    static let retainedForms: [AWSErrorKind: AWSErrorKind] = [
        .validation: AWSErrorKind("InvalidInputException"),
        .accessDenied: AWSErrorKind(accessDenied.code, status: 403),
        .resourceNotFound: AWSErrorKind(resourceNotFound.code, status: 404),
        .resourceAlreadyExists: AWSErrorKind(resourceAlreadyExists.code, status: 409),
        .throttling: AWSErrorKind(throttling.code, status: 429),
    ]
}

extension AWSError {
    static let noEventSources: AWSError = AWSError(
        .unsupported,
        "Busbar has no event sources for retained buses. Give a rule of a classic bus the retained bus as its target."
    )

    static func missing(_ bus: RetainedBusARN) -> AWSError { AWSError(fault: .noBus(bus)) }

    static func missing(_ subscriber: SubscriberARN) -> AWSError {
        AWSError(.resourceNotFound, "Subscriber \(subscriber) does not exist.")
    }

    init(fault: RetainedBusFault) {
        let kind: AWSErrorKind =
            switch fault {
            case .noBus: .resourceNotFound
            case .exists: .resourceAlreadyExists
            case .inUse: .resourceInUse
            case .revision: .conflict
            case .key: .accessDenied
            case .overQuota, .throttled, .draining: .throttling
            case .resource(.tooManyTags): .limitExceeded
            case .resource(let error): AWSError(error).kind
            }
        self.init(kind, fault.text)
    }

    init(refusal: FeedRefusal) {
        let kind: AWSErrorKind =
            switch refusal.code {
            case .noBus: .resourceNotFound
            case .revoked, .key: .invalidState
            case .denied: .accessDenied
            case .invalid: .validation
            case .limit: .limitExceeded
            case .unattached, .unavailable: .serviceUnavailable
            }
        self.init(kind, refusal.message)
    }

    package init(_ error: SubscriberError, of name: String) {
        switch error {
        case .notFound: self.init(.resourceNotFound, "Subscriber \(name) does not exist.")
        case .alreadyExists: self.init(.resourceAlreadyExists, "Subscriber \(name) already exists.")
        case .busy: self.init(.concurrentChange, "Another change of subscriber \(name) is in progress. Try again.")
        case .revoked:
            self.init(.invalidState, "The owner of the bus has revoked subscriber \(name). It can only be deleted.")
        case .invalid(let text): self.init(.validation, text)
        case .refused(let refusal): self.init(refusal: refusal)
        case .resource(.tooManyTags):
            self.init(.limitExceeded, "A subscriber can have at most \(SubscriberRecord.maximumTags) tags.")
        case .resource(let other): self.init(other)
        }
    }

    init(target fault: TargetFault) {
        switch fault {
        case .invalid(let text), .unsupported(let text): self = .validation(text)
        }
    }
}
