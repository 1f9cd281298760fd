import Arrivals
import SansIO

/// What a dead letter keeps of its delivery, beside the payload that the target would have got
/// (``QueueMessageContent/keptDelivery``).
///
/// Layout, version 1: the version byte; the time of acceptance in milliseconds, 64 bits; the target's id as a 16-bit length and
/// UTF-8 text; the event as ``StoredEvent``. Its envelope is left out if the body of the letter is the same.
package struct KeptDelivery: Equatable, Sendable {
    /// The id of the target in its rule.
    package var targetID: String
    /// When the event was accepted first, by the wall clock. `<aws.events.event.ingestion-time>` is this time.
    package var acceptedAt: Timestamp
    package var event: StoredEvent

    /// The attribute that names the role of a subscription, in the letters for its dead-letter queue.
    package static let roleAttribute: String = "SUBSCRIPTION_ROLE_ARN"
    /// A hop with this beginning tells when the event of a repeated delivery was accepted first. Only targets with an input form
    /// need to know, and those are no buses, so nobody takes it for a bus.
    private static let timeMark = "accepted:"

    package init(targetID: String, acceptedAt: Timestamp, event: StoredEvent) {
        self.targetID = targetID
        self.acceptedAt = acceptedAt
        self.event = event
    }

    /// What to keep of a delivery. `acceptedAt` is the time of the present delivery.
    package init(of event: StoredEvent, toTarget id: String, acceptedAt: Timestamp) {
        self.init(targetID: id, acceptedAt: acceptedAt, event: event)
        guard let first = Self.firstAcceptance(event.hops) else { return }
        self.acceptedAt = first
        self.event.hops.removeLast()
    }

    /// When the event of a repeated delivery was accepted first; nil for any other delivery.
    package static func firstAcceptance(_ hops: [String]) -> Timestamp? {
        guard let last = hops.last, last.hasPrefix(timeMark) else { return nil }
        return Int64(last.dropFirst(timeMark.count)).map { Timestamp(milliseconds: $0) }
    }

    /// The event as the store has it for another delivery, to a target with or without an input form.
    package func stored(hasInputForm: Bool) -> [UInt8] {
        var event = event
        if hasInputForm { event.hops.append("\(Self.timeMark)\(acceptedAt.milliseconds)") }
        return event.encoded
    }

    /// The bytes for a letter with this body.
    package func encoded(beside body: [UInt8]) -> [UInt8] {
        var event = event
        if event.envelope == body { event.envelope = [] }
        var bytes: [UInt8] = [1]
        bytes.appendInteger(acceptedAt.milliseconds)
        let id = targetID.utf8.prefix(0xFFFF)
        bytes.appendInteger(UInt16(id.count))
        bytes.append(contentsOf: id)
        return bytes + event.encoded
    }

    /// Reads what ``encoded(beside:)`` wrote; nil for anything else.
    package init?(_ bytes: [UInt8], beside body: [UInt8]) {
        var reader = ByteReader(bytes)
        guard reader.byte() == 1, let time = reader.integer(Int64.self), let count = reader.integer(UInt16.self),
            let id = reader.range(Int(count)), var event = StoredEvent(decoding: Array(bytes[reader.position...]))
        else { return nil }
        if event.envelope.isEmpty { event.envelope = body }
        self.init(
            targetID: String(decoding: bytes[id], as: UTF8.self),
            acceptedAt: Timestamp(milliseconds: time),
            event: event
        )
    }
}
