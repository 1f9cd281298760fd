import ServiceKit
import StorePorts

/// A refusal with IAM's error code.
package struct IAMError: Error, Equatable {
    package enum Code: String, Sendable {
        case accessDenied = "AccessDenied"
        case alreadyExists = "EntityAlreadyExists"
        case deleteConflict = "DeleteConflict"
        case invalidInput = "InvalidInput"
        case limitExceeded = "LimitExceeded"
        case malformedPolicy = "MalformedPolicyDocument"
        case noSuchEntity = "NoSuchEntity"
        case serviceFailure = "ServiceFailure"
        case throttling = "Throttling"
        case unmodifiable = "UnmodifiableEntity"
        case validation = "ValidationError"
    }

    package let code: Code
    package let message: String

    package init(_ code: Code, _ message: String) { (self.code, self.message) = (code, message) }

    init(_ error: ResourceError) {
        switch error {
        case .tooLarge(let text): self.init(.limitExceeded, text)
        case .tooManyTags: self.init(.limitExceeded, "The number of tags has reached the maximum limit.")
        case .quotaExceeded: self.init(.limitExceeded, "The account has reached its quota for this kind of entity.")
        case .notFound, .undecodable, .noSealingKey:
            self.init(.serviceFailure, "The entity cannot be stored: \(error).")
        case .store(let error):
            let isTemporary = error.code == .full || error.code == .conflict
            self.init(isTemporary ? .throttling : .serviceFailure, "The change could not be stored: \(error.reason)")
        }
    }

    static func check(_ count: Int, atMost limit: Int, _ quota: String) throws(IAMError) {
        if count > limit { throw IAMError(.limitExceeded, "Cannot exceed quota for \(quota): \(limit)") }
    }
}
