import Accounting
import EventModel
import SansIO
import StorePorts

/// What the driver knows of a pull queue.
final class PullState {
    weak var view: (any QueueView)?
    /// Rises whenever rows may have come, left or become visible.
    private(set) var changes: UInt64 = 0
    /// Rises whenever rows may have come.
    private(set) var additions: UInt64 = 0
    /// No row can be received before this time, which is the distant future if there is none. Nil if that is not known.
    private(set) var rowsIdleUntil: Timestamp?
    /// Whether the next receive asks the view first, so that a row that always returns holds up no other message.
    var isViewsTurn: Bool = false

    func noteChange() {
        changes += 1
        rowsIdleUntil = nil
    }

    func noteAddition() {
        additions += 1
        noteChange()
    }

    /// Learns from a receive of at most `limit` rows, which began when ``changes`` had the given value.
    func note(_ receipt: QueueReceipt, limit: Int, after changes: UInt64, isFIFO: Bool) {
        let isShort: Bool = receipt.messages.count < limit
        // A standard queue with many visible rows gets no further ones, because its consumers are failing.
        isViewsTurn = !receipt.messages.isEmpty && (isFIFO || isShort)
        if receipt.messages.isEmpty, isShort, changes == self.changes {
            rowsIdleUntil = receipt.nextVisibleAt ?? .distantFuture
        }
    }
}

/// A pull queue, as its ``QueueView`` uses it.
package struct PullQueue {
    /// A message that becomes a row.
    package struct Row {
        let key: MessageKey
        let content: QueueMessageContent
        let receipt: (time: Timestamp, hiddenUntil: Timestamp)?

        package init(key: MessageKey, content: QueueMessageContent, receipt: (time: Timestamp, hiddenUntil: Timestamp)?)
        {
            self.key = key
            self.content = content
            self.receipt = receipt
        }
    }

    /// The most messages of one receive, deletion or change of visibility.
    package static let maximumBatch: Int = 1_000
    private static let rowsPerPage: Int = 1_000

    private let driver: QueueDriver
    private let state: QueueState
    private let pull: PullState

    init?(_ state: QueueState, in driver: QueueDriver) {
        guard let pull = state.pull else { return nil }
        self.driver = driver
        self.state = state
        self.pull = pull
    }

    package var queue: Queue { state.queue }
    package var isRemoved: Bool { state.isRemoved }
    /// Whether a consumer waits to be woken.
    package var isAwaited: Bool { state.isAwaited }
    /// False while that is not known.
    package var hasNoRows: Bool { pull.rowsIdleUntil == .distantFuture }
    /// As the store has last told.
    package var hasRows: Bool { state.size.count > 0 }
    /// Rises whenever rows may have come, left or become visible.
    package var changes: UInt64 { pull.changes }
    /// Rises whenever rows may have come.
    package var additions: UInt64 { pull.additions }

    /// Lets the waiting consumers ask the view again.
    package func wakeConsumers() { if !state.isRemoved { driver.wakeConsumers(of: state) } }

    /// Lets the receipts of the cell from which the queue has moved name a message that is no row.
    package func translate(_ former: MessageKey, to key: MessageKey) { driver.translate(former, to: key, in: state) }

    /// Frees the queue for another subscriber.
    package func unbind() {
        pull.view = nil
        wakeConsumers()
    }

    /// The number of the message's group, if the queue keeps the order of groups.
    package func orderedGroup(of delivery: QueueDelivery) -> UInt64? {
        state.queue.attributes.isFIFO ? state.group(delivery.groupID)?.number : nil
    }

    package func delay(of delivery: QueueDelivery) -> Duration {
        delivery.options?.delay ?? state.queue.attributes.delay
    }

    package func content(of delivery: QueueDelivery, id: MessageID, origin: LogOrigin) -> QueueMessageContent {
        var content: QueueMessageContent = state.content(of: delivery, delivery.messageAttributes, id: id)
        content.body = Array(delivery.payload)
        content.origin = origin
        return content
    }

    /// Lets CloudWatch get the size of the queue, although nothing may have happened in it.
    package func measure() { if !state.isMeasured { driver.measure(state) } }

    /// Counts events that have become messages.
    package func count(arrived deliveries: [QueueDelivery]) { driver.count(deliveries, repeated: 0, age: 0, in: state) }

    /// Writes rows together with the position that has passed them. They replace what is in memory, so no quota refuses them.
    package func add(_ rows: [Row], position: QueueSend.Row, completion: @escaping StoreCompletion<Void>) {
        precondition(!state.isRemoved, "a removed queue gets no rows")
        let now: Timestamp = driver.clock.now
        let messages: [QueueMessage] = rows.map { row in
            QueueMessage(
                key: row.key,
                sentAt: now,
                visibleAt: max(now, row.receipt?.hiddenUntil ?? now),
                receiveCount: row.receipt == nil ? 0 : 1,
                firstReceivedAt: row.receipt?.time,
                group: state.group(row.content.groupID),
                content: row.content.encoded
            )
        }
        var send = QueueSend(queue: state.queue.number, messages: messages, durable: true)
        send.row = position
        send.usesReserve = true
        state.inFlight += rows.count { $0.receipt != nil }
        pull.noteAddition()
        driver.store.send(send) { result in
            driver.wake(state)
            completion(result.map { _ in })
        }
    }

    /// Finds out which of some ordered groups have rows.
    package func occupiedGroups(among groups: [UInt64], completion: @escaping StoreCompletion<[UInt64]>) {
        driver.store.occupiedGroups(queue: state.queue.number, among: groups, completion: completion)
    }

    /// Deletes the rows of some events. After a failure, some may be left.
    package func removeRows(
        after key: MessageKey? = nil,
        where isUnwanted: @escaping (LogOrigin) -> Bool,
        completion: @escaping (Result<Void, QueueFault>) -> Void
    ) {
        let queue: QueueKey = state.queue.key
        guard !state.isRemoved else { return completion(.failure(.noSuchQueue)) }
        driver.look(into: queue, after: key, limit: Self.rowsPerPage, bytes: 2 << 20, needsKey: false) { result in
            guard case .success(let rows) = result, let last = rows.last?.key else {
                return completion(result.map { _ in })
            }
            let keys: [MessageKey] = rows.filter { $0.content?.origin.map(isUnwanted) == true }.map { $0.key }
            driver.remove(keys, from: queue) { result in
                if case .failure(let fault) = result { return completion(.failure(fault)) }
                removeRows(after: last, where: isUnwanted, completion: completion)
            }
        }
    }
}

extension QueueDriver {
    /// The ARN of the subscriber that a pull queue shows; nil if it has none, or is another kind of queue.
    package func subscriber(of key: QueueKey) -> String? { queues[key].flatMap(view(of:))?.subscriber }

    package func hasPullQueue(of account: AccountID) -> Bool {
        queues.values.contains { $0.pull != nil && $0.queue.key.account == account }
    }

    func view(of state: QueueState) -> (any QueueView)? {
        guard let pull = state.pull else { return nil }
        if pull.view == nil, !state.isRemoved, let queue = PullQueue(state, in: self) { pull.view = makeView?(queue) }
        return pull.view
    }

    /// Whether rows may be added to a queue in this turn. If not, `retry` is called later.
    func mayAddRows(to state: QueueState, else retry: @escaping () -> Void) -> Bool {
        guard state.deferred == nil else {
            state.deferred?.append(retry)
            return false
        }
        if state.queue.attributes.isFIFO, view(of: state)?.moveReceivedToRows(then: retry) == true { return false }
        state.pull?.noteAddition()
        return true
    }
}

extension QueueAttributes {
    /// The tag with which CreateQueue makes a pull queue.
    package static let pullTag: String = "busbar:pull"

    package var isPull: Bool { self[QueueAttribute.pull.name] != nil }
}

extension QueueAttribute {
    /// Marks a pull queue. Clients can neither set nor read it.
    package static let pull = QueueAttribute(QueueAttributes.pullTag, "true")
}

extension QueueKey {
    /// Why a pull queue refuses a sender.
    package var pullRefusal: String {
        "\(name) is a pull queue: it shows the events of one subscriber of a retained bus, and takes no other messages."
    }
}
