import Glibc
import StorePorts

/// A walk backwards through files of the history. Like a ``HistorySearch``, it needs no lock.
///
/// The place of a block is the number of its file, followed by its offset in 32 bits.
struct HistoryWalk {
    private let scan: HistoryScan
    private let node: UInt32
    private let end: UInt64
    private var room: Int
    private var page: HistoryPage = HistoryPage()

    /// Reads the blocks of a scan. The growing file of `files` must have those with the scan's keys.
    static func run(_ scan: HistoryScan, as node: UInt32, in files: HistorySearch) -> HistoryPage {
        var walk = HistoryWalk(scan: scan, node: node, end: scan.ends[node] ?? .max, room: max(1, scan.bytes))
        walk.read(files.path, writtenUntil: scan.period.upperBound) { _ in files.growing }
        for index in files.complete.reversed() where !walk.page.hasMore {
            guard scan.period.overlaps(min(index.first, index.last)...max(index.first, index.last)) else { continue }
            walk.read(index.path, writtenUntil: index.last) { file in
                if let keys = scan.keys { index.places(of: keys, in: file) } else { index.allPlaces(in: file) }
            }
        }
        walk.page.ends[node] = walk.page.blocks.first.map { $0.place + 1 } ?? 0
        return walk.page
    }

    private init(scan: HistoryScan, node: UInt32, end: UInt64, room: Int) {
        self.scan = scan
        self.node = node
        self.end = end
        self.room = room
    }

    private mutating func read(_ path: String, writtenUntil last: Int64, _ offsets: (Int32) -> [Int]?) {
        guard let number = path.split(separator: "-").last.flatMap({ UInt32($0) }) else { return }
        let start: UInt64 = UInt64(number) << 32
        guard start < end else { return }
        let file: Int32 = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        defer { close(file) }
        guard let offsets = offsets(file) else { return add(at: start, time: last) { [] } }
        // A corrupt head has no time, so its block counts as written with the next one.
        var time: Int64 = last
        for offset in offsets.reversed() where start + UInt64(offset) < end {
            let head: [UInt8]? = HistoryIndex.read(file, offset, HistoryPacker.headBytes)
            time = head?.withUnsafeBytes(HistoryPacker.Head.init)?.time ?? time
            guard scan.period.contains(time) else { continue }
            add(at: start + UInt64(offset), time: time) { HistorySearch.read(file, at: offset)?.block ?? [] }
            if page.hasMore { return }
        }
    }

    private mutating func add(at place: UInt64, time: Int64, _ read: () -> [UInt8]) {
        guard room > 0, page.blocks.count < HistoryScan.maximumBlocks else {
            page.hasMore = true
            return
        }
        let bytes: [UInt8] = read()
        room -= bytes.count
        page.blocks.append(HistoryPage.Block(node: node, place: place, time: time, bytes: bytes))
    }
}
