/// An object, with its members in order. One of the input is split into members when the first is needed, and each value is
/// read when it is needed.
struct Members: BitwiseCopyable {
    private struct Entry: BitwiseCopyable {
        let key: Text
        var value: Value
        /// The value's JSON, until it is read.
        var unread: Text?
    }

    private struct Storage: BitwiseCopyable {
        var entries: Run<Entry> = Run()
        /// A hash table of indices, with -1 for a free slot. Small objects have none.
        var table: Run<Int32> = Run()
        var source: Text?
        var isRead: Bool
    }

    private static let mostWithoutTable: Int = 24
    private let storage: UnsafeMutablePointer<Storage>

    init(capacity: Int = 0, in heap: Heap) throws {
        storage = try heap.store(Storage(entries: try Run(capacity: capacity, in: heap), isRead: true))
    }

    init(source: Text, in heap: Heap) throws { storage = try heap.store(Storage(source: source, isRead: false)) }

    /// The object's JSON in the input, unless the object was changed.
    var source: Text? { storage.pointee.source }

    func count(in heap: Heap) throws -> Int {
        try read(in: heap)
        return storage.pointee.entries.count
    }

    func key(at index: Int) -> Text { storage.pointee.entries[index].key }

    func value(at index: Int, in heap: Heap) throws -> Value {
        let entry: UnsafeMutablePointer<Entry> = storage.pointee.entries.place(of: index)
        if let unread = entry.pointee.unread {
            entry.pointee.value = try InputScanner.value(of: unread, in: heap)
            entry.pointee.unread = nil
        }
        return entry.pointee.value
    }

    func value(for key: Text, in heap: Heap) throws -> Value {
        guard let index = try index(of: key, in: heap) else { return .nothing }
        return try value(at: index, in: heap)
    }

    func index(of key: Text, in heap: Heap) throws -> Int? {
        try read(in: heap)
        return try find(key, in: heap)
    }

    func set(_ key: Text, to value: Value, in heap: Heap) throws {
        try read(in: heap)
        storage.pointee.source = nil
        try put(Entry(key: key, value: value), in: heap)
    }

    /// Sets a member whose JSON is read when it is needed.
    func set(_ key: Text, toJSON json: Text, in heap: Heap) throws {
        try put(Entry(key: key, value: .nothing, unread: json), in: heap)
    }

    /// Sets every member of another object.
    func merge(_ other: Members, in heap: Heap) throws {
        for index in 0..<(try other.count(in: heap)) {
            try set(other.key(at: index), to: try other.value(at: index, in: heap), in: heap)
        }
    }

    func remove(_ key: Text, in heap: Heap) throws {
        guard let index = try index(of: key, in: heap) else { return }
        let entries: Run<Entry> = storage.pointee.entries
        try heap.charge(entries.count)
        for later in index + 1..<entries.count { entries[later - 1] = entries[later] }
        storage.pointee.entries.truncate(to: entries.count - 1)
        storage.pointee.source = nil
        if !storage.pointee.table.isEmpty { try rebuildTable(in: heap) }
    }

    @inline(__always)
    private func read(in heap: Heap) throws {
        guard !storage.pointee.isRead, let source else { return }
        storage.pointee.isRead = true
        try storage.pointee.entries.reserve(min(12, source.count / 8), in: heap)
        var scanner: InputScanner = InputScanner(source, heap: heap)
        try scanner.members(into: self)
    }

    @inline(__always)
    private func put(_ entry: Entry, in heap: Heap) throws {
        if let index = try find(entry.key, in: heap) {
            storage.pointee.entries[index] = entry
            return
        }
        try storage.pointee.entries.append(entry, in: heap)
        let count: Int = storage.pointee.entries.count
        if count * 2 <= storage.pointee.table.count {
            storage.pointee.table[try slot(of: entry.key, in: heap)] = Int32(count - 1)
        } else if count > Self.mostWithoutTable {
            try rebuildTable(in: heap)
        }
    }

    @inline(__always)
    private func find(_ key: Text, in heap: Heap) throws -> Int? {
        guard storage.pointee.table.isEmpty else {
            let index: Int32 = storage.pointee.table[try slot(of: key, in: heap)]
            return index < 0 ? nil : Int(index)
        }
        let entries: Run<Entry> = storage.pointee.entries
        try heap.charge(bytes: key.count * entries.count / 4)
        for index in 0..<entries.count where entries.place(of: index).pointee.key == key { return index }
        return nil
    }

    /// The slot that has the key, or the free one where it belongs. Every probe is charged, so colliding keys gain nothing.
    private func slot(of key: Text, in heap: Heap) throws -> Int {
        let table: Run<Int32> = storage.pointee.table
        let hash: UInt64 = key.buffer.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        var slot: Int = Int(truncatingIfNeeded: hash ^ hash >> 32) & (table.count - 1)
        while true {
            try heap.charge(bytes: key.count * 2)
            if table[slot] < 0 || self.key(at: Int(table[slot])) == key { return slot }
            slot = (slot + 1) & (table.count - 1)
        }
    }

    private func rebuildTable(in heap: Heap) throws {
        let count: Int = storage.pointee.entries.count
        var size: Int = 128
        while size < count * 3 { size *= 2 }
        storage.pointee.table.truncate(to: 0)
        try storage.pointee.table.reserve(size, in: heap)
        for _ in 0..<size { try storage.pointee.table.append(-1, in: heap) }
        for index in 0..<count { storage.pointee.table[try slot(of: key(at: index), in: heap)] = Int32(index) }
    }
}
