/// What must not change with the leader: identities, keys, revocation lists and delivery settings, as entries in the replicated store.
///
/// A key is a path of kinds and names, such as `identity/111122223333/user/ada`. Its parent lacks the last two components, and
/// no entry outlives its parent.
package struct CellState: Codable, Equatable, Sendable {
    /// The values that entries no longer have. With it, an outdated file cannot bring back what the cell has revoked.
    package struct History: Codable, Equatable, Sendable {
        fileprivate struct Retired: Codable, Equatable, Sendable {
            var digest: UInt64
            var revision: UInt64
        }

        /// Counts the changes of the state.
        package fileprivate(set) var revision: UInt64 = 0
        /// Oldest first.
        fileprivate var retired: [Retired] = []
        /// The last revision of which retired values are forgotten.
        fileprivate var horizon: UInt64 = 0

        static let capacity: Int = 4_096

        package init() {}
    }

    package var entries: [String: String]
    package var history: History
    package var revision: UInt64 { history.revision }

    package init(entries: [String: String] = [:], history: History = History()) {
        (self.entries, self.history) = (entries, history)
    }

    package static func parent(of key: String) -> String? {
        let components = key.utf8.split(separator: UInt8(ascii: "/"))
        guard components.count > 3 else { return nil }
        return String(key[..<components[components.count - 3].endIndex])
    }

    /// Applies edits as one revision.
    ///
    /// - Returns: the keys of the stale edits, which are not applied: they restore a value that the cell has replaced since, or
    ///   change something that it has removed.
    @discardableResult
    package mutating func apply(_ edits: [StateEdit]) -> [String] {
        let former = entries
        let retired = Dictionary(history.retired.map { ($0.digest, $0.revision) }) { $1 }
        var stale: [String] = []
        for edit in edits.sorted(by: { $0.key < $1.key }) where entries[edit.key] != edit.value {
            if edit.isDeactivation, entries[edit.key] == nil { continue }
            if isStale(edit, retired) { stale.append(edit.key) } else { entries[edit.key] = edit.value }
        }
        guard entries != former else { return stale }
        if edits.contains(where: { $0.value == nil }) {
            for key in entries.keys.sorted() where isOrphan(key) { entries[key] = nil }
        }
        history.revision += 1
        for key in former.keysDiffering(from: entries) {
            guard let value = former[key], !key.utf8.starts(with: Declaration.prefix.utf8) else { continue }
            history.retired.append(History.Retired(digest: Self.digest(key, value), revision: revision))
        }
        if let forgotten = history.retired.dropLast(History.capacity).last {
            history.horizon = forgotten.revision
            history.retired = history.retired.suffix(History.capacity)
        }
        return stale
    }

    /// Applies the files of a new cell's first leader, except where they restore a value that was replaced and `isProtected`.
    /// What they replace is not retired, because most members may know better.
    package mutating func initialize(with edits: [StateEdit], isProtected: (String) -> Bool) {
        let (former, retired) = (history, Set(history.retired.map(\.digest)))
        apply(
            edits.filter { edit in
                guard let value = edit.value, isProtected(edit.key) else { return true }
                return !retired.contains(Self.digest(edit.key, value))
            }
        )
        (history.retired, history.horizon) = (former.retired, former.horizon)
    }

    private func isOrphan(_ key: String) -> Bool { Self.parent(of: key).map { entries[$0] == nil } ?? false }

    private func isStale(_ edit: StateEdit, _ retired: [UInt64: UInt64]) -> Bool {
        guard let value = edit.value, !edit.isDeactivation else { return false }
        if isOrphan(edit.key) { return true }
        guard let since = edit.since else { return false }
        if !edit.isAddition, entries[edit.key] == nil { return true }
        return retired[Self.digest(edit.key, value), default: history.horizon] > since
    }

    /// FNV-1a. A collision only rejects an edit.
    static func digest(_ key: String, _ value: String) -> UInt64 {
        "\(key)\n\(value)".utf8.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    }
}

extension [String: String] {
    /// The keys that have another value in `other`, or exist in only one of the two, sorted.
    package func keysDiffering(from other: Self) -> [String] {
        (compactMap { other[$0.key] == $0.value ? nil : $0.key } + other.keys.filter { self[$0] == nil }).sorted()
    }
}
