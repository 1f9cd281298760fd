import Delivery
import EventModel
import EventTransform
import PeerProtocol
import QueueAccess
import Queues
import SansIO
import StorePorts

/// What a target adds to a payload for a queue, in this cell or another.
struct QueueMessageForm {
    private let target: RuleTarget
    /// The `MessageGroupId` of the messages: a constant, or a path into the event (spec: patterns §4.8).
    private let group: TargetParameter?
    let isFIFO: Bool

    init(_ target: RuleTarget) {
        self.target = target
        let definition = target.revision.target.definition
        let text = definition["SqsParameters"]?.object?["MessageGroupId"]?.string ?? ""
        group = text.isEmpty ? nil : target.isScheduled ? .text(text) : TargetParameter(text)
        isFIFO = target.revision.target.arn.hasSuffix(".fifo")
    }

    /// Adds the group and the event's id to a message that needs them.
    func complete(_ delivery: inout QueueDelivery, for payload: TargetPayload) -> DeliveryFailure? {
        if let record = payload.piped {
            delivery.groupID = record.group
            delivery.attributes = record.attributes
            if isFIFO { delivery.deduplicationID = record.deduplicationID ?? record.id }
            return nil
        }
        if let record = payload.subscribed {
            do throws(DeliveryFailure) {
                try QueueParameters(record.parameters, isFIFO: isFIFO).complete(&delivery, for: record, of: target.rule)
                return nil
            } catch { return error }
        }
        guard group != nil || isFIFO else { return nil }
        let event: EventDocument = target.isScheduled ? EventDocument([]) : target.document(of: payload)
        let work: WorkBudget = target.events.linearWork
        if let group {
            let id = group.text(for: event, work: work) ?? "{}"
            guard Self.isGroup(id) else {
                return .invalidGroup(id)
            }
            delivery.groupID = id
        }
        guard isFIFO else { return nil }
        if target.isScheduled {
            delivery.deduplicationID = payload.occurrence.map { OccurrenceID.eventID(of: $0.id) }
        } else if let id = Self.eventID.text(for: event, work: work) {
            // A replayed event has the id of the first one, and is to come again.
            delivery.deduplicationID = Self.replay.text(for: event, work: work).map { "\(id)/\($0)" } ?? id
        }
        return nil
    }

    private static let eventID = TargetParameter("$.id")
    private static let replay = TargetParameter("$.replay-name")

    static func isGroup(_ id: String) -> Bool { SubscribedRecord.isToken(id) }
}

extension TargetMessage {
    init(_ delivery: QueueDelivery) {
        self.init(payload: delivery.payload, groupID: delivery.groupID, id: delivery.deduplicationID)
        attributes = delivery.attributes.map { Attribute(name: $0.name, value: $0.value) }
        keptDelivery = delivery.keptDelivery
        isSubscriberLetter = attributes.contains { $0.name == KeptDelivery.roleAttribute }
    }
}

extension DeliveryFailure {
    /// The path of `MessageGroupId` leads to something that is no group id.
    fileprivate static func invalidGroup(_ id: String) -> DeliveryFailure {
        let reason = "MessageGroupId can only include alphanumeric and punctuation characters. 1 to 128 in length."
        return .permanent(
            "INVALID_PARAMETER",
            "Value \(id.prefix(200)) for parameter MessageGroupId is invalid. Reason: \(reason)"
        )
    }

    /// The queue does not exist (spec: patterns §5.4).
    static func missingQueue(_ arn: String) -> DeliveryFailure {
        let text = "The specified queue does not exist: \(arn)."
        return .permanent("NO_RESOURCE", text)
    }

    init(_ unfit: UnfitMessage) { self = .permanent("INVALID_PARAMETER", unfit.description) }

    init(_ refusal: QueueRefusal<DeliveryFailure>, by queue: String) {
        switch refusal {
        case .missing: self = .missingQueue(queue)
        case .denied(let failure): self = failure
        case .key(let fault): self.init(fault)
        case .pull(let text): self = .permanent("NO_PERMISSIONS", text)
        }
    }
}
