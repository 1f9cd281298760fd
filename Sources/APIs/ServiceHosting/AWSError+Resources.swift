import AWSWire
import ServiceKit
import StorePorts

/// The error codes that most AWS services use. A service with others has a failure type of its own.
extension AWSError: ResourceFailure {
    package init(_ error: ResourceError) {
        switch error {
        case .notFound(let key): self.init(.resourceNotFound, "The \(key.kind.rawValue) \(key.name) does not exist.")
        case .quotaExceeded: self.init(.limitExceeded, "The account has reached its quota for this kind of resource.")
        case .tooManyTags: self.init(.validation, "The resource would have too many tags.")
        case .tooLarge(let text): self.init(.limitExceeded, text)
        case .undecodable:
            self.init(.validation, "The resource cannot be stored, because it could not be loaded again.")
        case .noSealingKey:
            self.init(.validation, "This node cannot store secrets: it has no sealing key (endpoints.sealingKeyFile).")
        case .store(let error):
            let isTemporary = error.code == .full || error.code == .conflict
            self.init(isTemporary ? .throttling : .internalFailure, "The change could not be stored: \(error.reason)")
        }
    }
}
