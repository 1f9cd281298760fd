import Arrivals
import BusFeeds
import EventModel
import Queues
import RetainedModel
import SansIO
import StorePorts

/// An event in the window of a pull queue, with its message.
final class PulledEvent {
    let event: RetainedEvent
    let delivery: QueueDelivery
    /// Nil unless the queue is FIFO.
    let group: UInt64?
    /// When its delay ends, by the wall clock; zero without one.
    let dueAt: Timestamp
    /// When its page came.
    let readAt: Timestamp
    private let naming: MessageNaming

    init(_ event: RetainedEvent, delivery: QueueDelivery, in queue: PullQueue, naming: MessageNaming, readAt: Timestamp)
    {
        self.event = event
        self.delivery = delivery
        self.naming = naming
        self.readAt = readAt
        group = queue.orderedGroup(of: delivery)
        let delay: Duration = queue.delay(of: delivery)
        dueAt = delay > .zero ? event.time + delay : .zero
    }

    /// Its name in the window.
    var ref: UInt64 { delivery.ref.event }
    var sequence: UInt64 { event.sequence }
    var bytes: Int { max(event.stored.count, delivery.payload.count) }

    func content(in queue: PullQueue) -> QueueMessageContent {
        var generator = SeededGenerator(seed: naming.seed ^ sequence)
        let origin = LogOrigin(source: naming.source, sequence: sequence, time: event.time)
        return queue.content(of: delivery, id: MessageID(using: &generator), origin: origin)
    }
}

/// What the messages of a subscriber have in common until it is rewound or changed, or its bus is restored. It is part of the store format.
struct MessageNaming {
    let epoch: UInt64
    /// An event gets the same message ID whenever it is read.
    let seed: UInt64
    /// A rewind replaces only rows that the subscriber would read again, so the filter belongs to it.
    let source: UInt64

    init(_ record: SubscriberRecord, epoch: UInt64) {
        self.epoch = epoch
        seed = Fingerprint.of("\(record.arn) \(epoch) \(record.run.number)".utf8)
        let patterns: [String?] = [record.filter.data, record.filter.metadata, record.filter.systemMetadata]
        source = Fingerprint.of("\(record.arn) \(epoch) \(patterns.map { $0 ?? "" }.joined(separator: " "))".utf8)
    }
}
