import Arrivals
import EventModel
import PeerProtocol
import Queues
import SansIO
import StorePorts

/// Keeps the ids of other cells' deliveries to queues and functions in the duplicate window.
///
/// The window is written after the message. So the write of the message includes a receipt, its ``Deduplication``, and a queue
/// takes such messages only under a durable marker: the time from which the window may lack its receipts. A start copies those
/// receipts to the window, before the queue can forget them.
package final class InboxWindow {
    /// Keeps the marker of a queue at or before a time.
    package struct Hold {
        fileprivate let marker: Marker
        fileprivate let time: Timestamp
    }

    fileprivate final class Marker {
        /// The number of holds, by their time.
        var holds: [Timestamp: Int] = [:]
        /// The writes that wait for the marker; nil once it is durable.
        var waiters: [StoreCompletion<Hold>]?
        var isUsed: Bool = true

        func hold(at time: Timestamp) -> Hold {
            holds[time, default: 0] += 1
            isUsed = true
            return Hold(marker: self, time: time)
        }
    }

    /// Ids, and the holds that end when the ids are durable.
    private struct Batch {
        var ids: WindowRecord = WindowRecord()
        var holds: [Hold] = []
    }

    /// The second half of the keys of messages with a receipt.
    package static let messageTarget: UInt64 = 1
    static let markerPrefix: String = "peer/inbox/"
    /// How often markers advance, which bounds the receipts that a start reads.
    private static let interval: Duration = .seconds(2)
    private static let receiptsPerRead: Int = 1_024

    private let window: DurableWindow
    private let store: any StorePort
    private let clock: any ClockPort
    /// By the canonical ARN of the queue.
    private var markers: [String: Marker] = [:]
    /// The ids of this turn, which share one write.
    private var current: Batch?
    private var recovered: [Batch] = []
    private var isAdvanceScheduled: Bool = false

    package init(_ window: DurableWindow, store: any StorePort, clock: any ClockPort) {
        (self.window, self.store, self.clock) = (window, store, clock)
    }

    /// The receipt of a delivery. It contains the source account, so that no account can suppress the messages of another.
    ///
    /// With `event`, the id of the event, a FIFO queue also takes an event once that reached the rule twice.
    package static func receipt(
        of id: DeliveryID,
        from sender: DuplicateWindow.Sender,
        account: AccountID,
        event: MessageID? = nil
    ) -> Deduplication {
        var generator = SeededGenerator(seed: Fingerprint.of("\(sender.cell) \(sender.origin) \(id.target)".utf8))
        let source = generator.next()
        let number = event.map { $0.high ^ $0.low } ?? id.event
        return Deduplication(
            digest: WordPair(number &+ source, account.number << 24 | generator.next() >> 40),
            id: WordPair(id.event, source)
        )
    }

    /// How the window stores a receipt: under a name that no cell can have, with the source account as the origin.
    private static func entry(of receipt: Deduplication) -> (id: DeliveryID, sender: DuplicateWindow.Sender) {
        (
            DeliveryID(event: receipt.id.high, target: receipt.id.low),
            .init(cell: "#receipts", origin: receipt.digest.low >> 24)
        )
    }

    /// Whether a start has found this receipt, in this cell or in the account's former one.
    package func hasRecovered(_ receipt: Deduplication, in queue: String) -> Bool {
        let (id, sender) = Self.entry(of: receipt)
        return window.contains(id, from: sender, on: queue)
    }

    /// Completes when a queue may take messages with receipts, in the order of the calls.
    package func hold(_ queue: String, completion: @escaping StoreCompletion<Hold>) {
        if let marker = markers[queue] {
            guard marker.waiters != nil else { return completion(.success(marker.hold(at: clock.now))) }
            marker.waiters?.append(completion)
            return
        }
        let marker = Marker()
        marker.waiters = [completion]
        markers[queue] = marker
        store.configure([Self.change(queue, to: clock.now)]) { [self] result in
            let waiters = marker.waiters ?? []
            marker.waiters = nil
            if case .failure = result { markers[queue] = nil }
            scheduleAdvance()
            for waiter in waiters { waiter(result.map { marker.hold(at: clock.now) }) }
        }
    }

    package func remember(_ id: DeliveryID, from sender: DuplicateWindow.Sender, on arn: String) {
        window.note(id, from: sender, on: arn)
        beginBatch()
        current?.ids.add(id, from: sender, on: arn)
    }

    /// Ends a hold once the ids of this turn are durable.
    package func release(_ hold: Hold) {
        beginBatch()
        current?.holds.append(hold)
    }

    private func beginBatch() {
        guard current == nil else { return }
        current = Batch()
        _ = clock.schedule(after: .zero, for: .node) { [self] in
            if let batch = current.take() { write(batch) }
        }
    }

    private func write(_ batch: Batch) {
        window.adopt(batch.ids) { [self] result in
            if case .failure(let error) = result {
                window.onFailure(error)
                // Functions keep succeeding while the store fails, so retries of their ids would pile up.
                guard error.code != .closed, !batch.holds.isEmpty else { return }
                _ = clock.schedule(after: Self.interval, for: .node) { [weak self] in self?.write(batch) }
                return
            }
            for hold in batch.holds {
                let rest = hold.marker.holds[hold.time, default: 1] - 1
                hold.marker.holds[hold.time] = rest > 0 ? rest : nil
            }
        }
    }

    private func scheduleAdvance() {
        guard !isAdvanceScheduled, !markers.isEmpty else { return }
        isAdvanceScheduled = true
        _ = clock.schedule(after: Self.interval, for: .node) { [weak self] in self?.advance() }
    }

    /// Advances the markers, and deletes those of idle queues. If the write fails, the next start only reads more receipts.
    private func advance() {
        var changes: [ConfigurationChange] = []
        for (queue, marker) in markers.sorted(by: { $0.key < $1.key }) where marker.waiters == nil {
            let time = marker.holds.keys.min() ?? (marker.isUsed ? clock.now : nil)
            marker.isUsed = false
            if time == nil { markers[queue] = nil }
            changes.append(Self.change(queue, to: time))
        }
        store.configure(changes) { [self] result in
            isAdvanceScheduled = false
            if case .failure(let error) = result {
                guard error.code != .closed else { return }
                window.onFailure(error)
            }
            scheduleAdvance()
        }
    }

    private static func change(_ queue: String, to time: Timestamp?) -> ConfigurationChange {
        ConfigurationChange(key: markerPrefix + queue, value: time.map { Array(String($0.milliseconds).utf8) })
    }
}

/// Recovery.
extension InboxWindow {
    /// Adds the receipts under the stored markers to the window in memory. The queues must be loaded.
    package func load(_ queues: QueueDriver, completion: @escaping StoreCompletion<Void>) {
        store.configuration(prefix: Self.markerPrefix, within: .nodeWithoutLimit) { [self] result in
            guard case .success(let rows) = result, !rows.isEmpty else { return completion(result.map { _ in }) }
            var missing = rows.count
            let finish = {
                missing -= 1
                if missing == 0 { completion(.success(())) }
            }
            for row in rows {
                let arn = String(row.key.dropFirst(Self.markerPrefix.count))
                let since = Timestamp(milliseconds: Int64(String(decoding: row.value, as: UTF8.self)) ?? 0)
                markers[arn] = Marker()
                if let queue = ARN(arn).flatMap({ QueueKey($0) }).flatMap(queues.queue) {
                    read(queue.number, named: arn, since: since, after: nil, then: finish)
                } else {
                    finish()
                }
            }
        }
    }

    private func read(
        _ queue: UInt64,
        named arn: String,
        since: Timestamp,
        after: RememberedMessage?,
        then: @escaping () -> Void
    ) {
        store.remembered(
            queue: queue,
            since: since,
            after: after,
            limit: Self.receiptsPerRead,
            within: .nodeWithoutLimit
        ) { [self] result in
            // A damaged queue must not keep the node from starting.
            if case .failure(let error) = result { window.onFailure(error) }
            guard case .success(let page) = result, !page.isEmpty, let marker = markers[arn] else { return then() }
            var batch = Batch(holds: [marker.hold(at: since)])
            for message in page where message.key.minor == Self.messageTarget {
                let (id, sender) = Self.entry(of: message.deduplication)
                window.note(id, from: sender, on: arn)
                batch.ids.add(id, from: sender, on: arn)
            }
            recovered.append(batch)
            read(queue, named: arn, since: since, after: page.last, then: then)
        }
    }

    /// Makes the recovered receipts durable in the window.
    package func start() {
        for batch in recovered { write(batch) }
        recovered = []
        scheduleAdvance()
    }
}
