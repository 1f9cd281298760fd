import SansIO

/// The messages of a poller from their receipt until their batch ends. It forms the batches, and keeps FIFO groups in order.
struct HeldMessages {
    private var pending: [(message: PolledMessage, since: Timestamp)] = []
    private var pendingBytes: Int = 0
    /// The latest receipt handle of each pending or running message, by its ID.
    private var receipts: [String: String] = [:]
    private var runningGroups: Set<String> = []
    /// The memory of all pending and running messages.
    private(set) var footprint: Int = 0

    var count: Int { receipts.count }
    var pendingCount: Int { pending.count }
    var pendingSince: Timestamp? { pending.first?.since }

    /// Takes the new receipt of a message whose visibility timeout ended while it was held; false if it is not held.
    mutating func renew(_ message: PolledMessage) -> Bool {
        guard receipts[message.id] != nil else { return false }
        receipts[message.id] = message.receiptHandle
        return true
    }

    mutating func add(_ message: PolledMessage, at now: Timestamp) {
        receipts[message.id] = message.receiptHandle
        pending.append((message, now))
        pendingBytes += message.size
        footprint += message.footprint
    }

    func hasFullBatch(for definition: PollerDefinition) -> Bool {
        pending.count >= definition.batchSize || pendingBytes >= definition.maximumBatchBytes
    }

    /// Takes the oldest messages whose groups are not running.
    mutating func takeBatch(for definition: PollerDefinition) -> [PolledMessage] {
        var batch: [PolledMessage] = []
        var rest: [(message: PolledMessage, since: Timestamp)] = []
        var size = 0
        var isFull = false
        for entry in pending {
            let fits = batch.count < definition.batchSize && size + entry.message.size < definition.maximumBatchBytes
            if !fits, !batch.isEmpty { isFull = true }
            if isFull || entry.message.groupID.map(runningGroups.contains) == true {
                rest.append(entry)
            } else {
                batch.append(entry.message)
                size += entry.message.size
            }
        }
        pending = rest
        pendingBytes -= size
        runningGroups.formUnion(batch.compactMap(\.groupID))
        return batch
    }

    /// Ends a batch, and returns the receipt handles of what succeeded. Pending messages behind a failed one are dropped, so that
    /// they return with it.
    mutating func finish(succeeded: [PolledMessage], failed: [PolledMessage]) -> [String] {
        let handles = succeeded.compactMap { receipts[$0.id] }
        for message in [succeeded, failed].joined() {
            if let group = message.groupID { runningGroups.remove(group) }
            release(message)
        }
        let groups = Set(failed.compactMap(\.groupID))
        if !groups.isEmpty { dropPending { $0.groupID.map(groups.contains) == true } }
        return handles
    }

    /// Leaves pending messages to their visibility timeout.
    mutating func dropPending(where isDropped: (PolledMessage) -> Bool = { _ in true }) {
        let dropped = pending.map(\.message).filter(isDropped)
        pending.removeAll { isDropped($0.message) }
        for message in dropped {
            pendingBytes -= message.size
            release(message)
        }
    }

    private mutating func release(_ message: PolledMessage) {
        receipts[message.id] = nil
        footprint -= message.footprint
        // An idle poller keeps no buffers.
        if receipts.isEmpty { self = HeldMessages() }
    }
}

extension PolledMessage {
    /// The record with its separator in an array.
    fileprivate var size: Int { encoded.count + 1 }
}
