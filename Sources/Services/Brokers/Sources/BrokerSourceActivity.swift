import Delivery
import SansIO

/// Why a message can never become an event.
package struct MessageRejection: Error, Equatable {
    /// The raw value is the `ERROR_CODE` of a dead letter.
    package enum Cause: String {
        case tooLarge = "MESSAGE_TOO_LARGE"
        case unreadable = "MESSAGE_UNREADABLE"
        case tooComplex = "MESSAGE_TOO_COMPLEX"
        case denied = "NO_PERMISSIONS"
        case loop = "LOOP_DETECTED"
        /// A message with QoS 0 was still waiting when its connection ended.
        case disconnected = "CONNECTION_ENDED"
    }

    let cause: Cause
    let message: String

    init(_ cause: Cause, _ message: String) { (self.cause, self.message) = (cause, message) }

    /// For the node's log. Why a message cannot be read may quote it.
    var withoutQuotes: String { cause == .unreadable ? "The message cannot be read." : message }
}

/// What became of the messages of an MQTT source, or of all of them, since this node began to serve.
package final class BrokerSourceActivity {
    package struct Refusals {
        package let count: UInt64
        /// These describe the latest one.
        package let message: String
        package let topic: QuotingText
        package let time: Timestamp
    }

    package private(set) var accepted: UInt64 = 0
    package private(set) var echoes: UInt64 = 0
    package private(set) var deadLettered: UInt64 = 0
    /// The messages that no dead-letter queue took, including those that were kept.
    package private(set) var dropped: UInt64 = 0
    package private(set) var lostSessions: UInt64 = 0
    package private(set) var lastEvent: (id: String, time: Timestamp)?
    package private(set) var refusals: [MessageRejection.Cause: Refusals] = [:]
    private let total: BrokerSourceActivity?

    /// All that is noted here also counts for `total`.
    init(total: BrokerSourceActivity? = nil) { self.total = total }

    func noteEvents(_ count: Int, lastID: String, at time: Timestamp) {
        accepted += UInt64(count)
        lastEvent = (lastID, time)
        total?.noteEvents(count, lastID: lastID, at: time)
    }

    func noteEcho() {
        echoes += 1
        total?.noteEcho()
    }

    func noteLostSession() {
        lostSessions += 1
        total?.noteLostSession()
    }

    func note(_ rejection: MessageRejection, topic: String, isDeadLettered: Bool, at time: Timestamp) {
        if isDeadLettered { deadLettered += 1 } else { dropped += 1 }
        refusals[rejection.cause] = Refusals(
            count: (refusals[rejection.cause]?.count ?? 0) + 1,
            message: rejection.message.cut(toBytes: 1_024),
            topic: QuotingText(topic.cut(toBytes: 256), code: "the topic"),
            time: time
        )
        total?.note(rejection, topic: topic, isDeadLettered: isDeadLettered, at: time)
    }
}

extension String {
    /// The whole characters within so many bytes.
    func cut(toBytes limit: Int) -> String {
        guard utf8.count > limit else { return self }
        var end = utf8.index(startIndex, offsetBy: max(0, limit))
        while UTF8.isContinuation(utf8[end]) { end = utf8.index(before: end) }
        return String(decoding: utf8[..<end], as: UTF8.self)
    }
}
