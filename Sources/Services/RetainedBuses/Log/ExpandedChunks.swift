import Accounting
import EventModel
import RetainedModel
import Router
import SansIO

/// The chunks of a node's logs that subscribers have lately read from the store.
///
/// A subscriber whose pages are smaller than a block, and those who follow it, find their next events here.
final class ExpandedChunks {
    private struct Chunk {
        /// Consecutive, and never empty.
        let events: [RetainedEvent]
        let memory: MemoryReservation
        var usedAt: Timestamp
        /// Whether its latest reader has reached its end. Such chunks give way first.
        var isPassed: Bool = false

        var sequences: Range<UInt64> { events[0].sequence..<events[0].sequence + UInt64(events.count) }
    }

    /// The chunks of one log.
    private final class Shelf {
        var chunks: [Chunk] = []
        var bytes: Int = 0
    }

    /// How long a chunk is kept at least without a reader, while there is room.
    static let patience: Duration = .seconds(30)
    /// A chunk counts with at least this size, which bounds their number.
    private static let leastBytes: Int = 16 << 10

    private let context: RouterContext
    /// By the number of the log's archive.
    private var shelves: [UInt64: Shelf] = [:]
    private var bytes: Int = 0
    private var isSweepDue: Bool = false

    init(_ context: RouterContext) { self.context = context }

    /// Some consecutive events from a sequence on; nil if no chunk has that one. Do not keep the slice beyond the turn.
    func events(of log: BusLog, from sequence: UInt64) -> ArraySlice<RetainedEvent>? {
        guard sequence >= log.first,
            let chunk = shelves[log.archive.number]?.chunks.last(where: { $0.sequences.contains(sequence) })
        else { return nil }
        return chunk.events[Int(sequence - chunk.sequences.lowerBound)...]
    }

    /// Notes that a reader has looked at some events, and goes on behind them.
    func noteUse(of sequences: Range<UInt64>, in log: BusLog) {
        guard let shelf = shelves[log.archive.number],
            let index = shelf.chunks.lastIndex(where: { $0.sequences.contains(sequences.lowerBound) })
        else { return }
        shelf.chunks[index].usedAt = context.clock.now
        shelf.chunks[index].isPassed = sequences.upperBound >= shelf.chunks[index].sequences.upperBound
    }

    /// Keeps consecutive events. The log that has most gives up others for them.
    func keep(_ events: [RetainedEvent], of log: BusLog) {
        guard let first = events.first, !log.archive.isClosed,
            self.events(of: log, from: first.sequence)?.count ?? 0 < events.count
        else { return }
        let size: Int = max(Self.leastBytes, BusLog.memory(of: events[...]))
        let memory: MemoryReservation = context.ledger[log.bus.account].memory.charge(size, for: .parsed)
        let shelf: Shelf = shelves[log.archive.number] ?? Shelf()
        shelves[log.archive.number] = shelf
        shelf.chunks.append(Chunk(events: events, memory: memory, usedAt: context.clock.now))
        shelf.bytes += size
        bytes += size
        while bytes > log.host.recentLimit / 2 { evict() }
        sweepLater()
    }

    func removeAll(of log: BusLog) { remove(from: log.archive.number) { _ in true } }

    private func evict() {
        guard let (number, shelf) = shelves.max(by: { ($0.value.bytes, $0.key) < ($1.value.bytes, $1.key) }),
            let worst = shelf.chunks.min(by: { $0.isPassed == $1.isPassed ? $0.usedAt < $1.usedAt : $0.isPassed })
        else { preconditionFailure("the bytes belong to chunks") }
        remove(from: number) { $0.memory === worst.memory }
    }

    private func remove(from number: UInt64, where isUnwanted: (Chunk) -> Bool) {
        guard let shelf = shelves[number] else { return }
        let freed: Int = shelf.chunks.reduce(0) { $0 + (isUnwanted($1) ? $1.memory.bytes : 0) }
        shelf.chunks.removeAll(where: isUnwanted)
        shelf.bytes -= freed
        bytes -= freed
        if shelf.chunks.isEmpty { shelves[number] = nil }
    }

    private func sweepLater() {
        guard !isSweepDue, !shelves.isEmpty else { return }
        isSweepDue = true
        _ = context.clock.schedule(after: Self.patience, for: .node) { [weak self] in
            guard let self else { return }
            isSweepDue = false
            let now: Timestamp = context.clock.now
            for number in shelves.keys.sorted() { remove(from: number) { now - $0.usedAt >= Self.patience } }
            sweepLater()
        }
    }
}
