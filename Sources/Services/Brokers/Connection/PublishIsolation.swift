import MQTT
import SansIO

/// Finds the message for which a broker closes the connection: those that were in flight are sent again, one at a time.
struct PublishIsolation {
    /// A connection that ends later than this after a message was more likely ended by the network.
    private static let reactionTime: Duration = .seconds(5)
    /// After each so many acknowledgements, one more suspect may be in flight, since there may be no bad message at all.
    private static let acknowledgementsPerSlot: Int = 32
    private static let immediateDials: Int = 8
    private static let quickDials: Int = 64

    /// The acknowledgements on the present connection.
    var acknowledgements: Int = 0
    /// When the last message was sent, if it was a suspect.
    var suspectSentAt: Timestamp?
    /// The value of ``acknowledgements`` when the present run of suspects began.
    private var runBegan: Int = 0
    /// Connections in a row that were closed without an acknowledgement.
    private var fruitlessCloses: Int = 0

    /// Whether so many suspects are bad that other messages should not wait for them.
    var defersSuspects: Bool { fruitlessCloses > 2 }

    /// Whether a message may be sent beside so many others. If so, it counts as sent.
    mutating func admit(isSuspect: Bool, inFlight: Int, now: Timestamp) -> Bool {
        guard isSuspect || suspectSentAt != nil else { return true }
        if suspectSentAt == nil { runBegan = acknowledgements }
        guard inFlight <= (acknowledgements - runBegan) / Self.acknowledgementsPerSlot else { return false }
        suspectSentAt = isSuspect ? now : nil
        return true
    }

    /// Whether a suspect has been in flight for too long to have caused the end of the connection.
    func isOverdue(now: Timestamp) -> Bool { suspectSentAt.map { now - $0 > Self.reactionTime } ?? false }

    /// Notes that the broker has closed the connection with messages in flight, and returns the wait before the next dial.
    mutating func noteClose() -> Duration {
        fruitlessCloses = acknowledgements > 0 ? 0 : fruitlessCloses + 1
        if fruitlessCloses <= Self.immediateDials { return .zero }
        return fruitlessCloses <= Self.quickDials ? .milliseconds(100) : .seconds(1)
    }
}

extension BrokerProblem {
    /// The connection has ended, possibly because of another message. Publish this one again, as a suspect.
    static let unacknowledged: BrokerProblem = BrokerProblem(.closed, "the connection ended before the acknowledgement")

    private static let closingText: String =
        "the broker closes the connection for this message; check its topic, its size and the broker's permissions"

    /// Whether the connection has ended again when this message was alone in flight.
    var isClosingMessage: Bool { kind == .publishFailed && message.hasPrefix(Self.closingText) }

    static func closingMessage(_ cause: BrokerProblem) -> BrokerProblem {
        BrokerProblem(.publishFailed, cause.kind == .closed ? closingText : "\(closingText) (\(cause.message))")
    }
}
