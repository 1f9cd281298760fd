import BusFeeds
import EventModel
import RetainedModel
import ServiceKit

/// A subscriber that does not exist, although the owner of its bus may know it: it was deleted, or its creation has not ended.
package struct Detachment: ResourceRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("subscriber-detachment")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "deleted subscribers"
    package static let replacesResource: Bool = true

    let link: FeedLink

    init(_ link: FeedLink) { self.link = link }

    package init?(_ object: JSONObject) {
        guard let bus = object["bus"]?.string.flatMap({ RetainedBusARN($0) }),
            let subscriber = object["subscriber"]?.string.flatMap({ SubscriberARN($0) })
        else { return nil }
        link = FeedLink(bus: bus, subscriber: subscriber)
    }

    package var object: JSONObject {
        ["bus": .string(link.bus.description), "subscriber": .string(link.subscriber.description)]
    }

    var key: ResourceKey {
        ResourceKey(
            Self.kind,
            region: link.subscriber.region,
            account: link.subscriber.account,
            name: link.subscriber.id
        )
    }
}
