import Authorization
import EventModel
import PeerProtocol
import QueueAccess

/// Takes the deliveries that other cells send to one kind of resource. The receiver has checked the certificate, the policy,
/// duplicates and the sender's limits.
package protocol TargetInbox {
    /// The IAM action that the sender needs.
    var action: String { get }
    /// Whether outcomes take too long for the response to wait, so that the sender polls.
    var isLongRunning: Bool { get }

    /// The resource of an ARN, or why nothing can be delivered to it.
    func resource(_ arn: ARN) -> Result<PolicyResource, InboxRefusal>

    /// The verdict that an allowed delivery would get now.
    func foresee(_ arn: ARN) -> PeerVerdict

    /// Delivers in order. It finishes each delivery exactly once, with `accepted` only if a crash cannot undo it.
    func accept(_ deliveries: [IncomingDelivery], to arn: ARN)
}

package struct InboxRefusal: Error {
    let verdict: PeerVerdict

    package init(_ verdict: PeerVerdict) { self.verdict = verdict }
}

/// A delivery from another cell. Its message is untrusted.
package struct IncomingDelivery {
    package let id: DeliveryID
    package let sender: DuplicateWindow.Sender
    package let principal: RemotePrincipal
    package let message: TargetMessage
    package let payload: ArraySlice<UInt8>
    package let traceHeader: String
    /// Whether it comes from an ordered rule.
    package var isOrdered: Bool = false
    /// The queue that the receiver has opened for it; nil for other resources.
    package var queue: OpenQueue?
    /// Whether it may still begin after a wait: its sender has not withdrawn it, and the policies of this cell allow it.
    package let mayBegin: () -> Bool
    package let finish: (PeerVerdict) -> Void
}

extension TargetMessage {
    /// A poll that also asks not to begin the delivery if it still waits. Earlier releases take it for a plain poll.
    static let withdrawal: TargetMessage = TargetMessage(payload: nil, id: "withdrawn")
}
