import Authorization
import Delivery
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Events that a rule, a schedule or a subscriber sends to a retained bus.
struct Forwarding {
    let bus: RetainedBusARN
    var entries: [PublishedEntry]
    let isContentBased: Bool
    /// Whether the entries behind a denied one wait, because their sender retries it and keeps an order.
    let stopsAtDenial: Bool

    /// The most bytes of an entry: the largest event in Base64, with its metadata.
    static let maximumBytes: Int = 3 << 19
}

/// What a retained bus says to a forwarded entry.
struct ForwardingVerdict: Error, Equatable {
    enum Kind: String {
        case taken
        case denied
        case invalid
        case loop
        case missing
        /// The bus cannot take it now.
        case later
        /// It was not looked at; see ``Forwarding/stopsAtDenial``.
        case skipped
    }

    let kind: Kind
    let text: String

    static let taken: ForwardingVerdict = ForwardingVerdict(.taken, "")

    init(_ kind: Kind, _ text: String) { (self.kind, self.text) = (kind, text) }

    init(_ fault: RetainedBusFault) {
        switch fault {
        case .noBus: self.init(.missing, fault.text)
        case .key(let key) where key.isFinal: self.init(.denied, fault.text)
        case .resource(.store(let error)) where error.code == .tooLarge: self.init(.invalid, fault.text)
        default: self.init(.later, fault.text)
        }
    }

    /// Nil if the bus has the event.
    var failure: DeliveryFailure? {
        switch kind {
        case .taken: return nil
        case .denied: return .refusal(text)
        case .invalid: return .permanent("INVALID_PARAMETER", text)
        case .loop: return .permanent("LOOP_DETECTED", text)
        case .missing: return .permanent("NO_RESOURCE", text)
        case .skipped: return .outOfOrder
        case .later: return .waiting("THROTTLING", text)
        }
    }
}

extension DeliveryFailure {
    /// The bus is probed every few seconds, and no delivery uses up an attempt.
    static func waiting(_ code: String, _ text: String) -> DeliveryFailure {
        var failure = DeliveryFailure(code: code, text: QuotingText(plain: text), isRetryable: true)
        (failure.retryWithin, failure.isOfLink) = (.seconds(5), true)
        return failure
    }
}

extension PublishedEntry {
    /// The entry for a classic event; nil unless the bytes are one.
    init?(envelope: ArraySlice<UInt8>) {
        guard let facts = EnvelopeFacts(Array(envelope)) else { return nil }
        self.init(data: envelope, contentType: Self.envelopeType)
        kind = (facts.kind.source, facts.kind.detailType)
    }

    /// Why the fields beside the data break the rules of PutRawEvents; nil if they do not.
    var fault: String? {
        guard [group, deduplicationID].allSatisfy({ (1...128).contains($0?.unicodeScalars.count ?? 1) }) else {
            return "EventGroupId and DeduplicationId must have 1 to 128 characters."
        }
        let isValid: (JSONObject.Member) -> Bool = { member in
            (1...128).contains(member.key.unicodeScalars.count) && !member.key.utf8.contains(UInt8(ascii: "/"))
                && member.value.string?.isEmpty == false
        }
        guard metadata.members.count <= 100, metadata.members.allSatisfy(isValid),
            Set(metadata.members.map { TextKey($0.key) }).count == metadata.members.count
        else {
            return
                "Metadata can have 100 texts that are not empty, under different keys of 1 to 128 characters without /."
        }
        guard Publication.size(of: self) <= Forwarding.maximumBytes else {
            return "The event is longer than \(Forwarding.maximumBytes) bytes."
        }
        return nil
    }

    /// The actions that a publisher needs. Only PutRawEvents can set metadata.
    var actions: [String] {
        (kind == nil ? [] : ["events:PutEvents"])
            + (kind != nil && metadata.members.isEmpty ? [] : ["events:PutRawEvents"])
    }

    /// The condition keys (spec: retained-buses §7).
    var conditions: [(key: String, values: [String])] {
        var keys: [(key: String, values: [String])] = [
            ("events:eventBusInvocation", [hops.isEmpty ? "false" : "true"]),
            ("events:SystemMetadata/ContentType", [contentType]),
        ]
        if let kind { keys += [("events:source", [kind.source]), ("events:detail-type", [kind.detailType])] }
        return keys + metadata.members.map { ("events:Metadata/\($0.key)", [$0.value.string ?? ""]) }
    }
}
