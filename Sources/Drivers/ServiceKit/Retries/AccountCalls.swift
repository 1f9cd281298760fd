import DequeModule
import EventModel
import SansIO

/// The records that share a row, and are forgotten together.
final class CallBlock {
    let account: AccountID
    let row: String
    /// Empty once the block has been dropped.
    var records: [CallRecord] = []
    /// The time of the latest record.
    var time: Timestamp = .zero
    var weight: Int = 384
    /// Whether the block takes no more records, because its row is written.
    var isSealed: Bool = false

    init(of account: AccountID, row: String) {
        self.account = account
        self.row = row
    }

    var isFull: Bool { isSealed || weight >= 128 << 10 }
    var encoded: [UInt8] { CallRecord.encode(records, of: account) }
}

/// The calls that one account remembers. A changed record is appended, and the index points to the latest version.
final class AccountCalls {
    private struct Place: Equatable {
        let block: UInt32
        let offset: UInt32
    }

    /// Oldest first.
    private(set) var blocks: Deque<CallBlock> = []
    private(set) var weight: Int = 0
    private var index: [CallKey: Place] = [:]
    /// The number of the oldest block.
    private var first: UInt32 = 0

    subscript(key: CallKey) -> CallRecord? { index[key].map { block(at: $0).records[Int($0.offset)] } }

    private func block(at place: Place) -> CallBlock { blocks[Int(place.block &- first)] }

    func note(attempts: UInt32, of key: CallKey) {
        if let place = index[key] { block(at: place).records[Int(place.offset)].attempts = attempts }
    }

    func forget(_ key: CallKey) { index[key] = nil }

    func append(_ block: CallBlock) {
        blocks.append(block)
        weight += block.weight
    }

    /// Adds a record to the latest block.
    func append(_ record: CallRecord) {
        guard let block = blocks.last else { return }
        index[record.key] = Place(block: first &+ UInt32(blocks.count - 1), offset: UInt32(block.records.count))
        block.records.append(record)
        block.time = max(block.time, record.time)
        block.weight += record.weight
        weight += record.weight
    }

    /// Drops the oldest block; returns its row, and how many calls are forgotten.
    func dropFirst() -> (row: String, calls: Int)? {
        guard let block = blocks.popFirst() else { return nil }
        let before = index.count
        for record in block.records {
            if let slot = index.index(forKey: record.key), index.values[slot].block == first { index.remove(at: slot) }
        }
        first &+= 1
        weight -= block.weight
        block.records = []
        // A dictionary never shrinks by itself.
        if index.count < index.capacity / 8 { index = Dictionary(uniqueKeysWithValues: index.lazy.map { ($0, $1) }) }
        return (block.row, before - index.count)
    }
}
