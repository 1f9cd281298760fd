import AWSWire
import Authorization
import BusFeeds
import Encryption
import EventModel
import EventsV2API
import KeyManagement
import RetainedBuses
import Router
import SansIO

/// A bus of either kind, in any account.
enum CatalogBus: Sendable {
    case classic(BusAddress)
    case retained(RetainedBusARN)

    init?(arn: String) {
        guard arn.utf8.count <= 1_011,
            let bus = RetainedBusARN(arn).map(Self.retained) ?? BusAddress(arn: arn).map(Self.classic)
        else { return nil }
        self = bus
    }

    var arn: String {
        switch self {
        case .classic(let bus): bus.arn
        case .retained(let bus): bus.description
        }
    }

    var keyed: KeyedResource {
        switch self {
        case .classic(let bus): bus.keyed
        case .retained(let bus): bus.keyed
        }
    }

    var account: AccountID { keyed.account }
    var region: String { keyed.region }

    /// What a list shows of it.
    func json(description: String?) -> JSONObject {
        let (name, kind): (String, JSONValue) =
            switch self {
            case .classic(let bus): (bus.name, "classic")
            case .retained(let bus): (bus.name, "retained")
            }
        var item: JSONObject = [
            "bus": .string(arn), "name": .string(name), "kind": kind, "owner": .string(account.description),
            "region": .string(region),
        ]
        item.put("description", description?.isEmpty == true ? nil : description)
        return item
    }

    func resource(_ router: EventRouter, _ scope: RetainedScope) -> PolicyResource {
        switch self {
        case .classic(let bus): router.resources.bus(bus).resource
        case .retained(let bus): scope.buses.resource(bus)
        }
    }
}

/// The events of one source and detail type, or the raw events of one content type.
enum EventType: Hashable, Comparable {
    case envelope(source: TextKey, detailType: TextKey)
    case raw(contentType: TextKey)

    init(_ document: RetainedDocument) {
        guard let source = document[.source], let detailType = document[.detailType] else {
            self = .raw(contentType: TextKey(document[.contentType] ?? ""))
            return
        }
        self = .envelope(source: TextKey(source), detailType: TextKey(detailType))
    }

    init(_ kind: EventKind) { self = .envelope(source: TextKey(kind.source), detailType: TextKey(kind.detailType)) }

    /// Reads ``json``.
    init(_ fields: JSONObject) {
        guard let source = fields["source"]?.string, let detailType = fields["detailType"]?.string else {
            self = .raw(contentType: TextKey(fields["contentType"]?.string ?? ""))
            return
        }
        self = .envelope(source: TextKey(source), detailType: TextKey(detailType))
    }

    var json: JSONObject {
        switch self {
        case .envelope(let source, let type): ["source": .string(source.text), "detailType": .string(type.text)]
        case .raw(let type): ["contentType": .string(type.text)]
        }
    }

    var title: String {
        switch self {
        case .envelope(let source, let type): "\(source) \(type)"
        case .raw(let type): type.text
        }
    }

    var choice: EventChoice {
        guard case .envelope(let source, let type) = self else { return .kind(source: nil, detailType: nil) }
        return .kind(source: source, detailType: type)
    }

    var isJSON: Bool {
        guard case .raw(let type) = self else { return true }
        return RetainedDocument.isJSON(contentType: type.text)
    }

    /// The action that publishes such an event, with its condition keys.
    var publishing: (action: String, keys: ConditionValues) {
        let typeKey: String = "events:SystemMetadata/ContentType"
        switch self {
        case .raw(let type): return ("events:PutRawEvents", [(typeKey, [type.text])])
        case .envelope(let source, let type):
            let keys: ConditionValues = [
                ("events:source", [source.text]), ("events:detail-type", [type.text]),
                (typeKey, [PublishedEntry.envelopeType]),
            ]
            return ("events:PutEvents", keys)
        }
    }
}
