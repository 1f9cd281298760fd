import ServiceKit

/// Why a function cannot be deployed or changed. The texts are for the caller.
package enum DeploymentFault: Error, Equatable, Sendable {
    /// The function exists only through its workers or permissions.
    case notDeployed
    case notFound(String)
    case conflict(String)
    case invalid(String)
    case otherRevision
    case storageExceeded(String)
    case function(FunctionFault)
}

extension DeploymentFault: ResourceFailure {
    package init(_ error: ResourceError) {
        switch error {
        case .store(let error): self = .function(.store(error))
        case .tooLarge(let text): self = .storageExceeded(text)
        case .quotaExceeded: self = .storageExceeded("The account has too many zips. Delete some versions.")
        case .notFound, .tooManyTags, .undecodable, .noSealingKey:
            self = .invalid("The code cannot be stored: \(error).")
        }
    }
}
