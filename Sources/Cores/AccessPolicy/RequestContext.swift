import EventModel
import SansIO

/// The values of a request for conditions and policy variables.
///
/// The values of a key form a set: adding a value twice changes nothing. All text is in one pool, so a new context
/// needs two allocations, and a cleared context that is filled again needs none.
public struct RequestContext: Sendable {
    struct Entry: Sendable {
        var code: UInt8
        /// The lower-cased name, for keys without a code.
        var name: ByteSlice
        var value: ByteSlice
    }

    private(set) var pool: [UInt8] = []
    private(set) var entries: [Entry] = []
    /// Bit n is set if an entry has code n. Bit 0 stands for all keys without a code.
    private(set) var mask: UInt64 = 0
    /// A hash table of positions in ``entries``, with -1 for a free slot. Only a large context has one.
    private(set) var slots: [Int32] = []
    /// How many entries were compared to find duplicates.
    private(set) var comparisons: Int = 0

    /// Below this number of entries, a scan is faster than hashing.
    private static let scannedEntries: Int = 32

    /// Creates an empty context.
    ///
    /// - Parameters:
    ///   - values: the expected number of values, to allocate once.
    ///   - bytes: the expected number of bytes of text.
    public init(reservingValues values: Int = 16, bytes: Int = 384) {
        entries.reserveCapacity(values)
        pool.reserveCapacity(bytes)
    }

    /// Adds a value to a key; its other values remain.
    public mutating func add(_ key: ConditionKey, _ value: String) {
        var value = value
        value.withUTF8 { add(key, bytes: $0) }
    }

    /// Adds a truth value.
    public mutating func add(_ key: ConditionKey, _ value: Bool) {
        add(key, value ? "true" : "false")
    }

    /// Adds a value given as UTF-8 bytes.
    public mutating func add(_ key: ConditionKey, bytes: some Collection<UInt8>) {
        let name = appendName(key)
        let start = pool.count
        pool.append(contentsOf: bytes)
        finish(key, name, valueStart: start)
    }

    /// Adds `aws:CurrentTime` and `aws:EpochTime`.
    public mutating func addTime(_ now: Timestamp) {
        let start = pool.count
        CivilTime(now).appendISO8601(to: &pool)
        finish(.currentTime, .empty, valueStart: start)
        let epochStart = pool.count
        pool.appendDigits(Int(now.seconds), atLeast: 1)
        finish(.epochTime, .empty, valueStart: epochStart)
    }

    /// Removes every value of a key.
    public mutating func remove(_ key: ConditionKey) {
        let kept = entries.filter { !matches($0, key) }
        entries.removeAll(keepingCapacity: true)
        slots.removeAll(keepingCapacity: true)
        mask = 0
        for entry in kept {
            entries.append(entry)
            mask |= 1 << UInt64(entry.code)
        }
    }

    /// Removes all values but keeps the memory.
    public mutating func removeAll() {
        entries.removeAll(keepingCapacity: true)
        pool.removeAll(keepingCapacity: true)
        slots.removeAll(keepingCapacity: true)
        mask = 0
    }

    /// The values of a key in the order in which they were added; empty if there is none.
    public func values(of key: ConditionKey) -> [String] {
        entries.filter { matches($0, key) }.map { String(decoding: pool[$0.value.range], as: UTF8.self) }
    }

    private mutating func appendName(_ key: ConditionKey) -> ByteSlice {
        guard key.known == nil else { return .empty }
        let slice = ByteSlice(start: Int32(pool.count), count: Int32(key.custom.count))
        pool.append(contentsOf: key.custom)
        return slice
    }

    private mutating func finish(_ key: ConditionKey, _ name: ByteSlice, valueStart: Int) {
        let value = ByteSlice(start: Int32(valueStart), count: Int32(pool.count - valueStart))
        let entry = Entry(code: key.code, name: name, value: value)
        if entries.count >= Self.scannedEntries {
            if slots.count <= 2 * entries.count { rebuildSlots() }
            let slot = slot(for: entry)
            guard slots[slot] < 0 else { return }
            slots[slot] = Int32(entries.count)
        } else if mask & (1 << UInt64(entry.code)) != 0 {
            for index in entries.indices where isSame(at: index, as: entry) { return }
        }
        entries.append(entry)
        mask |= 1 << UInt64(entry.code)
    }

    private mutating func rebuildSlots() {
        var count = 4 * Self.scannedEntries
        while count < 4 * entries.count { count *= 2 }
        slots.removeAll(keepingCapacity: true)
        slots.append(contentsOf: repeatElement(-1, count: count))
        for index in entries.indices {
            let slot = slot(for: entries[index])
            slots[slot] = Int32(index)
        }
    }

    /// The slot of an equal entry, or the free one for it. The hash is keyed, so a caller cannot choose values that collide.
    private mutating func slot(for entry: Entry) -> Int {
        var hasher = Hasher()
        hasher.combine(entry.code)
        hasher.combine(pool[entry.name.range])
        hasher.combine(pool[entry.value.range])
        var slot = hasher.finalize() & (slots.count - 1)
        while slots[slot] >= 0, !isSame(at: Int(slots[slot]), as: entry) { slot = (slot + 1) & (slots.count - 1) }
        return slot
    }

    private mutating func isSame(at index: Int, as entry: Entry) -> Bool {
        comparisons += 1
        let other = entries[index]
        guard other.code == entry.code else { return false }
        let span = pool.span
        return Bytes.equal(span.extracting(other.name.range), span.extracting(entry.name.range))
            && Bytes.equal(span.extracting(other.value.range), span.extracting(entry.value.range))
    }

    private func matches(_ entry: Entry, _ key: ConditionKey) -> Bool {
        guard entry.code == key.code else { return false }
        return key.known != nil || Bytes.equal(pool.span.extracting(entry.name.range), key.custom.span)
    }
}
