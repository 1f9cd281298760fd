import SansIO
import StorePorts

/// A history in memory.
public final class MemoryHistory: HistoryPort {
    /// Calls its second argument with the keys of a block.
    public typealias Keys = (UnsafeRawBufferPointer, (UInt32) -> Void) -> Void

    /// The blocks that were added, oldest first.
    public private(set) var blocks: [HistoryPart: [[UInt8]]] = [:]

    /// The nodes that do not answer.
    public var missing: [String] = []

    private var forgotten: Set<HistoryPart> = []
    private let mostFound: Int
    private let keys: Keys?

    /// Creates an empty history.
    ///
    /// - Parameters:
    ///   - mostFound: the most blocks that answer a question.
    ///   - keys: finds the keys of a block; nil to answer each question with all blocks.
    public init(mostFound: Int = .max, keys: Keys? = nil) {
        (self.mostFound, self.keys) = (mostFound, keys)
    }

    /// Keeps a block.
    public func add(_ block: [UInt8], to part: HistoryPart) { blocks[part, default: []].append(block) }

    /// Forgets a part, as time does.
    public func forget(_ part: HistoryPart) {
        blocks[part] = nil
        forgotten.insert(part)
    }

    /// Answers at once.
    public func find(
        _ keys: Set<UInt32>,
        in part: HistoryPart,
        within reservation: ReadReservation,
        completion: @escaping (HistoryFindings) -> Void
    ) {
        let found = (blocks[part] ?? []).filter { has(keys, $0) }
        var findings = HistoryFindings()
        var room: Int = reservation.bytes
        for block in found.suffix(mostFound).reversed() where room > 0 {
            findings.blocks.append(block)
            room -= block.count
        }
        findings.blocks.reverse()
        findings.isCut = found.count > findings.blocks.count
        findings.missing = missing
        findings.since = blocks[part]?.isEmpty == false ? 0 : nil
        reservation.covering(completion)(findings)
    }

    /// Answers at once. A block counts as written at the time with which it begins.
    public func read(
        _ scan: HistoryScan,
        within reservation: ReadReservation,
        completion: @escaping (HistoryPage) -> Void
    ) {
        let all: [[UInt8]] = blocks[scan.part] ?? []
        var page = HistoryPage()
        var room: Int = max(1, scan.bytes)
        for index in all.indices.reversed() where UInt64(index) < scan.ends[0] ?? .max {
            let time: Int64 = Self.time(of: all[index])
            guard scan.period.contains(time), scan.keys.map({ has($0, all[index]) }) ?? true else { continue }
            page.hasMore = room <= 0 || page.blocks.count >= min(mostFound, HistoryScan.maximumBlocks)
            if page.hasMore { break }
            page.blocks.append(HistoryPage.Block(node: 0, place: UInt64(index), time: time, bytes: all[index]))
            room -= all[index].count
        }
        page.ends[0] = page.blocks.first.map { $0.place + 1 } ?? 0
        page.reach.missing = missing
        page.reach.since = all.first.map(Self.time)
        page.reach.isTrimmed = forgotten.contains(scan.part)
        reservation.covering(completion)(page)
    }

    private static func time(of block: [UInt8]) -> Int64 {
        block.prefix(8).reversed().reduce(0) { $0 << 8 | Int64($1) }
    }

    private func has(_ wanted: Set<UInt32>, _ block: [UInt8]) -> Bool {
        guard let keys else { return true }
        var isFound = false
        block.withUnsafeBytes { bytes in
            keys(bytes) { key in isFound = isFound || wanted.contains(key) }
        }
        return isFound
    }
}
