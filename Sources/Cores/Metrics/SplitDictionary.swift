/// A dictionary that grows and shrinks in short steps.
///
/// An ordinary dictionary moves all entries when it grows, and releases all when it ends. With 100,000 entries, that holds the shard for
/// tens of milliseconds. This one keeps the first entries together, and spreads the others over many parts.
struct SplitDictionary<Key: Hashable, Value> {
    private var first: [Key: Value] = [:]
    /// Empty until `first` is full.
    private var parts: [[Key: Value]] = []

    static var firstCount: Int { 2_048 }
    private static var partCount: Int { 128 }

    subscript(key: Key) -> Value? {
        if let value = first[key] { return value }
        return parts.isEmpty ? nil : parts[Self.place(of: key)][key]
    }

    /// Adds a key that the dictionary does not have.
    mutating func insert(_ value: Value, for key: Key) {
        guard first.count >= Self.firstCount else { return first[key] = value }
        if parts.isEmpty { parts = Array(repeating: [:], count: Self.partCount) }
        parts[Self.place(of: key)][key] = value
    }

    private static func place(of key: Key) -> Int { key.hashValue & (partCount - 1) }

    /// Removes some entries, and returns how many; zero if the dictionary is empty.
    mutating func removeSome() -> Int {
        if let place = parts.firstIndex(where: { !$0.isEmpty }) {
            defer { parts[place] = [:] }
            return parts[place].count
        }
        defer { self = Self() }
        return first.count
    }
}

extension SplitDictionary: Sendable where Key: Sendable, Value: Sendable {}
