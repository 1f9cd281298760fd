/// Gossip items that are still to be sent; the item that was sent least often comes first.
///
/// There is one level for each number of times sent. Within a level, the oldest item comes first, so that no item
/// starves. An item may have been replaced by newer information; its owner says so when the item is reached, and the
/// item is dropped. At most one item for each claim and each suspicion is useful, so the owner's limits for those limit
/// the queue too, apart from stale items that were not reached yet; ``count`` includes them.
struct DisseminationQueue: Sendable {
    /// An item to send.
    enum Item: Equatable, Sendable {
        /// A node's claim with this incarnation.
        case claim(slot: Int, incarnation: UInt64)
        /// A suspicion of a node; `signer` is the position of the signer in the order in which suspicions were
        /// received.
        case suspicion(slot: Int, serial: UInt64, signer: Int)
        /// An edge's claim with this incarnation.
        case edge(NodeKey, incarnation: UInt64)
        /// A sponsor's statement about an edge.
        case attachment(NodeKey, sponsor: NodeKey, number: UInt64)
    }

    /// The result of offering an item.
    enum Verdict {
        /// The item was sent.
        case told
        /// The item does not fit into the message; later ones may.
        case tooLong
        /// The item has been replaced by newer information.
        case stale
    }

    private struct Level: Sendable {
        var items: [Item] = []
        var head = 0

        var count: Int { items.count - head }
    }

    private var levels: [Level] = []
    private(set) var count = 0

    var isEmpty: Bool { count == 0 }

    mutating func add(_ item: Item) {
        append(item, level: 0)
        count += 1
    }

    /// Offers items to `tell`, starting with those sent least often, until four items did not fit or all were offered.
    ///
    /// - Parameters:
    ///   - limit: how often an item is sent in total.
    ///   - tell: adds the item to a message if possible.
    mutating func drain(limit: Int, _ tell: (Item) -> Verdict) {
        var misses = 0
        var moved: [(Item, Int)] = []
        var level = 0
        while level < levels.count, misses < 4 {
            let offered = levels[level].count
            for _ in 0..<offered {
                guard misses < 4, let item = pop(level) else { break }
                switch tell(item) {
                case .told:
                    if level + 1 < limit { moved.append((item, level + 1)) } else { count -= 1 }
                case .tooLong:
                    misses += 1
                    moved.append((item, level))
                case .stale:
                    count -= 1
                }
            }
            level += 1
        }
        for (item, level) in moved { append(item, level: level) }
    }

    private mutating func append(_ item: Item, level: Int) {
        while levels.count <= level { levels.append(Level()) }
        levels[level].items.append(item)
    }

    private mutating func pop(_ level: Int) -> Item? {
        guard levels[level].count > 0 else { return nil }
        let item = levels[level].items[levels[level].head]
        levels[level].head += 1
        if levels[level].head == levels[level].items.count {
            levels[level].items.removeAll(keepingCapacity: levels[level].items.count <= 64)
            levels[level].head = 0
        } else if levels[level].head >= 256 {
            levels[level].items.removeFirst(levels[level].head)
            levels[level].head = 0
        }
        return item
    }
}
