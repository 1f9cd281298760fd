import AWSWire
import Authorization
import EventModel
import RetainedBuses
import Router
import SansIO
import SigV4
import Subscribers

/// What the operations act on, and how requests name it.
package struct RetainedScope {
    package static let busType: String = RetainedBusKind.type
    package static let subscriberType: String = SubscriberKind.type
    static let arnLength: ClosedRange<Int> = 1...1_011

    static let pages: PageDialect = PageDialect {
        $0.limitField = "MaxResults"
        $0.tokenLength = 1...4_096
    }

    static let tags: TagDialect = {
        let most: Int = RetainedBusRecord.maximumTags
        var dialect: TagDialect = TagDialect(tooMany: .validation("A resource can have at most \(most) tags."))
        dialect.entry = nil
        dialect.maximumTags = most
        return dialect
    }()

    /// The times in responses, which CBOR marks.
    static let times: [WireMember] = [WireMember("CreationTime", .time), WireMember("LastModifiedTime", .time)]

    let router: EventRouter
    package let buses: RetainedBusCatalog
    package let readers: BusReaders
    package let subscribers: SubscriberCatalog
    let digest: any SigV4Digest

    package init(
        _ router: EventRouter,
        buses: RetainedBusCatalog,
        readers: BusReaders,
        subscribers: SubscriberCatalog,
        digest: any SigV4Digest
    ) {
        (self.router, self.buses, self.readers) = (router, buses, readers)
        (self.subscribers, self.digest) = (subscribers, digest)
    }

    package static func parse<Kind>(_ text: String) throws(AWSError) -> RetainedARN<Kind> {
        guard let arn = RetainedARN<Kind>(text) else {
            if ARN(text)?.resource.hasBytePrefix("event-sourcev2/") == true { throw .noEventSources }
            throw .validation("\(text) is not an ARN of the form arn:aws:events:REGION:ACCOUNT:\(Kind.type)/NAME/ID.")
        }
        return arn
    }

    /// For what no policy can grant to another account.
    package static func parseOwn<Kind>(_ text: String, _ call: APICall) throws(AWSError) -> RetainedARN<Kind> {
        let arn: RetainedARN<Kind> = try parse(text)
        guard arn.account == call.caller.account else {
            throw AWSError(.accessDenied, "Only principals of account \(arn.account) can do this to \(arn).")
        }
        return arn
    }

    /// A bus of any account. The call runs in the cell of the bus.
    var anyBus: Resolver<RetainedBusARN> {
        Resolver([Self.busType], field: "EventBusArn", length: Self.arnLength) { text, _ throws(AWSError) in
            let bus: RetainedBusARN = try Self.parse(text)
            return buses.resolve(bus)
        }
    }

    /// A bus of the caller's account. With `isForPolicy`, its policy does not bind the root, so that none locks a bus for good.
    func ownBus(_ field: String, isForPolicy: Bool = false) -> Resolver<RetainedBusARN> {
        Resolver([Self.busType], field: field, length: Self.arnLength) { text, call throws(AWSError) in
            let bus: RetainedBusARN = try Self.parseOwn(text, call)
            let resolved: Resolved<RetainedBusARN> = buses.resolve(bus)
            return isForPolicy && PolicyDecider.isRoot(call.caller.arn) ? resolved.withoutPolicy : resolved
        }
    }

    var ownSubscriber: Resolver<SubscriberARN> {
        Resolver([Self.subscriberType], field: "SubscriberArn", length: Self.arnLength) { text, call throws(AWSError) in
            let subscriber: SubscriberARN = try Self.parseOwn(text, call)
            return subscribers.resolve(subscriber)
        }
    }

    /// A resource that has no ID yet. Policies see it as `TYPE/NAME/*`.
    func new(_ type: String) -> Resolver<NewResource> {
        Resolver([type], field: "Name", length: 1...256, pattern: .retainedName) { name, call in
            let resolved: Resolved<ARN> = Resolved(new: type, named: name, of: call.caller.account, region: call.region)
            return resolved.addressed(by: NewResource(name: name, arn: "\(resolved.address)"))
        }
    }

    /// A subscriber that is stopped learns of its revocation only later, but the owner may be in this cell.
    package func isRevoked(_ record: SubscriberRecord) -> Bool {
        record.isRevoked || readers.reader(record.arn, owner: record.bus.account)?.isRevoked == true
    }

    package func existing(_ bus: RetainedBusARN) throws(AWSError) -> RetainedBusRecord {
        guard let record = buses.record(bus) else { throw .missing(bus) }
        return record
    }

    package func existing(_ subscriber: SubscriberARN) throws(AWSError) -> SubscriberRecord {
        guard let record = subscribers.record(subscriber) else { throw .missing(subscriber) }
        return record
    }
}

/// A bus or a subscriber before it has an ID.
struct NewResource {
    let name: String
    let arn: String
}

/// What tells the repetition of a creation from another request for the same name.
struct ClientToken {
    let text: String
    let requestDigest: String

    /// Nil if the request has no token.
    init?(of call: APICall, digest: any SigV4Digest) {
        guard let text = call.input["ClientToken"]?.string else { return nil }
        self.text = text
        var hash: [UInt8] = Array(repeating: 0, count: 32)
        hash.withUnsafeMutableBytes { result in
            Self.sorted(.object(call.input)).bytes.withUnsafeBytes { digest.sha256($0, into: result) }
        }
        requestDigest = Hexadecimal.text(hash.prefix(16))
    }

    /// The SDK for Go writes the members of a map in any order.
    private static func sorted(_ value: JSONValue) -> JSONValue {
        switch value {
        case .array(let elements): return .array(elements.map(sorted))
        case .object(let object):
            let members: [JSONObject.Member] = object.members.map { .init(key: $0.key, value: sorted($0.value)) }
            return .object(JSONObject(members.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }))
        default: return value
        }
    }

    /// Whether this request has made the resource that has the stored values. Throws if another one had the token.
    func hasMade(token: String?, requestDigest stored: String?) throws(AWSError) -> Bool {
        guard token == text else { return false }
        guard stored == requestDigest else {
            throw AWSError(.tokenMismatch, "The ClientToken was used for a request with other parameters.")
        }
        return true
    }
}
