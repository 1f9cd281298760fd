import SansIO
import StorePorts

/// A scan for one member: the part (one byte), whether there are keys (one byte), the member's number (4 bytes), its end, the two bounds
/// of the period (8 bytes each), the most bytes (4 bytes), and the keys (4 bytes each).
package struct MemberHistoryScan: Sendable, Equatable {
    package var scan: HistoryScan
    package var node: UInt32
    private static let mostKeys: Int = 100_000

    package init(_ scan: HistoryScan, of node: UInt32) {
        self.scan = scan
        self.scan.ends = [node: scan.ends[node] ?? .max]
        self.node = node
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = [UInt8(scan.part.rawValue), scan.keys == nil ? 0 : 1]
        bytes.appendInteger(node)
        bytes.appendInteger(scan.ends[node] ?? .max)
        bytes.appendInteger(scan.period.lowerBound)
        bytes.appendInteger(scan.period.upperBound)
        bytes.appendInteger(UInt32(clamping: scan.bytes))
        for key in (scan.keys ?? []).sorted() { bytes.appendInteger(key) }
        return bytes
    }

    /// Nil for bytes that are no scan.
    package init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let part = reader.byte().flatMap({ HistoryPart(rawValue: Int($0)) }), let hasKeys = reader.byte(),
            let node = reader.integer(UInt32.self), let end = reader.integer(UInt64.self),
            let first = reader.integer(Int64.self), let last = reader.integer(Int64.self), first <= last,
            let size = reader.integer(UInt32.self), reader.remaining % 4 == 0, reader.remaining / 4 <= Self.mostKeys
        else { return nil }
        self.node = node
        scan = HistoryScan(part, bytes: min(Int(size), HistoryFindings.mostAnswered / 2))
        scan.ends = [node: end]
        scan.period = first...last
        var keys: Set<UInt32> = []
        while let key = reader.integer(UInt32.self) { keys.insert(key) }
        if hasKeys != 0 { scan.keys = keys }
    }
}

/// The page of one member: whether more follows (1) and whether older facts were removed (2) in one byte, the time of the oldest facts
/// (8 bytes), and the blocks, each after its place and time (8 bytes each) and its length (4 bytes).
extension HistoryPage {
    package var encoded: [UInt8] {
        var bytes: [UInt8] = [(hasMore ? 1 : 0) | (reach.isTrimmed ? 2 : 0)]
        bytes.appendInteger(reach.since ?? .max)
        for block in blocks {
            bytes.appendInteger(block.place)
            bytes.appendInteger(block.time)
            bytes.appendInteger(UInt32(block.bytes.count))
            bytes.append(contentsOf: block.bytes)
        }
        return bytes
    }

    /// Nil for bytes that are no page.
    init?(decoding bytes: [UInt8], of node: UInt32) {
        self.init()
        var reader = ByteReader(bytes)
        guard let flags = reader.byte(), let since = reader.integer(Int64.self) else { return nil }
        hasMore = flags & 1 != 0
        reach.isTrimmed = flags & 2 != 0
        reach.since = since == .max ? nil : since
        while reader.remaining > 0 {
            guard let place = reader.integer(UInt64.self), place < .max, let time = reader.integer(Int64.self),
                let count = reader.integer(UInt32.self), let range = reader.range(Int(count))
            else { return nil }
            blocks.append(Block(node: node, place: place, time: time, bytes: Array(bytes[range])))
        }
        guard !hasMore || !blocks.isEmpty else { return nil }
        ends[node] = blocks.first.map { $0.place + 1 } ?? 0
    }
}
