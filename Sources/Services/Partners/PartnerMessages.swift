import EventModel
import Router
import SansIO
import ServiceKit

/// What a partner's cell sends to a customer's: an offer, alone or with events.
struct PartnerRequest: Equatable {
    /// The key of the source in the partner's account.
    var key: ResourceKey
    var offer: Offer
    var entries: [PutEventsEntry] = []
    var token: CallToken?

    static let offerMethod: String = "partners.offer"
    static let eventsMethod: String = "partners.events"

    var bus: BusAddress { key.bus(of: offer.customer) }

    var encoded: [UInt8] {
        var object: JSONObject = [
            "region": .string(key.region), "name": .string(key.name), "offer": offer.json,
            "entries": .array(entries.map(Self.json)),
        ]
        object["token"] = token?.json
        return object.encoded
    }

    /// The same result for all entries.
    func refusal(_ code: String, _ message: String) -> EventsResponse {
        EventsResponse(results: entries.map { _ in .refused(code: code, message: message) })
    }

    /// The response while the customer is moving. Clients retry it.
    var postponement: EventsResponse {
        refusal(EntryCode.throttled, CallHandlers.pausedText(offer.customer) + " Try again in a moment.")
    }

    static func json(_ entry: PutEventsEntry) -> JSONValue {
        var object: JSONObject = [
            "type": .string(entry.detailType), "detail": .string(String(decoding: entry.detail, as: UTF8.self)),
            "resources": .array(entry.resources.map(JSONValue.string)),
        ]
        object["time"] = entry.time.map { .integer($0.milliseconds) }
        object["trace"] = entry.traceHeader.map(JSONValue.string)
        return .object(object)
    }
}

extension PartnerRequest {
    /// Decodes the body of a call. The partner comes from the certificate, never from the body.
    init?(decoding bytes: [UInt8], from partner: AccountID) {
        guard let object = JSONObject(decoding: bytes), let offer = object["offer"].flatMap({ Offer($0) }),
            let region = object["region"]?.string, region.utf8.count <= 64, SourceName.isSegment(region[...]),
            let name = object["name"]?.string, name.utf8.count <= SourceName.maximumLength,
            SourceName.isWellFormed(name), let entries = object.list("entries", { Self.entry($0, source: name) }),
            entries.count <= PartnerEvents.maximumEntries
        else { return nil }
        let key = ResourceKey(PartnerSource.kind, region: region, account: partner, name: name)
        self.init(key: key, offer: offer, entries: entries, token: CallToken(object["token"]))
    }

    private static func entry(_ value: JSONValue, source: String) -> PutEventsEntry? {
        guard let object = value.object, let type = object["type"]?.string, let detail = object["detail"]?.string,
            let resources = object.list("resources", \.string), object["time"] == nil || object.time("time") != nil,
            (object["trace"]?.string ?? "").utf8.count <= 2_000
        else { return nil }
        return PutEventsEntry(
            source: source,
            detailType: type,
            detail: Array(detail.utf8),
            resources: resources,
            time: object.time("time"),
            traceHeader: object["trace"]?.string
        )
    }
}

/// The customer's side of an offer, once it is durable there.
enum OfferResponse: Equatable {
    /// Pending or active.
    case current(SourceState)
    /// Withdrawn, expired, or purged with the customer's account.
    case ended
    /// The customer has a later generation: the request was delayed, or the partner's clock or store went back.
    case superseded(by: Int)

    var encoded: [UInt8] {
        let object: JSONObject =
            switch self {
            case .current(.pending(let expires)): ["state": "pending", "expires": .integer(expires.milliseconds)]
            case .current(.active): ["state": "active"]
            case .current(.deleted), .ended: ["state": "ended"]
            case .superseded(let generation): ["state": "superseded", "generation": .integer(generation)]
            }
        return object.encoded
    }

    /// The response of a customer that has no room for the offer.
    static func encoded(limit message: String) -> [UInt8] { (["limit": .string(message)] as JSONObject).encoded }

    static func decode(_ bytes: [UInt8]) -> Result<OfferResponse, PartnerError> {
        let object = JSONObject(decoding: bytes) ?? [:]
        if let message = object["limit"]?.string { return .failure(.limitExceeded(message)) }
        let response: OfferResponse? =
            switch object["state"]?.string {
            case "pending": object.time("expires").map { .current(.pending(expires: $0)) }
            case "active": .current(.active)
            case "ended": .ended
            case "superseded": object.natural("generation").map { .superseded(by: $0) }
            default: nil
            }
        return response.map { .success($0) } ?? .failure(.malformedResponse)
    }
}

/// The results of a request's entries, in order.
struct EventsResponse: Equatable {
    var results: [PutEventsResult]
    /// Whether the events with an id were dropped, because the source is pending. The partner's cell decides what the caller hears.
    var isDropped: Bool = false

    var encoded: [UInt8] {
        let values = results.map { result -> JSONValue in
            switch result {
            case .accepted(let id): .string(id)
            case .refused(let code, let message): .object(["code": .string(code), "message": .string(message)])
            }
        }
        return (["results": .array(values), "dropped": .bool(isDropped)] as JSONObject).encoded
    }

    static func decode(_ bytes: [UInt8], count: Int) -> Result<EventsResponse, PartnerError> {
        let object = JSONObject(decoding: bytes) ?? [:]
        let results = object.list("results") { value -> PutEventsResult? in
            if let id = value.string { return .accepted(id: id) }
            guard let code = value.object?["code"]?.string, let message = value.object?["message"]?.string else {
                return nil
            }
            return .refused(code: code, message: message)
        }
        guard let results, results.count == count, let isDropped = object["dropped"]?.bool else {
            return .failure(.malformedResponse)
        }
        return .success(EventsResponse(results: results, isDropped: isDropped))
    }
}

extension PartnerError {
    fileprivate static let malformedResponse: PartnerError = .unavailable(
        "The response of the customer's cell is malformed."
    )
}
