import BusFeeds
import EventModel
import EventShapes
import Expressions
import Queues
import RetainedModel
import Router
import RuleCatalog
import SansIO
import ServiceKit

/// A subscriber of a retained bus, in its own account. Times are those of the wall clock.
package struct SubscriberRecord: TaggedRecord, Equatable {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("subscriber")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "subscribers"
    package static let maximumTags: Int = 200
    package static let maximumPerRegion: Int = 50_000

    package let arn: SubscriberARN
    package let bus: RetainedBusARN
    /// Who has created the subscriber or last changed its filter.
    package var author: Subscription
    package var filter: FeedFilter = FeedFilter()
    /// Whether the type is `FIFO`.
    package var isOrdered: Bool = false
    /// The start as it was given. A rewind does not change it.
    package var start: StartingPoint = .latest
    /// The sequence of the first event, if the start is ``StartingPoint/horizon`` and it begins later.
    package var startSequence: UInt64?
    package var end: Timestamp?
    /// False for the state `STOPPED`.
    package var isRunning: Bool = true
    package internal(set) var isRevoked: Bool = false
    package var description: String?
    /// `InvokeConfiguration`, `Transformer`, `BatchConfiguration`, `RetryPolicy` and `OnFailureConfiguration`, as the API got them.
    package var configuration: JSONObject {
        didSet { reading = ExpressionReading(configuration) }
    }
    private var reading: ExpressionReading
    /// What only the API reads, such as the digest of the request that had the client token.
    package var notes: JSONObject = [:]
    package var clientToken: String?
    package var tags: [Tag] = []
    package var createdAt: Timestamp
    package var modifiedAt: Timestamp
    /// The catalog sets it.
    var run: SubscriberRun = SubscriberRun()

    package init(
        arn: SubscriberARN,
        bus: RetainedBusARN,
        author: Subscription,
        configuration: JSONObject,
        createdAt: Timestamp
    ) {
        (self.arn, self.bus, self.author) = (arn, bus, author)
        self.configuration = configuration
        (self.createdAt, modifiedAt) = (createdAt, createdAt)
        reading = ExpressionReading(configuration)
    }

    package var targetARN: String { invocation?["TargetArn"]?.string ?? "" }
    package var role: String? { invocation?["RoleArn"]?.string }
    package var link: FeedLink { FeedLink(bus: bus, subscriber: arn) }
    /// An estimate of its pump and its prepared target.
    package var compiledBytes: Int { 2 << 10 }

    /// Nil unless the target is a queue.
    var targetQueue: QueueKey? { ARN(targetARN).flatMap { QueueKey($0) } }

    private var invocation: JSONObject? { configuration["InvokeConfiguration"]?.object }

    var attachment: FeedAttachment {
        var attachment: FeedAttachment = FeedAttachment(
            author: author,
            filter: filter,
            targetARN: targetARN,
            isOrdered: isOrdered,
            isRunning: isRunning
        )
        (attachment.readFields, attachment.expressionMark) = (reading.fields, reading.mark)
        return attachment
    }

    package init?(_ object: JSONObject) {
        guard let arn = object["arn"]?.string.flatMap({ SubscriberARN($0) }),
            let bus = object["bus"]?.string.flatMap({ RetainedBusARN($0) }),
            let author = object["author"].flatMap({ Subscription(json: $0) }),
            let configuration = object["configuration"]?.object, let created = Timestamp(stored: object["createdAt"]),
            let run = SubscriberRun(stored: object["run"])
        else { return nil }
        self.init(arn: arn, bus: bus, author: author, configuration: configuration, createdAt: created)
        self.run = run
        filter = FeedFilter(
            data: object["data"]?.string,
            metadata: object["metadata"]?.string,
            systemMetadata: object["systemMetadata"]?.string
        )
        let named: StartingPoint = object["start"]?.string == "horizon" ? .horizon : .latest
        start = Timestamp(stored: object["start"]).map(StartingPoint.time) ?? named
        startSequence = object["startSequence"]?.integer.flatMap { UInt64(exactly: $0) }
        end = Timestamp(stored: object["end"])
        isOrdered = object["isOrdered"]?.bool ?? false
        isRunning = object["isRunning"]?.bool ?? true
        isRevoked = object["isRevoked"]?.bool ?? false
        description = object["description"]?.string
        notes = object["notes"]?.object ?? [:]
        clientToken = object["clientToken"]?.string
        modifiedAt = Timestamp(stored: object["modifiedAt"]) ?? created
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "arn": .string(arn.description), "bus": .string(bus.description), "author": author.json,
            "configuration": .object(configuration), "notes": .object(notes), "run": run.stored,
            "isOrdered": .bool(isOrdered), "isRunning": .bool(isRunning), "isRevoked": .bool(isRevoked),
            "createdAt": createdAt.stored, "modifiedAt": modifiedAt.stored,
        ]
        switch start {
        case .latest: object["start"] = "latest"
        case .horizon: object["start"] = "horizon"
        case .time(let time): object["start"] = time.stored
        }
        object["startSequence"] = startSequence.map { .integer($0) }
        object["end"] = end?.stored
        object["data"] = filter.data.map(JSONValue.string)
        object["metadata"] = filter.metadata.map(JSONValue.string)
        object["systemMetadata"] = filter.systemMetadata.map(JSONValue.string)
        object["description"] = description.map(JSONValue.string)
        object["clientToken"] = clientToken.map(JSONValue.string)
        return object
    }
}

/// What the expressions of a subscriber read, so that the owner of the bus can watch these fields.
private struct ExpressionReading: Equatable {
    var fields: [[TextKey]] = []
    var mark: UInt32 = 0

    init(_ configuration: JSONObject) {
        let templates: [String] = SubscriberTarget.expressions(in: .object(configuration))
        guard !templates.isEmpty else { return }
        var choices: Set<[TextKey]> = []
        // The API reports an expression that is not valid.
        for template in templates where template.unicodeScalars.count <= Expression.usualLength {
            guard case .success(let expression) = Result(catching: { try Expression(template: template) }) else {
                continue
            }
            choices.formUnion(ReadFields.of(expression))
        }
        var room: Int = FeedAttachment.maximumReadFields
        for names in choices.sorted(by: { $0.lexicographicallyPrecedes($1) })
        where names.count <= room && names.allSatisfy({ $0.text.utf8.count <= BrokenField.maximumNameBytes }) {
            fields.append(names)
            room -= names.count
        }
        mark = UInt32(truncatingIfNeeded: Fingerprint.of(templates.joined().utf8))
    }
}

/// One pass of a subscriber through the log. Its creation begins the first, and each rewind or skip another.
struct SubscriberRun: Equatable {
    var number: Int = 0
    var origin: BusPosition = BusPosition(epoch: 0, next: 1)
    /// The head of the bus at the beginning. Earlier events are marked as replayed.
    var head: BusPosition = BusPosition(epoch: 0, next: 1)

    var stored: JSONValue { .array([.integer(number), origin.stored, head.stored]) }

    /// The number follows the wall clock, because a restored subscriber must not use that of a forgotten run again. Receivers would take
    /// its events for duplicates.
    func nextNumber(at now: Timestamp) -> Int { max(number + 1, Int(now.seconds)) }
}

extension SubscriberRun {
    /// A run from the position that the owner has found, or from a later sequence of its log.
    init(number: Int, at status: FeedStatus, sequence: UInt64?) throws(SubscriberError) {
        self.init(number: number, origin: status.position, head: status.head)
        guard let sequence else { return }
        guard sequence >= origin.next, sequence <= head.next else {
            throw .invalid(
                "The sequence number must be from \(origin.next), which is the oldest event of the bus, to \(head.next), "
                    + "which is its next one."
            )
        }
        origin.next = sequence
    }

    init?(stored: JSONValue?) {
        guard let parts = stored?.array, parts.count == 3, let number = parts[0].integer,
            let origin = BusPosition(stored: parts[1]), let head = BusPosition(stored: parts[2])
        else { return nil }
        self.init(number: number, origin: origin, head: head)
    }
}

extension ResourceKey {
    /// Names are unique in an account and a region.
    package init(_ subscriber: SubscriberARN) {
        self.init(SubscriberRecord.kind, region: subscriber.region, account: subscriber.account, name: subscriber.name)
    }
}
