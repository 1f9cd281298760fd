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
        add(key, bytes: value.utf8)
    }

    /// Adds a truth value.
    public mutating func add(_ key: ConditionKey, _ value: Bool) {
        add(key, bytes: (value ? "true" : "false").utf8)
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
        pool.append(contentsOf: String(now.seconds).utf8)
        finish(.epochTime, .empty, valueStart: epochStart)
    }

    /// Removes every value of a key.
    public mutating func remove(_ key: ConditionKey) {
        let kept = entries.filter { !matches($0, key) }
        entries.removeAll(keepingCapacity: true)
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
        let code = key.code
        if mask & (1 << UInt64(code)) != 0 {
            for index in entries.indices where matches(entries[index], key) {
                let span = pool.span
                if Bytes.equal(span.extracting(entries[index].value.range), span.extracting(value.range)) { return }
            }
        }
        entries.append(Entry(code: code, name: name, value: value))
        mask |= 1 << UInt64(code)
    }

    private func matches(_ entry: Entry, _ key: ConditionKey) -> Bool {
        guard entry.code == key.code else { return false }
        return key.known != nil || Bytes.equal(pool.span.extracting(entry.name.range), key.custom.span)
    }
}
