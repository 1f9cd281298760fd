import BusFeeds
import ServiceKit
import StorePorts

extension FeedRefusal: ResourceFailure {
    package init(_ error: ResourceError) {
        switch error {
        case .store(let cause): self.init(cause)
        case .tooLarge, .quotaExceeded:
            self.init(.limit, "The account of the event bus has no memory left for further subscribers or filters.")
        case .notFound, .tooManyTags, .undecodable, .noSealingKey:
            self.init(.invalid, "The subscriber cannot be stored.")
        }
    }

    init(_ error: StoreError) {
        self.init(.unavailable, "The store of the event bus cannot be used now: \(error.reason)")
    }

    init(_ fault: KeyFault) { self.init(.key, "The key of the event bus cannot be used: \(fault.summary)") }

    static func revoked(_ link: FeedLink) -> FeedRefusal {
        FeedRefusal(.revoked, "The owner of event bus \(link.bus) has revoked the subscriber.")
    }
}
