import EventModel
import Membership
import PeerProtocol
import SansIO

/// Events from retry queues. They fill the link, within a ``BacklogWindow``, and new events pass them.
extension PeerForwarder {
    /// When the events of a backlog were authorized, and under which ``BacklogGate/revision``.
    struct Stamp {
        let time: Duration
        let revision: UInt64
    }

    /// Bounds how long a suspension or a change of a role can be missed while a link is much slower than before.
    private static let authorizationLife: Duration = .seconds(30)
    /// A request that fails sooner holds up nothing.
    private static let slowFailure: Duration = .seconds(1)
    /// Long enough for a connection to write one request before the next.
    private static let gap: Duration = .milliseconds(1)

    /// Sends deliveries to the cell that hosts an account. Those of one call keep their order, except for large ones.
    package func forward(
        _ entries: [ForwardEntry],
        to account: AccountID,
        isBacklog: Bool,
        completion: @escaping BatchCompletion
    ) {
        submit(entries, to: account, deadline: nil, isBacklog: isBacklog, completion: completion)
    }

    /// Whether the requests of a lane cross a link on which each byte is paid for.
    func isMetered(_ lane: Lane) -> Bool {
        dialled.keeper?.economy?.terms.isMetered == true
            || uplinks.sessions(of: lane.cell).first?.wire?.peerTerms?.isMetered == true
    }

    /// Counts a request of a backlog that has left with `count` bytes. A batch counts once, however often it is repeated.
    func countInWindow(_ request: PeerRequest, bytes count: Int) {
        let batch: OpenBatch = request.batch
        guard batch.isBacklog, batch.flight == nil, batch.open > 0, count > 0 else { return }
        batch.flight = request.lane.batcher.window.send(count, plainBytes: request.bytes, now: clock.elapsed)
        guard request.lane.batcher.needsGap else { return }
        request.lane.batcher.isInGap = true
        _ = clock.schedule(after: Self.gap, for: .node) { [weak self, lane = request.lane] in
            lane.batcher.isInGap = false
            self?.pump(lane)
        }
    }

    /// Frees the bytes of a batch that has ended.
    func leaveWindow(_ batch: OpenBatch, of lane: Lane) {
        guard let flight = batch.flight else { return }
        if batch.isAnswered {
            lane.batcher.window.answered(flight, now: clock.elapsed)
        } else {
            lane.batcher.window.failed(flight)
        }
    }

    /// Returns the events of backlogs to their sender whose authorization may be out of date; the result has the others.
    func dropOutdated(_ items: [Item]) -> [Item] {
        guard items.contains(where: \.isBacklog) else { return items }
        let now: Duration = clock.elapsed
        return items.filter { item in
            guard let stamp = item.stamp,
                gate.isClosed || stamp.revision != gate.revision || now - stamp.time > Self.authorizationLife
            else { return true }
            fail(item, ForwardFailure(.overloaded, "The event has waited for the link, so it is authorized again."))
            return false
        }
    }

    /// Returns the waiting backlogs to their retry queues if a request has failed slowly. Otherwise each window of them would wait for
    /// a timeout of its own. If the cell cannot be reached at all, new events go too, because they would be in the way of newer ones
    /// when it is back. That counts as no attempt, so they keep their sequence, in which they compress best.
    func returnWaiting(behind request: PeerRequest, after failure: ForwardFailure) {
        guard clock.now - request.batch.began >= Self.slowFailure else { return }
        let isUnreachable: Bool = failure.code == .unreachable && !failure.mayHaveArrived
        let items: [Item] = request.lane.removeWaiting(includingNew: isUnreachable)
        let text: String = "The event was not sent, because an earlier request has failed: \(failure.message)"
        for item in items {
            // A caller that waits is told the cause, and is not asked to slow down.
            guard item.deadline == nil else {
                fail(item, failure)
                continue
            }
            statistics.failures[ForwardFailure.Code.overloaded.rawValue, default: 0] += 1
            item.finish(.failure(ForwardFailure(.overloaded, text)))
        }
    }
}
