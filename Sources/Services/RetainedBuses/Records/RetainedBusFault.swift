import Accounting
import RetainedModel
import ServiceKit
import StorePorts

/// Why a retained bus refuses a change or events.
package enum RetainedBusFault: Error, ResourceFailure {
    /// After a failure of the store with the code `failed`, events may be in the log nevertheless.
    case resource(ResourceError)
    case noBus(RetainedBusARN)
    /// Another bus has the name.
    case exists(RetainedBusRecord)
    /// The bus has subscribers that are not revoked.
    case inUse(RetainedBusARN)
    /// The policy does not have the expected revision.
    case revision
    case key(KeyFault)
    case overQuota(QuotaExcess)
    /// The same call may succeed later; the text for the client.
    case throttled(String)
    /// The node is about to stop, and another one takes over.
    case draining

    package init(_ error: ResourceError) { self = .resource(error) }

    /// For the client.
    package var text: String {
        switch self {
        case .noBus(let bus): "Event bus \(bus) does not exist."
        case .exists(let record): "Event bus \(record.arn.name) already exists."
        case .inUse(let bus): "Event bus \(bus.name) has subscribers. Delete or revoke them first."
        case .revision: "The policy does not have the expected revision."
        case .key(let fault): fault.detail
        case .overQuota(let excess): excess.description
        case .draining: "The node is stopping."
        case .throttled(let text), .resource(.tooLarge(let text)): text
        case .resource(.notFound(let key)): "Event bus \(key.name) does not exist."
        case .resource(.quotaExceeded):
            "An account can have at most \(RetainedBusRecord.maximumPerRegion) retained buses in a region."
        case .resource(.tooManyTags): "An event bus can have at most \(RetainedBusRecord.maximumTags) tags."
        case .resource(.store(let error)): error.reason
        case .resource(.undecodable), .resource(.noSealingKey): "The event bus cannot be stored."
        }
    }
}
