import Delivery
import EventModel
import PeerProtocol

/// A hypothetical event on its way to a target.
package struct ForeseenEvent {
    /// The id of an event that no cell need search its history for.
    package static let noID: String = "00000000-0000-0000-0000-000000000000"

    package var envelope: [UInt8]
    /// The buses that passed the event on before the rule's bus, oldest first.
    package var hops: [String]

    package init(envelope: [UInt8], hops: [String]) {
        self.envelope = envelope
        self.hops = hops
    }
}

/// What a target would do with a hypothetical event. The texts are reasons for a person to read.
package enum TargetForecast {
    /// The target would get the event. `resource` is the ARN to show, if it is not the target's own.
    case delivered([String], resource: String? = nil)
    /// The event would wait in the retry queue.
    case waiting([String])
    /// The event would be acknowledged and discarded.
    case dropped(String)
    /// Nothing would be sent or dead-lettered.
    case lost(String)
    /// The delivery would fail and go to the dead-letter queue, if there is one.
    case failed(DeliveryFailure, because: [String] = [])
    /// Another bus of this cell would accept the event.
    case forwarded(to: BusAddress, reasons: [String])
    /// A remote cell would get this entry, and only that cell knows the outcome.
    case remote(BusAddress, ForwardEntry)
    /// The same for a queue or a function of an account.
    case remoteTarget(AccountID, ForwardEntry)
}

extension DeliveryID {
    /// The id of a hypothetical delivery; no store assigns it.
    package static var hypothetical: DeliveryID { DeliveryID(event: 1, target: 1) }
}
