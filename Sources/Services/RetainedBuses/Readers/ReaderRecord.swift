import BusFeeds
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// What the owner of a bus stores of a subscriber.
package struct ReaderRecord: ResourceRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("bus-reader")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "subscribers of retained buses"

    let link: FeedLink
    var attachment: FeedAttachment
    /// The epoch in which the subscriber has last attached. After a restore, the attachment may be out of date.
    var epoch: UInt64
    var progress: ReaderProgress
    /// Wall times.
    var created: Timestamp
    var modified: Timestamp
    package var compiledBytes: Int

    var key: ResourceKey {
        let name: String = Self.prefix(of: link.bus) + link.subscriber.description
        return ResourceKey(Self.kind, region: link.bus.region, account: link.bus.account, name: name)
    }

    /// What the names of the rows of a bus begin with.
    static func prefix(of bus: RetainedBusARN) -> String { "\(bus.name)/\(bus.id)/" }

    package var object: JSONObject {
        var object: JSONObject = [
            "bus": .string(link.bus.description), "subscriber": .string(link.subscriber.description),
            "author": attachment.author.json, "target": .string(attachment.targetARN),
            "isOrdered": .bool(attachment.isOrdered), "isRunning": .bool(attachment.isRunning),
            "attachedEpoch": .integer(epoch), "epoch": .integer(progress.position.epoch),
            // A fixed width, so that an owner at its memory limit can still store positions.
            "next": .string(RetainedEvent.text(ofSequence: progress.position.next)),
            "lastMatch": .string(RetainedEvent.text(ofSequence: UInt64(max(0, progress.lastMatch?.milliseconds ?? 0)))),
            "created": .integer(created.milliseconds), "modified": .integer(modified.milliseconds),
            "compiledBytes": .integer(compiledBytes),
        ]
        object["data"] = attachment.filter.data.map(JSONValue.string)
        object["metadata"] = attachment.filter.metadata.map(JSONValue.string)
        object["systemMetadata"] = attachment.filter.systemMetadata.map(JSONValue.string)
        object["withdrawn"] = progress.withdrawn.map { .integer($0.milliseconds) }
        object["unhosted"] = progress.unhosted.map { .integer($0.milliseconds) }
        object["brokenFields"] = progress.brokenFields.stored
        object["grantFields"] = progress.grantFields.stored
        if attachment.expressionMark != 0 { object["expressionMark"] = .integer(attachment.expressionMark) }
        if !attachment.readFields.isEmpty {
            object["readFields"] = .array(attachment.readFields.map { names in .array(names.map { .string($0.text) }) })
        }
        return object
    }
}

extension ReaderRecord {
    package init?(_ object: JSONObject) {
        func number(_ name: String) -> UInt64? {
            guard case .number(let digits)? = object[name] else { return nil }
            return UInt64(digits)
        }
        func time(_ name: String) -> Timestamp? { object[name]?.integer.map { Timestamp(milliseconds: Int64($0)) } }
        guard let bus = object["bus"]?.string.flatMap({ RetainedBusARN($0) }),
            let subscriber = object["subscriber"]?.string.flatMap({ SubscriberARN($0) }),
            let author = object["author"].flatMap(Subscription.init(json:)), let target = object["target"]?.string,
            let isOrdered = object["isOrdered"]?.bool, let isRunning = object["isRunning"]?.bool,
            let attachedEpoch = number("attachedEpoch"), let epoch = number("epoch"),
            let next = object["next"]?.string.flatMap({ UInt64($0) }), let created = time("created"),
            let modified = time("modified"), let compiledBytes = object["compiledBytes"]?.integer,
            (0...FeedFilter.maximumFootprint).contains(compiledBytes)
        else { return nil }
        let filter: FeedFilter = FeedFilter(
            data: object["data"]?.string,
            metadata: object["metadata"]?.string,
            systemMetadata: object["systemMetadata"]?.string
        )
        self.init(
            link: FeedLink(bus: bus, subscriber: subscriber),
            attachment: FeedAttachment(
                author: author,
                filter: filter,
                targetARN: target,
                isOrdered: isOrdered,
                isRunning: isRunning
            ),
            epoch: attachedEpoch,
            progress: ReaderProgress(
                position: BusPosition(epoch: epoch, next: next),
                withdrawn: time("withdrawn"),
                unhosted: time("unhosted")
            ),
            created: created,
            modified: modified,
            compiledBytes: compiledBytes
        )
        attachment.readFields = (object["readFields"]?.array ?? []).map { choice in
            (choice.array ?? [choice]).compactMap(\.string).map { TextKey($0) }
        }
        attachment.expressionMark = UInt32(truncatingIfNeeded: object["expressionMark"]?.integer ?? 0)
        progress.brokenFields = [BrokenField](stored: object["brokenFields"])
        progress.grantFields = [BrokenField](stored: object["grantFields"])
        if let time = object["lastMatch"]?.string.flatMap({ Int64($0) }), (1...1 << 46).contains(time) {
            progress.lastMatch = Timestamp(milliseconds: time)
        }
    }
}

/// What decides whether a subscriber holds the log, and what the owner has noticed about it. It is stored lazily.
struct ReaderProgress: Equatable {
    /// The subscriber needs nothing before it. It may be ``BusPosition/finished``.
    var position: BusPosition
    /// Since when the policies refuse it, by the steady clock.
    var withdrawn: Timestamp?
    /// Since when no cell hosts its account, by the steady clock.
    var unhosted: Timestamp?
    /// The wall time of the latest event that it has got.
    var lastMatch: Timestamp?
    var brokenFields: [BrokenField] = []
    /// The broken fields that the patterns of its grant read. It may not know of them.
    var grantFields: [BrokenField] = []
}

/// The owner of a bus has ended a subscriber for ever.
///
/// It outlasts the subscriber and the bus, because a restore can bring both back.
package struct Revocation: ResourceRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("bus-revocation")
    package static let restoration: Restoration = .staysLatestUnlessPurged
    package static let pluralName: String = "revocations of subscribers"
    /// An owner whose memory its subscribers have filled can still revoke them.
    package static let replacesResource: Bool = true

    /// By the wall clock.
    let time: Timestamp

    static func key(of subscriber: SubscriberARN, by owner: AccountID) -> ResourceKey {
        ResourceKey(kind, region: ResourceKey.global, account: owner, name: subscriber.description)
    }

    package var object: JSONObject { ["time": .integer(time.milliseconds)] }
}

extension Revocation {
    package init?(_ object: JSONObject) {
        guard let time = object["time"]?.integer else { return nil }
        self.init(time: Timestamp(milliseconds: Int64(time)))
    }
}
