import EventModel
import SansIO

/// The items that wait for one cell, with one line for each account. The lines take turns by deficit round robin, so
/// that an account that sends too much delays only its own items.
///
/// A turn is worth one request. An item costs its bytes, but at least its share of the maximum number of items in a
/// request, so that many small items cost as much as a few large ones. Items of one line keep their order.
///
/// With a ``grouping``, items that have the same body leave together, and all but the first cost only what they add to a request.
///
/// If the queue is full, an item of an account that uses less than its equal share is still accepted, and the newest
/// item of the line that uses the most is evicted. A single account may use all the room. The cost is O(1) for each
/// item, and O(lines) if the queue is full.
struct FairQueue<Item> {
    /// The result of adding an item.
    enum Admission {
        /// The item waits.
        case taken
        /// The item waits, and these items of other accounts were evicted.
        case evicting([Item])
        /// There is no room for the item.
        case refused
    }

    /// Returns the order in which the waiting items of an account leave, or nil to keep theirs. See ``CopyGrouping``.
    typealias Grouping = (_ items: [Item], _ requestBytes: Int, _ mostBodies: Int) -> [GroupedItem]?

    private struct Waiting {
        let item: Item
        var size: ItemSize
    }

    private struct Line {
        var account: AccountID
        var waiting: [Waiting] = []
        /// The index of the first waiting item. The items before it are removed in large steps.
        var head = 0
        /// How many of the first waiting items were grouped. Later ones are grouped when those have left, so each item is only once.
        var grouped: Int = 0
        var bytes = 0
        /// The remaining credit of the line's turn.
        var credit = 0
        var hasTurn = false
        /// The line that has the next turn; -1 for none.
        var next = -1
        var isForgotten = false

        var count: Int { waiting.count - head }
    }

    private enum Stop {
        case empty, spent, full
    }

    /// Set while the receiver accepts requests that carry a body once.
    var grouping: Grouping?
    /// Whether the last request has carried a body for several items.
    private(set) var isSharing: Bool = false
    /// The numbers of bodies that were given out.
    private var bodies: Int = 0
    private let limits: BatchLimits
    private var lines: [Line] = []
    private var slots: [AccountID: Int] = [:]
    private var forgotten: [Int] = []
    /// The line of the last item; the next item usually belongs to the same one.
    private var latest = -1
    private var first = -1
    private var last = -1
    /// The number of lines with waiting items.
    private(set) var active = 0
    /// The number of empty lines that are remembered.
    private static var keptLines: Int { 16 }

    /// The number of remembered accounts, with and without waiting items.
    var rememberedLines: Int { slots.count }

    /// The number of waiting items.
    private(set) var count = 0
    /// Their bytes.
    private(set) var bytes = 0

    init(_ limits: BatchLimits) {
        self.limits = limits
    }

    /// Adds an item.
    mutating func add(_ item: Item, of account: AccountID, bytes size: Int) -> Admission {
        let slot = slot(of: account)
        var evicted: [Item] = []
        while !hasRoom(size) {
            guard let item = evict(for: slot, size) else { return .refused }
            evicted.append(item)
        }
        if lines[slot].count == 0 { enter(slot) }
        lines[slot].waiting.append(Waiting(item: item, size: ItemSize(bytes: size)))
        lines[slot].bytes += size
        count += 1
        bytes += size
        return evicted.isEmpty ? .taken : .evicting(evicted)
    }

    /// Takes the items of the next request, which has at most `most` bytes unless its first item is larger.
    mutating func take(upTo most: Int = .max) -> [Item] {
        var meter: RequestMeter = RequestMeter(limits, upTo: most, sharesBodies: grouping != nil)
        defer { isSharing = meter.hasCopies }
        var batch: [Item] = []
        while first >= 0 {
            let slot = first
            switch take(from: slot, into: &batch, &meter) {
            case .full: return batch
            case .empty: leave(slot)
            case .spent: passTurn(slot)
            }
        }
        return batch
    }

    /// Removes and returns all items.
    mutating func removeAll() -> [Item] {
        var items: [Item] = []
        while count > 0 { items += take() }
        return items
    }

    private mutating func take(from slot: Int, into batch: inout [Item], _ meter: inout RequestMeter) -> Stop {
        let leastCost = limits.maximumBytes / limits.maximumItems
        if !lines[slot].hasTurn {
            lines[slot].hasTurn = true
            lines[slot].credit += limits.maximumBytes
        }
        while lines[slot].count > 0 {
            if lines[slot].grouped == 0 { group(slot, requestBytes: meter.mostBytes) }
            let size: ItemSize = lines[slot].waiting[lines[slot].head].size
            let copyBytes: Int? = meter.bytesAsCopy(size)
            guard meter.admits(size, asCopyOf: copyBytes) else { return .full }
            if let copyBytes {
                // In a later turn, the copy would need its body again. So that turn pays what this one lacks.
                lines[slot].credit -= max(copyBytes, limits.maximumBytes / RequestMeter.maximumItems)
            } else {
                let cost: Int = max(size.bytes, leastCost)
                guard cost <= lines[slot].credit else { return .spent }
                lines[slot].credit -= cost
            }
            meter.add(size, asCopyOf: copyBytes)
            batch.append(lines[slot].waiting[lines[slot].head].item)
            lines[slot].bytes -= size.bytes
            lines[slot].head += 1
            lines[slot].grouped -= 1
            count -= 1
            bytes -= size.bytes
        }
        return .empty
    }

    /// Groups all waiting items of a line. That happens as late as possible, so that a slow link gathers the most copies.
    private mutating func group(_ slot: Int, requestBytes: Int) {
        lines[slot].grouped = lines[slot].count
        guard let grouping, lines[slot].count > 1 else { return }
        let head: Int = lines[slot].head
        let waiting: ArraySlice<Waiting> = lines[slot].waiting[head...]
        guard let order = grouping(waiting.map { $0.item }, requestBytes, limits.maximumItems) else { return }
        precondition(order.count == waiting.count, "grouping keeps every item")
        lines[slot].waiting = order.map { [bodies] place in
            var next: Waiting = waiting[head + place.index]
            next.size.sharing = ItemSize.Sharing(body: bodies + place.sharing.body, bytes: place.sharing.bytes)
            return next
        }
        lines[slot].head = 0
        bodies += order.count
    }

    private func hasRoom(_ size: Int) -> Bool {
        guard count < limits.maximumWaitingItems else { return false }
        return count == 0 || bytes + size <= limits.maximumWaitingBytes
    }

    /// Evicts the newest item of the line that uses the most, if `slot` would not exceed its own share.
    private mutating func evict(for slot: Int, _ size: Int) -> Item? {
        let sharing = active + (lines[slot].count == 0 ? 1 : 0)
        guard lines[slot].count < limits.maximumWaitingItems / sharing,
            lines[slot].bytes + size <= limits.maximumWaitingBytes / sharing
        else { return nil }
        let isShortOfItems = count >= limits.maximumWaitingItems
        var heaviest = -1
        var index = first
        while index >= 0 {
            let isHeavier =
                heaviest < 0
                || (isShortOfItems
                    ? lines[index].count > lines[heaviest].count : lines[index].bytes > lines[heaviest].bytes)
            if isHeavier { heaviest = index }
            index = lines[index].next
        }
        guard heaviest >= 0, heaviest != slot, let newest = lines[heaviest].waiting.popLast() else { return nil }
        lines[heaviest].bytes -= newest.size.bytes
        lines[heaviest].grouped = min(lines[heaviest].grouped, lines[heaviest].count)
        count -= 1
        bytes -= newest.size.bytes
        if lines[heaviest].count == 0 { remove(heaviest) }
        return newest.item
    }

    private mutating func enter(_ slot: Int) {
        lines[slot].next = -1
        if last >= 0 { lines[last].next = slot } else { first = slot }
        last = slot
        active += 1
    }

    private mutating func passTurn(_ slot: Int) {
        lines[slot].hasTurn = false
        dropTaken(slot)
        guard slot != last else { return }
        first = lines[slot].next
        lines[slot].next = -1
        lines[last].next = slot
        last = slot
    }

    /// Removes the first line from the ring because it is empty. The rest of its turn is lost.
    private mutating func leave(_ slot: Int) {
        first = lines[slot].next
        if first < 0 { last = -1 }
        clear(slot)
    }

    /// Removes a line from the middle of the ring.
    private mutating func remove(_ slot: Int) {
        guard slot != first else { return leave(slot) }
        var before = first
        while lines[before].next != slot { before = lines[before].next }
        lines[before].next = lines[slot].next
        if last == slot { last = before }
        clear(slot)
    }

    private mutating func clear(_ slot: Int) {
        active -= 1
        lines[slot].next = -1
        lines[slot].credit = 0
        lines[slot].hasTurn = false
        lines[slot].head = 0
        lines[slot].waiting.removeAll(keepingCapacity: lines[slot].waiting.capacity <= 1_024)
        guard lines.count - forgotten.count > Self.keptLines else { return }
        slots[lines[slot].account] = nil
        lines[slot].isForgotten = true
        lines[slot].waiting = []
        forgotten.append(slot)
    }

    private mutating func slot(of account: AccountID) -> Int {
        if latest >= 0, lines[latest].account == account, !lines[latest].isForgotten { return latest }
        if let known = slots[account] {
            latest = known
        } else if let free = forgotten.popLast() {
            lines[free] = Line(account: account)
            latest = free
        } else {
            latest = lines.count
            lines.append(Line(account: account))
        }
        slots[account] = latest
        return latest
    }

    private mutating func dropTaken(_ slot: Int) {
        guard lines[slot].head >= 64, lines[slot].head > lines[slot].waiting.count / 2 else { return }
        lines[slot].waiting.removeSubrange(..<lines[slot].head)
        lines[slot].head = 0
    }
}
