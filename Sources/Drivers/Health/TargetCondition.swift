import Delivery
import EventModel
import Router
import SansIO

/// A series of failures. It ends once the target works again and has caught up.
package struct Outage: Equatable, Sendable {
    package var since: Timestamp
    /// The latest failure.
    package var code: String
    package var message: QuotingText
    package var failedAt: Timestamp
    package var failures: UInt64 = 0
    /// Whether an attempt has succeeded since the latest failure.
    package var isOver: Bool = false
    /// Whether attempts have failed for ``HealthPace/grace`` without a success.
    var isLasting: Bool = false
    /// False while only notices have failed, which must cause no further ones.
    var concernsEvents: Bool = false
    /// For a pipe, a mapping or a subscriber, whether only a successful batch ends the failure, and not the end of an obstacle.
    var hasFailedBatch: Bool = false
    /// For schedules, the role of the latest failure. Only a success with that role, or of the same schedule, ends the failure.
    var role: String?
    /// Whether the destination is paused. An earlier failure stays, because only a success shows that it is mended.
    package var isPaused: Bool = false

    private static let maximumMessageBytes: Int = 1_024

    init(_ failure: DeliveryFailure, at time: Timestamp) {
        since = time
        code = String(failure.code.prefix(128))
        message = failure.message.truncated(toBytes: Self.maximumMessageBytes)
        failedAt = time
    }

    /// Whether nothing has failed, and deliveries only wait for the end of a pause.
    package var isOnlyPause: Bool { code == DeliveryFailure.pauseCode }

    package var failure: DeliveryFailure {
        var failure: DeliveryFailure = DeliveryFailure(code: code, message: "", isRetryable: true)
        failure.message = message
        return failure
    }
}

/// The letters of one target in one queue.
package struct LetterTally: Equatable, Sendable {
    /// The ARN of the queue. For a subscription it is that of the rule, as the operations on its letters take it.
    package var queue: String
    package var count: UInt64
    package var oldest: Timestamp
    /// When the oldest one expires; nil if that is unknown.
    package var expires: Timestamp?
}

/// What is wrong with a target. All times are by the wall clock.
package struct TargetCondition: Equatable, Sendable {
    /// The ARN of the target.
    package var target: String
    package var outage: Outage?
    /// Whether the last outage has ended with a success, and not because the target was removed.
    var hasRecovered: Bool = false
    /// The deliveries that waited at the last review. Views of this cell's own targets count them anew.
    package var waiting: UInt64 = 0
    /// By the ARN of the queue.
    package var letters: [LetterTally] = []
    /// When an event last became a letter. Notices do not count.
    var keptAt: Timestamp?
    /// The place that took the latest letter, if this cell cannot count what it has.
    var uncountedQueue: String?
    /// The events that were lost, until none has been for ``HealthPace/memory``.
    package var discarded: UInt64 = 0
    var discardedAt: Timestamp?
    /// An event that has failed.
    var sample: EventHeading?
    /// The ARN of the schedule that has failed last.
    var schedule: String?
    /// The fields that a subscription reads, and that events have lost.
    package var brokenFields: [BrokenField] = []
    /// The ARN of a subscriber's queue, from when it was found unattended until a consumer is back.
    var unattendedQueue: String?
    /// When the bus took the oldest event that it keeps for a stalled subscriber.
    package var heldFrom: Timestamp?

    package var letterCount: UInt64 { letters.reduce(0) { $0 &+ $1.count } }

    var isFine: Bool { outage == nil && letters.isEmpty && discarded == 0 && brokenFields.isEmpty && heldFrom == nil }

    /// The condition without what changes with each event. A change of this is written at once.
    var state: TargetCondition {
        var state: TargetCondition = self
        if state.outage?.isLasting == false, letters.isEmpty, discarded == 0 { state.outage = nil }
        state.outage?.failures = 0
        state.outage?.failedAt = .zero
        state.outage?.message = QuotingText("", code: "")
        state.letters = letters.map { LetterTally(queue: $0.queue, count: 0, oldest: .zero) }
        state.waiting = 0
        state.keptAt = nil
        state.discarded = min(1, discarded)
        state.discardedAt = nil
        state.sample = nil
        state.schedule = nil
        state.outage?.role = nil
        state.heldFrom = heldFrom.map { _ in .zero }
        return state
    }

    /// Replaces the tally of a queue. A count of zero removes it.
    mutating func set(_ tally: LetterTally) {
        letters.removeAll { $0.queue == tally.queue }
        guard tally.count > 0 else { return }
        letters.insert(tally, at: letters.orderedIndex { TextKey($0.queue) < TextKey(tally.queue) })
    }

    mutating func discard(_ count: UInt64, at time: Timestamp) {
        guard count > 0 else { return }
        discarded &+= count
        discardedAt = time
    }
}
