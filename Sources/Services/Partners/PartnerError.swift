import Router
import ServiceKit

/// Why an operation on a partner event source fails.
package enum PartnerError: Error, Equatable {
    /// The name of the source.
    case notFound(String)
    /// The name of the source.
    case alreadyExists(String)
    case invalidState(String)
    case limitExceeded(String)
    /// The customer's cell does not take the partner's sources until its operator acts.
    case refused(String)
    /// No known cell hosts the customer.
    case noRoute(String)
    /// The customer's cell did not respond, or could not store a change.
    case unavailable(String)
    case catalog(CatalogError)

    /// The text for the client.
    package var message: String {
        switch self {
        case .notFound(let name): "Event source \(name) does not exist."
        case .alreadyExists(let name): "Event source \(name) already exists."
        case .invalidState(let text), .limitExceeded(let text), .refused(let text), .noRoute(let text),
            .unavailable(let text):
            text
        case .catalog: "The change could not be stored."
        }
    }
}

extension PartnerError: ResourceFailure {
    package init(_ error: ResourceError) {
        switch error {
        case .notFound(let key): self = .notFound(key.name)
        case .quotaExceeded: self = .limitExceeded("The account has the maximum number of event sources.")
        case .tooLarge(let text): self = .limitExceeded(text)
        case .store(let error): self = .catalog(.store(error))
        case .tooManyTags, .undecodable, .noSealingKey: self = .catalog(.invalid("The event source cannot be stored."))
        }
    }
}
