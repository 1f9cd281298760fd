import EventModel
import Queues
import Router
import SansIO
import StorePorts

/// An event on one bus, as a row of a list.
struct ListedEvent {
    static let maximumDeliveries: Int = 20

    /// The number of its ID, which is all that the history has of that.
    let fingerprint: UInt64
    let bus: BusAddress
    var time: Timestamp
    var sender: String?
    /// The recorded fields, as JSON text.
    var excerpt: [UInt8]?
    /// The ID, if a letter has told it.
    var id: String?
    var deliveries: [ListedDelivery] = []
    /// Whether only a letter tells of the event. The time is then that of the letter.
    var isFromLetter: Bool = false

    /// Takes from a letter what the history would have even under a KMS key: the ID, the source and the detail type.
    mutating func learn(from letter: StoredLetter) {
        guard let event = letter.event, HistoryKey.fingerprint(of: event, from: 0) == fingerprint else { return }
        id = EnvelopeMember.id.text(in: event, from: 0)
        guard excerpt == nil else { return }
        var members = JSONObject()
        members["detail-type"] = EnvelopeMember.detailType.text(in: event, from: 0).map(JSONValue.string)
        members["source"] = EnvelopeMember.source.text(in: event, from: 0).map(JSONValue.string)
        excerpt = JSONValue.object(members).bytes
    }

    var json: JSONObject {
        // The excerpt of an event that is nested very deeply may be no JSON. Its row then has no fields.
        let members: JSONObject? = excerpt.flatMap { try? JSONValue(parsing: $0) }?.object
        var object: JSONObject = ["reference": .string(HistoryKey.reference(fingerprint))]
        object["id"] = (id ?? members?["id"]?.string).map(JSONValue.string)
        object["time"] = .integer(time.milliseconds)
        object["bus"] = .string(bus.arn)
        object["source"] = members?["source"]?.string.map(JSONValue.string)
        object["detailType"] = members?["detail-type"]?.string.map(JSONValue.string)
        object["sender"] = sender.map(JSONValue.string)
        // As text, because a browser's JSON parser rounds large numbers.
        object["excerpt"] = members.map { .string(JSONValue.object($0).text) }
        if isFromLetter { object["isFromLetter"] = .bool(true) }
        object["deliveryCount"] = .integer(deliveries.count)
        object["deliveries"] = .array(deliveries.prefix(Self.maximumDeliveries).map { .object($0.json) })
        return object
    }
}

/// The delivery of a listed event to one target.
struct ListedDelivery {
    struct Failure {
        let code: String
        /// As the reader may see it.
        let message: String
    }

    struct Letter {
        let queue: QueueKey
        /// Nil if the queue was not asked.
        var isGone: Bool?
    }

    /// After redrives, that of the last one.
    let key: HistoryFact.Delivery
    /// Nil if the target was deleted before any attempt.
    let place: HistoryFact.Place?
    var outcome: EventStory.TargetPart.Outcome = .unknown
    var attempts: Int = 0
    /// When it was given up, or else attempted last.
    var time: Timestamp?
    var failure: Failure?
    var isRedriven: Bool = false
    var letter: Letter?
    /// Whether it is over, but the history does not say how it ended.
    var lacksEnd: Bool = false

    fileprivate var json: JSONObject {
        var object = JSONObject()
        if let place, !place.rule.isEmpty {
            object = ["rule": .string(place.rule), "id": .string(place.id), "target": .string(place.arn)]
        }
        object["outcome"] = .string(outcome.rawValue)
        object["attempts"] = .integer(attempts)
        object["time"] = time.map { .integer($0.milliseconds) }
        object["failure"] = failure.map { .object(["code": .string($0.code), "message": .string($0.message)]) }
        if isRedriven { object["isRedriven"] = .bool(true) }
        guard let letter else { return object }
        var whereabouts: JSONObject = ["queue": .string(letter.queue.description)]
        whereabouts["isGone"] = letter.isGone.map(JSONValue.bool)
        object["letter"] = .object(whereabouts)
        return object
    }
}
