/// A cache for the latest policy texts.
///
/// Strings compare by canonical equivalence, so two texts with different bytes can be equal, and one tenant's policy could
/// stand for another's. The cache therefore keeps only ASCII texts: an equivalent text of the same length in bytes has the same
/// bytes, because every other spelling of an ASCII character is longer.
struct RecentPolicies<Value> {
    private var slots: [(text: String, value: Value)] = []
    private var next = 0
    private static var capacity: Int { 8 }

    subscript(text: String) -> Value? {
        let count = text.utf8.count
        // A text compared with itself reads no characters. This is the usual case, because the catalog holds one copy.
        for slot in slots where slot.text.utf8.count == count && slot.text == text { return slot.value }
        return nil
    }

    mutating func insert(_ text: String, _ value: Value) {
        guard text.utf8.allSatisfy({ $0 < 0x80 }) else { return }
        if slots.count < Self.capacity {
            slots.append((text, value))
        } else {
            slots[next] = (text, value)
            next = (next + 1) % Self.capacity
        }
    }
}

/// A cache that forgets what was not used lately, and never everything at once.
///
/// It has two generations. When the newer one is full, it becomes the older one. Its entries are lost with the next
/// change unless they are used again.
package struct GenerationCache<Key: Hashable, Value> {
    private var newer: [Key: Value] = [:]
    private var older: [Key: Value] = [:]
    /// The cost of the entries of the newer generation.
    private var cost = 0
    /// The most that the entries of one generation may cost.
    let limit: Int

    package init(limit: Int) { self.limit = limit }

    /// The value of a key, which counts as used.
    package mutating func find(_ key: Key, cost: Int = 1) -> Value? { find(key) { _ in cost } }

    /// The same, for values whose cost takes time to compute.
    package mutating func find(_ key: Key, cost: (Value) -> Int) -> Value? {
        if let value = newer[key] { return value }
        guard let value = older.removeValue(forKey: key) else { return nil }
        insert(key, value, cost: cost(value))
        return value
    }

    package mutating func insert(_ key: Key, _ value: Value, cost: Int = 1) {
        if self.cost + cost > limit {
            older = newer
            newer = [:]
            self.cost = 0
        }
        newer[key] = value
        self.cost += cost
    }

    package mutating func removeAll() { self = GenerationCache(limit: limit) }
}
