import SansIO

/// A map that is sorted by its keys. Reads from the front are cheap, and a change touches a few hundred entries, whatever the
/// size.
///
/// Entries are in short runs, and the runs in an array. A run that becomes too long is split in two.
struct OrderedMap<Key: Comparable, Value> {
    private struct Run {
        var keys: [Key]
        var values: [Value]
    }

    private static var runLength: Int { 128 }

    private var runs: [Run] = []
    private(set) var count = 0

    var isEmpty: Bool { count == 0 }

    var firstKey: Key? { runs.first?.keys.first }

    subscript(key: Key) -> Value? {
        guard let run = run(of: key) else { return nil }
        let place = place(of: key, in: run)
        guard place < runs[run].keys.count, runs[run].keys[place] == key else { return nil }
        return runs[run].values[place]
    }

    /// Sets or removes the value of a key.
    ///
    /// - Parameters:
    ///   - value: the new value; nil removes the entry.
    ///   - key: the entry's key.
    /// - Returns: the former value.
    @discardableResult
    mutating func set(_ value: Value?, for key: Key) -> Value? {
        guard let run = run(of: key) else {
            if let value { addRun(0, key, value) }
            return nil
        }
        let place = place(of: key, in: run)
        if place < runs[run].keys.count, runs[run].keys[place] == key {
            let old = runs[run].values[place]
            if let value {
                runs[run].values[place] = value
            } else {
                remove(place, from: run)
            }
            return old
        }
        if let value { insert(key, value, at: place, into: run) }
        return nil
    }

    /// The first entries, up to the first one that is not wanted.
    func first(_ limit: Int, while isWanted: (Key, Value) -> Bool = { _, _ in true }) -> [(key: Key, value: Value)] {
        first(limit, beyond: { _ in true }, while: isWanted)
    }

    /// The first entries beyond a point in the order, up to the first one that is not wanted.
    ///
    /// - Parameters:
    ///   - limit: the most entries to return.
    ///   - isBeyond: false for every key before the point, true for the others.
    ///   - isWanted: called with each entry in order, until it returns false.
    /// - Returns: the entries in order.
    func first(
        _ limit: Int,
        beyond isBeyond: (Key) -> Bool,
        while isWanted: (Key, Value) -> Bool
    ) -> [(key: Key, value: Value)] {
        var found: [(key: Key, value: Value)] = []
        for run in runs[firstRun(where: isBeyond)...] {
            for place in run.keys.indices where isBeyond(run.keys[place]) {
                guard found.count < limit, isWanted(run.keys[place], run.values[place]) else { return found }
                found.append((run.keys[place], run.values[place]))
            }
        }
        return found
    }

    /// The first key for which `isBeyond` is true, or nil. `isBeyond` is false up to a point in the order, and then true.
    func firstKey(where isBeyond: (Key) -> Bool) -> Key? {
        let run = firstRun(where: isBeyond)
        return run < runs.count ? runs[run].keys.first(where: isBeyond) : nil
    }

    /// The index of the first run with a key for which `isBeyond` is true, or the number of runs.
    private func firstRun(where isBeyond: (Key) -> Bool) -> Int {
        runs.orderedIndex(notBefore: { !($0.keys.last.map(isBeyond) ?? true) })
    }

    func visit(_ body: (Key, Value) -> Void) {
        for run in runs {
            for place in run.keys.indices { body(run.keys[place], run.values[place]) }
        }
    }

    /// The last run that begins at or before a key, otherwise the first run; nil when there is none.
    private func run(of key: Key) -> Int? {
        runs.isEmpty ? nil : max(0, runs.orderedIndex(notBefore: { $0.keys[0] <= key }) - 1)
    }

    /// The index of a key in a run, or the index at which to insert the key.
    private func place(of key: Key, in run: Int) -> Int {
        runs[run].keys.withUnsafeBufferPointer { $0.orderedIndex(notBefore: { $0 < key }) }
    }

    private mutating func insert(_ key: Key, _ value: Value, at place: Int, into run: Int) {
        let length = runs[run].keys.count
        // Keys mostly increase, so a full last run is not split.
        if place == length, length >= Self.runLength, run == runs.count - 1 { return addRun(run + 1, key, value) }
        runs[run].keys.insert(key, at: place)
        runs[run].values.insert(value, at: place)
        count += 1
        guard length >= Self.runLength else { return }
        let half = (length + 1) / 2
        let upper = Run(keys: Array(runs[run].keys[half...]), values: Array(runs[run].values[half...]))
        runs[run].keys.removeSubrange(half...)
        runs[run].values.removeSubrange(half...)
        runs.insert(upper, at: run + 1)
    }

    private mutating func addRun(_ run: Int, _ key: Key, _ value: Value) {
        runs.insert(Run(keys: [key], values: [value]), at: run)
        count += 1
    }

    private mutating func remove(_ place: Int, from run: Int) {
        count -= 1
        if runs[run].keys.count == 1 {
            runs.remove(at: run)
        } else {
            runs[run].keys.remove(at: place)
            runs[run].values.remove(at: place)
        }
    }
}
