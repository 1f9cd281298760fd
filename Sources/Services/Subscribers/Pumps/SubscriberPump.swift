import BusFeeds
import EventModel
import Queues
import RetainedModel
import Router
import SansIO
import StorePorts

/// Brings the events of one subscriber from its ``FeedReader`` to an outlet: the delivery driver, or the consumers of a pull queue.
///
/// Every change only calls ``poke()``. On a later turn, ``advance()`` compares what is with what should be, and takes the next step.
final class SubscriberPump {
    let reader: FeedReader
    let revisions: SubscriberRevisions
    let push: PushOutlet
    /// Nil unless the subscriber has a pull queue.
    private(set) var pull: PullOutlet?
    /// Nil unless the target is a queue.
    let targetQueue: QueueKey?
    private let host: PumpHost

    init(_ record: SubscriberRecord, progress: Progress?, host: PumpHost) {
        self.host = host
        reader = FeedReader(record, progress: progress, host: host)
        revisions = SubscriberRevisions(host.router)
        push = PushOutlet(reader, revisions: revisions)
        targetQueue = record.targetQueue
        reader.alarm.pump = self
    }

    var record: SubscriberRecord { reader.record }
    var account: AccountID { record.arn.account }
    var progress: Progress { reader.progress }
    var owner: OwnerLink { reader.owner }
    /// The bytes of the events that it has read, and that the delivery driver does not bound.
    var heldBytes: Int { Int(push.unattempted.bytes) + (pull?.heldBytes ?? 0) }

    var isAtRest: Bool {
        reader.isAtRest && pull?.isWriting != true && (reader.phase.isClosed || !push.isInDoubt)
    }

    func poke() { reader.alarm.poke() }

    func update(_ new: SubscriberRecord) {
        let old: SubscriberRecord = record
        reader.update(new)
        revisions.setStopped(!new.isRunning)
        if new.attachment != old.attachment || new.run != old.run || new.configuration != old.configuration {
            revisions.doubt()
            push.forgetOutage()
            halt()
            // The events of a new filter must get rising sequences.
            if new.filter != old.filter { reader.position.window.forgetRefs() }
        }
        if !new.isRunning { reader.position.save(within: .zero) }
        poke()
    }

    /// Shows the subscriber's position in a pull queue from now on; nil while it still leaves another one.
    func bind(to queue: PullQueue) -> PullOutlet? {
        guard pull == nil else { return nil }
        reader.cancelRead()
        push.forgetOutage()
        pull = PullOutlet(queue, reader: reader, revisions: revisions, letters: push)
        poke()
        return pull
    }

    /// Ends the pump of a subscriber that is deleted or has left the cell. Attempts under way may still end.
    func close() {
        reader.close()
        advance()
    }

    /// Lets the caller talk to the owner until ``release()``. Calls the action when no request of the pump can overtake it, and the
    /// received messages of a pull queue no longer depend on the log.
    func hold(then action: @escaping () -> Void) {
        holdReceives { [reader] in reader.afterRequests(action) }
    }

    /// The same without waiting for the owner.
    func holdReceives(then action: @escaping () -> Void) {
        reader.hold()
        halt()
        if pull?.moveReceivedToRows(then: action) != true { action() }
    }

    func release() {
        reader.release()
        poke()
    }

    /// Ends the read, and gives back what has not reached the target.
    private func halt() {
        reader.cancelRead()
        push.halt()
        pull?.halt()
    }

    func advance() {
        guard host.isServing else { return reader.cancelRead() }
        reader.countMemory()
        followQueue()
        if !reader.isRunning { halt() }
        if prepare() {
            if let pull { pull.read() } else { push.read() }
        }
        pull?.advance()
    }

    private func followQueue() {
        if let pull, pull.isQueueRemoved, !pull.isWriting {
            pull.unbind()
            self.pull = nil
        }
        // The queue driver gives a pull queue to the oldest of its subscribers.
        if pull == nil, !reader.phase.isClosed, let targetQueue { _ = host.router.queues.subscriber(of: targetQueue) }
    }

    /// Takes the next of the steps that come before reading. Returns true if none is left.
    private func prepare() -> Bool {
        guard reader.requests == 0 else { return false }
        let isEmpty: Bool = reader.position.window.isEmpty
        if reader.phase.isClosed {
            if isEmpty, pull?.isWriting != true { letGo() }
            return false
        }
        if push.isInDoubt, isEmpty {
            push.verifyWrite()
            return false
        }
        guard reader.phase == .open, !record.isRevoked, host.isActive(account) else { return false }
        if !reader.isInPresentRun {
            guard isEmpty else { return false }
            reader.beginRun()
            push.beginRun()
            pull?.beginRun()
        }
        guard reader.attachWhenDue(), reader.isRunning, !reader.position.window.progress.hasEnded else { return false }
        if revisions.fits(record) { return true }
        if isEmpty { renewTarget() }
        return false
    }

    private func letGo() {
        if let key = revisions.current { host.readers[key] = nil }
        revisions.release()
        pull?.unbind()
        pull = nil
        reader.end()
    }

    private func renewTarget() {
        let former: UInt64? = revisions.current
        reader.beginRequest()
        revisions.renew(for: record) { [self] isStored in
            if isStored, let former {
                host.readers[former] = nil
                reader.position.window.forgetRefs()
            }
            if !isStored { reader.rest(until: host.clock.now + .seconds(1)) }
            revisions.setStopped(!record.isRunning)
            reader.endRequest()
        }
    }
}
