import EventModel
import SansIO
import StorePorts

/// One attempt of a call with a token. Other attempts of the call wait until it has ended.
///
/// Its owner writes ``note(after:)`` or ``row(after:)`` atomically with the effect of entries, reports them to ``succeed(_:)`` once
/// that write is durable, and calls ``end()``.
package final class CallAttempt {
    /// Whether an earlier attempt has left a record.
    package let isRetry: Bool
    let account: AccountID
    private(set) var record: CallRecord
    private(set) var waiters: [() -> Void] = []
    private unowned let memory: CallMemory
    private var holds: Int = 1

    init(_ record: CallRecord, of account: AccountID, isRetry: Bool, in memory: CallMemory) {
        self.record = record
        self.account = account
        self.isRetry = isRetry
        self.memory = memory
    }

    /// The store sequence under which the first entry goes to another cell; 0 if there is none.
    package var sequence: UInt64 {
        get { record.sequence }
        set { record.sequence = newValue }
    }

    package var entries: Int { Int(record.entries) }

    package func hasSucceeded(_ index: Int) -> Bool { isRetry && !record.open.contains(UInt16(index)) }

    /// The id of an entry, which is the same in all attempts.
    package func id(of index: Int) -> (high: UInt64, low: UInt64) {
        var halves = Halves(
            current: SeededGenerator(seed: record.seed &+ record.key.high &+ UInt64(index)),
            other: SeededGenerator(seed: (record.seed ^ record.key.low) &- UInt64(index))
        )
        return EventID.bits(using: &halves)
    }

    /// The record as it is once these entries have succeeded too, for the journal.
    package func note(after succeeded: [Int]) -> [UInt8] {
        CallRecord.encode(CollectionOfOne(record(after: succeeded)), of: account)
    }

    /// The same as a row. Give its key to ``CallMemory/take(row:)`` once it is durable.
    package func row(after succeeded: [Int]) -> QueueSend.Row {
        QueueSend.Row(key: memory.newRow(of: account), value: note(after: succeeded))
    }

    /// Remembers that these entries, in ascending order, have succeeded. A call that has had no effect leaves no record.
    package func succeed(_ indices: [Int]) {
        guard !indices.isEmpty || sequence != 0 else { return }
        record = record(after: indices)
        memory.remember(record, of: account)
    }

    private func record(after succeeded: [Int]) -> CallRecord {
        var changed = record
        changed.time = memory.clock.now
        var rest = succeeded[...]
        changed.open = record.open.filter { index in
            rest = rest.drop { $0 < index }
            return rest.first != Int(index)
        }
        return changed
    }

    /// Requires one more ``end()``, for a write that may outlast the response.
    package func hold() { holds += 1 }

    package func end() {
        holds -= 1
        if holds == 0 { memory.end(self) }
    }

    package func whenEnded(_ action: @escaping () -> Void) { waiters.append(action) }
}

/// Takes turns between two generators, so that an id depends on more than 64 bits.
private struct Halves: RandomNumberGenerator {
    var current: SeededGenerator
    var other: SeededGenerator

    mutating func next() -> UInt64 {
        defer { (current, other) = (other, current) }
        return current.next()
    }
}
