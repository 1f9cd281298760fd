import Authorization
import EventModel
import Router
import SansIO
import ServiceKit
import SigV4
import Webhooks

/// An authentic, well-formed and permitted request, with its events in their stored form.
package struct VerifiedWebhook {
    struct Event {
        let id: String
        let receipt: UInt128?
        let arriving: ArrivingEvent
    }

    let source: ActiveSource
    let sender: EventSender
    /// The bus whose policy was checked. The source may be updated while the request waits for its turn.
    let bus: BusAddress
    let busARN: String
    /// For the policy of the bus and for its rules, which all events of the request share.
    let work: WorkBudget
    var events: [Event] = []
    /// What the sender expects back from a request that only tests the URL.
    package var challenge: String?
}

/// The checks that come before a request counts for its account.
extension SourceCatalog {
    /// The most bytes that a body may have, as sent and after decoding.
    package func bodyLimit(of source: ActiveSource) -> Int {
        min(source.record.definition.maximumBodyBytes, context.settings.quotas.putEventsBytes)
    }

    /// Checks the method, the size and the credentials of a request, without reading its body.
    package func authenticate(_ request: HTTPRequest, for source: ActiveSource, digest: any SigV4Digest)
        throws(WebhookRefusal)
    {
        let now: Timestamp = context.clock.wall
        guard request.method == "POST" else { throw WebhookRefusal(.method, "Webhooks are sent with POST.") }
        var limit: Int = bodyLimit(of: source)
        if case .bodyTooLarge(let ofListener)? = request.fault { limit = min(limit, ofListener) }
        guard request.fault == nil, request.body.count <= limit else {
            throw .tooLarge(limit: limit)
        }
        try source.record.definition.verify(
            request,
            keys: try source.keys(at: now, in: table, digest: digest),
            now: now,
            digest: digest
        )
    }

    /// Reads and authorizes the events of an authentic request whose body is not encoded.
    package func webhook(in request: HTTPRequest, for source: ActiveSource, digest: any SigV4Digest)
        throws(WebhookRefusal) -> VerifiedWebhook
    {
        let definition: SourceDefinition = source.record.definition
        let now: Timestamp = context.clock.wall
        var webhook = VerifiedWebhook(
            source: source,
            sender: source.sender(over: request.connection),
            bus: source.bus,
            busARN: source.busARN,
            work: context.work(of: source.key.account)
        )
        webhook.challenge = definition.challenge(in: request)
        guard webhook.challenge == nil else { return webhook }
        guard !source.record.isPaused else {
            throw WebhookRefusal(.paused, "The source is paused. Send this again later.")
        }
        for event in try definition.events(of: request, at: source.key.sourcePath) {
            try authorize(event, of: webhook)
            webhook.events.append(try compose(event, of: source, now: now, digest: digest))
        }
        return webhook
    }

    /// Whoever created the source was allowed to put its events, so the policy of the bus need not allow them. A Deny holds.
    private func authorize(_ event: InboundEvent, of webhook: VerifiedWebhook) throws(WebhookRefusal) {
        let source = webhook.source
        if let text = grants.refusal(of: event.source, account: source.key.account, name: source.key.name) {
            throw WebhookRefusal(.denied, text + ".")
        }
        if let text = intake.explicitDenial(
            of: webhook.sender,
            on: source.bus,
            source: event.source,
            detailType: event.detailType,
            work: webhook.work
        ) {
            throw WebhookRefusal(.denied, text)
        }
    }

    private func compose(_ event: InboundEvent, of source: ActiveSource, now: Timestamp, digest: any SigV4Digest)
        throws(WebhookRefusal) -> VerifiedWebhook.Event
    {
        let receipt = event.deliveryID.map { digest.fingerprint(of: Array(source.record.uuid.utf8) + $0) }
        let id = event.id ?? receipt.map(Self.eventID) ?? EventID.make(using: &context.generator)
        let envelope = EventEnvelope(
            id: id,
            detailType: event.detailType,
            source: event.source,
            account: source.key.account,
            time: event.time ?? now,
            region: event.region ?? source.key.region,
            resources: source.record.definition.deliversServiceEvents ? event.resources : [source.arn]
        )
        let head = StoredEvent.head(traceHeader: "")
        let bytes: [UInt8]
        do { bytes = try envelope.bytes(detail: event.detail, after: head) } catch { throw WebhookRefusal(error) }
        guard bytes.count - head.count <= Quotas.maximumEventBytes else {
            throw WebhookRefusal(.tooLarge, "The event is longer than \(Quotas.maximumEventBytes) bytes.")
        }
        return .init(id: id, receipt: receipt, arriving: ArrivingEvent(bytes: bytes, start: head.count, id: id))
    }

    /// A UUID of version 4 that is the same for every repetition, also after the receipt has expired.
    private static func eventID(of receipt: UInt128) -> String {
        EventID.text(
            high: UInt64(receipt >> 64) & ~0xF000 | 0x4000,
            low: UInt64(truncatingIfNeeded: receipt) >> 2 | 1 << 63
        )
    }
}
