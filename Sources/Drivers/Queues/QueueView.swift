import SansIO
import StorePorts

/// The part of a pull queue that is still in a log (architecture §9).
///
/// A view hands out each event once, and takes its deletion. A message that needs more, such as a second receive, becomes a row of
/// the queue. So the rules for repeated receives and for redrives exist only in the store.
package protocol QueueView: AnyObject {
    /// The ARN of the subscriber whose position it shows.
    var subscriber: String { get }
    var backlog: ViewBacklog { get }
    /// Whether a rewind has yet to remove the rows that it reads again. No row may be received meanwhile.
    var isReplacingRows: Bool { get }

    /// Brings ``backlog`` up to date, as far as that is possible within a few seconds.
    func refresh(then: @escaping () -> Void)

    /// Notes that a consumer wants so many messages, and completes with the bytes that a receive would get at most, or with zero.
    /// With `mayWait`, it waits for a moment if messages are on their way.
    func prepare(for limit: Int, mayWait: Bool, completion: @escaping (Int) -> Void)

    /// Hands out events for the first time, and completes when their receipts are stored.
    func receive(
        limit: Int,
        hiddenFor timeout: Duration,
        completion: @escaping (Result<[ReceivedQueueMessage], QueueFault>) -> Void
    )

    /// Deletes messages durably. Those that are `missing` here may be rows.
    func delete(
        _ messages: [MessageDeletion],
        completion: @escaping (Result<[MessageDeletion.Outcome], QueueFault>) -> Void
    )

    /// Completes with false for a message that may be a row.
    func changeVisibility(
        of key: MessageKey,
        receipt: UInt32?,
        to timeout: Duration,
        completion: @escaping (Result<Bool, QueueFault>) -> Void
    )

    /// A message that is received and is no row.
    func message(_ key: MessageKey) -> QueuedMessage?

    /// Turns the received messages into rows, so that the store knows of all groups in flight. Returns false if there are none.
    /// Otherwise the caller waits for `retry`.
    func moveReceivedToRows(then retry: @escaping () -> Void) -> Bool

    /// Moves the position behind the newest event.
    func skipBacklog(completion: @escaping (Result<Void, QueueFault>) -> Void)

    /// Called when rows may have left the queue, or the queue is gone.
    func noteQueueChanged()
}

/// The messages of a pull queue that are no rows.
package struct ViewBacklog: Equatable {
    /// An estimate if the subscriber does not get every event.
    package var waiting: UInt64
    package var received: UInt64
    /// When the bus took the oldest of them, by the wall clock.
    package var oldest: Timestamp?

    package init(waiting: UInt64, received: UInt64, oldest: Timestamp?) {
        self.waiting = waiting
        self.received = received
        self.oldest = oldest
    }
}

/// The event of a log that a message was made of.
package struct LogOrigin: Sendable, Equatable {
    /// The same for all events whose sequences can be compared with one position.
    package let source: UInt64
    package let sequence: UInt64
    /// When the bus took the event, by the wall clock.
    package let time: Timestamp

    package init(source: UInt64, sequence: UInt64, time: Timestamp) {
        self.source = source
        self.sequence = sequence
        self.time = time
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendInteger(source)
        bytes.appendInteger(sequence)
        bytes.appendInteger(time.milliseconds)
        return bytes
    }

    init?(bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let source = reader.integer(UInt64.self), let sequence = reader.integer(UInt64.self),
            let time = reader.integer(Int64.self)
        else { return nil }
        self.init(source: source, sequence: sequence, time: Timestamp(milliseconds: time))
    }
}
