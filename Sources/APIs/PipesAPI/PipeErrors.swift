import AWSWire
import Pipes
import Router
import ServiceKit
import StorePorts

/// The errors of the service `pipes` (spec: pipes §1).
extension AWSErrorKind {
    static let pipeNotFound: AWSErrorKind = AWSErrorKind("NotFoundException", status: 404)
    static let pipeConflict: AWSErrorKind = AWSErrorKind("ConflictException", status: 409)
    static let pipeQuota: AWSErrorKind = AWSErrorKind("ServiceQuotaExceededException", status: 402)
    static let pipeThrottled: AWSErrorKind = AWSErrorKind("ThrottlingException", status: 429)
    static let pipeFailure: AWSErrorKind = AWSErrorKind("InternalException", status: 500, fault: .receiver)
}

/// Carries an error through the table, whose refusals have other codes here than in most services.
struct PipeFailure: ResourceFailure {
    let error: AWSError

    init(error: AWSError) { self.error = error }

    init(_ refusal: ResourceError) {
        error =
            switch refusal {
            case .notFound(let key): .missingPipe(key)
            case .quotaExceeded: AWSError(.pipeQuota, "An account can have \(Pipe.maximumPerRegion) pipes in a region.")
            case .tooLarge(let text): AWSError(.pipeQuota, text)
            case .tooManyTags: .tooManyPipeTags
            case .undecodable, .noSealingKey: .validation("The pipe cannot be stored.")
            case .store(let error):
                AWSError(
                    error.code == .full || error.code == .conflict ? .pipeThrottled : .pipeFailure,
                    "The change could not be stored: \(error.reason)"
                )
            }
    }
}

extension AWSError {
    static let tooManyPipeTags: AWSError = .validation("A pipe can have \(Pipe.maximumTags) tags.")

    static func missingPipe(_ key: ResourceKey) -> AWSError {
        AWSError(.pipeNotFound, "Pipe \(key.name) does not exist.")
    }

    static func pipeKey(_ fault: KeyFault) -> AWSError {
        if case .denied = fault.reason { AWSError(.accessDenied, fault.detail) } else { .validation(fault.detail) }
    }

    static func pipeDefinition(_ fault: TargetFault) -> AWSError {
        switch fault {
        case .invalid(let text), .unsupported(let text): .validation(text)
        }
    }
}
