import EventModel
import SansIO
import ServiceKit

/// The receipts of all sources in memory, within limits of age and number.
final class ReceiptIndex {
    struct Limits {
        /// Stripe retries for three days, and senders of Standard Webhooks a few hours longer.
        var retention: Duration = .seconds(4 * 86_400)
        var perSource: Int = 100_000
        /// About 60 MB.
        var total: Int = 1_000_000
    }

    private final class Log {
        var blocks: [ReceiptBlock] = []
        var known: Set<UInt128> = []
        /// The block that ``ReceiptIndex/onChange`` was last called with, until that is written.
        var reported: (block: ReceiptBlock, round: Int)?
    }

    var limits: Limits = Limits()
    /// Called with a block whose row must be written, or deleted if it is empty.
    var onChange: (ReceiptBlock) -> Void = { _ in }
    /// Raised by the writer when it takes the changed blocks. A growing block is reported once in each round.
    var round: Int = 0
    private(set) var count: Int = 0
    /// Receipts that were dropped before their time.
    private(set) var evicted: UInt64 = 0
    private var logs: [ResourceKey: Log] = [:]

    var sources: [ResourceKey] {
        logs.keys.sorted { ($0.account, $0.region, $0.name) < ($1.account, $1.region, $1.name) }
    }

    func contains(_ receipt: UInt128, of source: ResourceKey) -> Bool { logs[source]?.known.contains(receipt) ?? false }

    func blocks(of source: ResourceKey) -> [ReceiptBlock] { logs[source]?.blocks ?? [] }

    private func log(of source: ResourceKey) -> Log {
        if let log = logs[source] { return log }
        let log = Log()
        logs[source] = log
        return log
    }

    /// Adds a block that the store already has. The blocks of a source must come in order.
    func restore(_ block: ReceiptBlock) {
        let log = log(of: block.source)
        log.blocks.append(block)
        log.known.formUnion(block.receipts)
        count += block.receipts.count
    }

    func add(_ receipts: [UInt128], of source: ResourceKey, at time: Timestamp) {
        let log = log(of: source)
        for receipt in receipts where log.known.insert(receipt).inserted {
            if log.blocks.last?.receipts.count ?? .max >= ReceiptBlock.capacity {
                log.blocks.append(ReceiptBlock(source, number: (log.blocks.last?.number ?? 0) + 1, time: time))
            }
            let block = log.blocks[log.blocks.count - 1]
            block.receipts.append(receipt)
            block.time = max(block.time, time)
            count += 1
            if log.reported?.block !== block || log.reported?.round != round {
                log.reported = (block, round)
                onChange(block)
            }
        }
        while log.known.count >= limits.perSource + ReceiptBlock.capacity { evicted += UInt64(dropOldest(of: source)) }
        if count > limits.total { makeRoom() }
    }

    func expire(_ source: ResourceKey, now: Timestamp) {
        while let block = logs[source]?.blocks.first, block.time + limits.retention < now { dropOldest(of: source) }
    }

    func forget(_ source: ResourceKey) {
        for block in logs.removeValue(forKey: source)?.blocks ?? [] { drop(block) }
    }

    /// Frees a hundredth of the total, from the largest sources of the largest accounts.
    private func makeRoom() {
        var accounts: [AccountID: (size: Int, sources: [(key: ResourceKey, log: Log)])] = [:]
        for (key, log) in logs {
            accounts[key.account, default: (0, [])].size += log.known.count
            accounts[key.account]?.sources.append((key, log))
        }
        while count > limits.total - limits.total / 100 {
            let account = accounts.max { ($0.value.size, $0.key) < ($1.value.size, $1.key) }
            let source = account?.value.sources.max {
                ($0.log.known.count, $0.key.name, $0.key.region) < ($1.log.known.count, $1.key.name, $1.key.region)
            }
            guard let key = source?.key, case let dropped = dropOldest(of: key), dropped > 0 else { return }
            accounts[key.account]?.size -= dropped
            evicted += UInt64(dropped)
        }
    }

    /// Returns the number of receipts that were dropped.
    @discardableResult
    private func dropOldest(of source: ResourceKey) -> Int {
        guard let log = logs[source], !log.blocks.isEmpty else { return 0 }
        let block = log.blocks.removeFirst()
        log.known.subtract(block.receipts)
        // A set never shrinks by itself.
        if log.known.capacity > 4 * log.known.count { log.known = Set(Array(log.known)) }
        if log.blocks.isEmpty { logs[source] = nil }
        defer { drop(block) }
        return block.receipts.count
    }

    private func drop(_ block: ReceiptBlock) {
        count -= block.receipts.count
        block.receipts = []
        onChange(block)
    }
}
