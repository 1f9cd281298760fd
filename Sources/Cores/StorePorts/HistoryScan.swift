/// A read of the blocks of a history, from newer to older ones.
public struct HistoryScan: Sendable, Equatable {
    /// The most blocks that one node returns.
    public static let maximumBlocks: Int = 1_024

    /// The part to read.
    public var part: HistoryPart
    /// Only blocks that may have one of these keys; nil for all blocks.
    public var keys: Set<UInt32>?
    /// Only blocks that were written in this period, in milliseconds of the wall clock.
    public var period: ClosedRange<Int64> = .min ... .max
    /// For each node, the place before which its blocks are read. Other nodes begin with their newest block.
    public var ends: [UInt32: UInt64] = [:]
    /// The bytes of one node's blocks at which the read ends.
    public var bytes: Int

    /// Creates a read that begins with the newest blocks.
    public init(_ part: HistoryPart, bytes: Int) {
        self.part = part
        self.bytes = bytes
    }
}

/// What a ``HistoryScan`` has read.
public struct HistoryPage: Sendable {
    /// A block and its position.
    public struct Block: Sendable, Equatable {
        /// The node that has written it. A lone node is 0.
        public var node: UInt32
        /// Grows with each block of the node and part, whatever its clock does.
        public var place: UInt64
        /// When it was written, in milliseconds of the wall clock.
        public var time: Int64
        /// The block as it was added; empty if it cannot be read.
        public var bytes: [UInt8]

        /// Creates a block.
        public init(node: UInt32, place: UInt64, time: Int64, bytes: [UInt8]) {
            self.node = node
            self.place = place
            self.time = time
            self.bytes = bytes
        }
    }

    /// The newest first.
    public var blocks: [Block] = []
    /// Whether older blocks may follow.
    public var hasMore: Bool = false
    /// For each node that has answered, the end with which the same blocks are read again, although it writes further ones.
    public var ends: [UInt32: UInt64] = [:]
    /// How far back the history reaches, and which nodes did not answer. It has no blocks.
    public var reach: HistoryFindings = HistoryFindings()

    /// Creates an empty page.
    public init() {}

    /// Merges the pages of several nodes by time. It ends where a node has blocks that were not read, because those may come next.
    public init(merging pages: [HistoryPage]) {
        var rests: [ArraySlice<Block>] = pages.map { $0.blocks[...] }
        let newest: (Int) -> Int64 = { rests[$0].first?.time ?? .min }
        while let next = rests.indices.filter({ !rests[$0].isEmpty }).max(by: { newest($0) < newest($1) }) {
            blocks.append(rests[next].removeFirst())
            if rests[next].isEmpty, pages[next].hasMore { break }
        }
        for page in pages {
            hasMore = hasMore || page.hasMore
            ends.merge(page.ends) { own, _ in own }
            reach.addReach(of: page.reach)
            reach.missing += page.reach.missing
        }
        reach.missing.sort()
    }
}
