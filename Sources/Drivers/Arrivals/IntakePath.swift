import Accounting
import Authorization
import EventModel
import PeerProtocol
import RuleCatalog
import SansIO
import StorePorts

/// The path of events to a bus: their sender, the bus that they leave and the bus that they come to.
///
/// The events of one call, batch or frame with the same path share one instance, so that a decision about all of them is made
/// once. An instance lives for one turn of the shard, because policies and rules may change afterwards.
package final class IntakePath {
    package let destination: BusAddress
    /// The bus whose rule sends the events; nil for events that a caller puts.
    package let origin: BusAddress?
    package let sender: EventSender
    /// Whether events may wait for a bus of an account that came to this cell lately.
    package let canWait: Bool
    /// Set with ``place`` if the events can wait, and the account is new on this edge.
    package var setup: EdgeSetup?
    /// The sender under which the duplicate window remembers the deliveries; nil for events that are never repeated.
    package let deliverer: DuplicateWindow.Sender?
    /// The ARN of the destination.
    package let bus: String
    /// Limits of the sender itself, checked for each event after the check for duplicates.
    package var room: (ArrivingEvent) -> IntakeRefusal? = { _ in nil }

    /// The keys of the targets of the rule whose schedule makes the event: they get it whatever the rule's pattern. Nil for all
    /// other events.
    package var scheduledTargets: [UInt64]?

    /// The names of the rules that may get the events, which a replay can choose; nil for all rules.
    package var rules: Set<String>?

    /// The account whose rule sends the events within this cell; nil for events from elsewhere.
    package var forwarder: AccountID?

    /// Whether an ordered rule sends the events.
    package var isOrdered: Bool = false

    /// Whether the events can wait, and so leave a part of the storage to live ones.
    package var leavesRoom: Bool = false

    /// Whether the events replace letters of the account. They need no storage then, and a full disk takes them.
    package var isRedrive: Bool = false

    /// The destination, once it was found.
    package var place: IntakePlace?
    /// Why the key of the destination cannot be used, once the destination was found.
    package var keyFault: KeyFault?
    /// Whether the node makes the events itself. Nobody would repeat them, so they wait in a bus whose key is unavailable.
    package var isFromNode: Bool = false
    /// What the account of the destination uses, once the destination was found.
    package var usage: AccountUsage?
    /// Bytes that count for the account while the events are written, because the deliveries do not count yet.
    private var arriving = (stored: 0, unwritten: 0)
    /// The part of them that counts for subscribers. Adjacent events with the same shares have one element.
    private var arrivingInShares: [(shares: [SubscriberShare], bytes: Int)] = []
    /// The hops of the last event that was allowed to go to the destination.
    package var admittedHops: [String]?
    /// Whether the policies must be asked about each event.
    package var asksPolicies = true
    /// False to ask only whether something denies the events.
    package var needsAllow: Bool = true
    /// The kind of event that the policies allowed last.
    package var allowed: EventKind?
    /// The destination as policies see it, once they were asked.
    package var resource: PolicyResource?
    /// The budget of the call that brings the events, which they share. Without one, each event is a step of its own.
    package var callWork: WorkBudget?
    /// Pays for decisions about events that no bus of this cell takes in.
    package var senderMeter: WorkMeter?
    private var eventWork: WorkBudget?
    private var head: (hops: [String], bytes: [UInt8])?

    package init(
        from origin: BusAddress? = nil,
        to destination: BusAddress,
        by sender: EventSender,
        canWait: Bool = false,
        deliverer: DuplicateWindow.Sender? = nil,
        bus: String? = nil
    ) {
        self.origin = origin
        self.destination = destination
        self.sender = sender
        self.canWait = canWait
        self.deliverer = deliverer
        self.bus = bus ?? destination.arn
    }

    /// The budget for deciding about the current event and for matching it.
    package var work: WorkBudget {
        if let work = callWork ?? eventWork { return work }
        let work = (usage?.work ?? senderMeter)?.budget() ?? .ownerless
        eventWork = work
        return work
    }

    /// Ends the step of an event that no call brings, and returns what it has spent.
    package func endStep() -> Int { eventWork.take()?.spent ?? 0 }

    /// Counts an event with so many targets for the account, until ``endArrival()``. Returns why the account may not store it.
    ///
    /// An event that the account's own rule sends counts already, so only further copies need room. `shares` has an element
    /// for each target of a subscriber, and the caller has found room in them.
    package func beginArrival(of bytes: Int, targets: Int, shares: [SubscriberShare]) -> QuotaExcess? {
        guard let usage else { return nil }
        let added = bytes * (forwarder == destination.account ? targets - 1 : targets)
        if !isRedrive, let excess = usage.excess(storing: added - bytes * shares.count) { return excess }
        if forwarder == nil, let excess = usage.excess(writing: bytes) { return excess }
        usage.store(added)
        if !shares.isEmpty { count(bytes, in: shares) }
        // Each further target becomes a delivery in memory, which counts as 1 KB at least.
        let unwritten = bytes + (targets - 1) << 10
        usage.write(unwritten)
        arriving = (arriving.stored + added, arriving.unwritten + unwritten)
        return nil
    }

    private func count(_ bytes: Int, in shares: [SubscriberShare]) {
        for share in shares { share.add(bytes) }
        if arrivingInShares.last?.shares.elementsEqual(shares, by: ===) == true {
            arrivingInShares[arrivingInShares.count - 1].bytes += bytes
        } else {
            arrivingInShares.append((shares, bytes))
        }
    }

    /// Whether forwarded events must wait before they become several deliveries each. Buses that forward to each other multiply
    /// their numbers of targets, and forwarding is exempt from `unwrittenMegabytes`, which it would otherwise never free.
    package var delaysFanOut: Bool { forwarder != nil && (usage?.unwrittenBytes ?? 0) > Self.maximumFanOutBytes }

    /// Twice of what callers can bring in by default.
    private static let maximumFanOutBytes: Int = 128 << 20

    /// Ends the arrival of all events: their deliveries count now, or nothing was written.
    package func endArrival() {
        usage?.store(-arriving.stored)
        usage?.write(-arriving.unwritten)
        arriving = (0, 0)
        guard !arrivingInShares.isEmpty else { return }
        for (shares, bytes) in arrivingInShares { for share in shares { share.add(-bytes) } }
        arrivingInShares = []
    }

    /// Whether a caller of this cell puts the events.
    package var isPut: Bool { !sender.isRule && deliverer == nil }

    /// An event in its stored form, with the origin as its last hop.
    ///
    /// - Parameters:
    ///   - content: the envelope.
    ///   - hops: the buses before the origin, oldest first.
    ///   - traceHeader: the trace header, or empty.
    ///   - delivery: the delivery that brings the event.
    /// - Returns: the event, with the stored head before the envelope.
    package func event(
        _ content: ArraySlice<UInt8>,
        hops: [String],
        traceHeader: String,
        delivery: DeliveryID
    ) -> ArrivingEvent {
        var bytes: [UInt8] = []
        if traceHeader.isEmpty, let head, head.hops == hops {
            bytes.reserveCapacity(head.bytes.count + content.count)
            bytes.append(contentsOf: head.bytes)
        } else {
            let path = origin.map { hops + [$0.arn] } ?? hops
            bytes = StoredEvent.head(hops: path, traceHeader: traceHeader, envelopeBytes: content.count)
            if traceHeader.isEmpty { head = (hops, Array(bytes)) }
        }
        let start = bytes.count
        bytes.append(contentsOf: content)
        return ArrivingEvent(bytes: bytes, start: start, hops: hops, delivery: delivery)
    }

}
