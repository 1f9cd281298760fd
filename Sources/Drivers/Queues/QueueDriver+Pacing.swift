import Accounting
import EventModel
import SansIO

/// Lets producers wait in place of consumers while the node is what holds these up (decision 88).
///
/// A consumer needs two calls for what a producer adds with one, and each call waits in the same lines: for the shard, the disk and the
/// other members. No order on the shard alone makes up for that, so producers get their answers later, and the lines become shorter.
extension QueueDriver {
    /// A consumer is queued twice for a message, and only about half of that time is in the store, where it is measured.
    private static let waitFactor: Int64 = 4
    /// An answer waits at most so many times as long as its own write took.
    private static let longestWaitFactor: Int64 = 4
    /// An account with fewer calls under way is not what saturates the node.
    private static let leastCalls: Int = 4

    /// Whether consumers of any queue waited for the node lately. Otherwise no queue has a ``lag(of:at:)``.
    package func delaysConsumers(at now: Timestamp) -> Bool { congestion.lasts(at: now) }

    /// How many messages of a queue no consumer has asked for; nil unless its consumers wait for the node.
    package func lag(of key: QueueKey, at now: Timestamp) -> Int? {
        guard let state = queues[key], state.flow.queuedMilliseconds(times: Self.waitFactor, at: now) > 0 else {
            return nil
        }
        return state.pace.unclaimed
    }

    /// Answers a call that has added durably to a queue: at once, or a little later if its ``lag(of:at:)`` is a backlog.
    ///
    /// - Parameters:
    ///   - account: the caller's account.
    ///   - key: the queue.
    ///   - count: the number of queues with a lag that each of its events has reached. The consumers of each need their own calls.
    ///   - start: when the call began its write.
    ///   - send: sends the answer.
    package func answerProducer(
        _ account: AccountID,
        of key: QueueKey,
        among count: Int = 1,
        writingSince start: Timestamp,
        _ send: @escaping () -> Void
    ) {
        guard !isShutDown, congestion.lasts(at: start), let state = queues[key], state.hasBacklog else { return send() }
        let now: Timestamp = clock.now
        let usage: AccountUsage = accounts[account]
        // Further queues count twice, because only a few calls of consumers can overtake a put.
        let weight: Int64 = 2 * Int64(count) - 1
        let milliseconds: Int64 = min(
            state.flow.queuedMilliseconds(times: Self.waitFactor * weight, at: now),
            Self.longestWaitFactor * weight * (now.milliseconds - start.milliseconds)
        )
        // The wait must not make the account reach its quota.
        guard milliseconds > 0, usage.callsUnderWay >= Self.leastCalls, usage.hasCallsToSpare else { return send() }
        // Otherwise the account would seem quiet, and the consumers would pause for its next calls.
        usage.noteFlood()
        heldAnswers.hold(for: state.queue.number, atMost: .milliseconds(milliseconds), send)
    }

    func noteDelete(of count: Int, from state: QueueState, receivedAt: Timestamp, askedAt: Timestamp) {
        let now: Timestamp = clock.now
        // The time of the receipt is the consumer's word.
        let received: Int64 = min(max(0, receivedAt.milliseconds), askedAt.milliseconds)
        let queued: Int64 = congestion.noteDelete(from: askedAt, to: now)
        state.flow.delete(count, handled: askedAt.milliseconds - received, queued: queued, at: now)
    }
}

extension QueueState {
    /// Four full receives. Fewer messages delay little, and keep the writes of consumers large.
    private static let smallBacklog: Int = 40

    /// Whether more than a few new messages wait for a receive.
    var hasBacklog: Bool { pace.unclaimed > Self.smallBacklog }

    /// Notes new messages that any receive can take.
    func noteAvailable(_ count: Int, at now: Timestamp) {
        pace.add(count)
        flow.add(count, at: now)
    }
}
