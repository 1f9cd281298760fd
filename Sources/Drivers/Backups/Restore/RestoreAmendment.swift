import EventModel
import SansIO
import StorePorts

/// Repairs what is wrong with a state whose tables come from two times, such as a Deny that has moved from one table to another.
package protocol RestoreAmendment {
    /// The beginnings of the keys that it reads.
    var prefixes: [String] { get }

    /// Returns what the operator should know.
    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String]
}

extension RestoreAmendment {
    /// Nothing without names.
    package static func note(_ title: String, _ names: [String]) -> [String] {
        StateMerger.note(title, names).map { [$0] } ?? []
    }
}

/// The plaintext of both states of a restore, and the changes that turn the earlier one into the result.
package struct RestoredRows {
    package enum Time {
        case earlier
        case latest
        /// The result so far.
        case restored
    }

    private let merger: StateMerger
    private var written: [TextKey: ConfigurationChange] = [:]

    init(_ merger: StateMerger, changes: [ConfigurationChange]) {
        self.merger = merger
        for change in changes { written[TextKey(change.key)] = change }
    }

    /// In the order of their keys.
    var changes: [ConfigurationChange] { written.sorted { $0.key < $1.key }.map(\.value) }

    /// Those of both states, in order.
    package func keys(under prefix: String) -> [String] { merger.keys.filter { $0.hasBytePrefix(prefix) } }

    /// The rows whose stored bytes differ. Finding them needs no key.
    package func changedKeys(under prefix: String) -> [String] {
        keys(under: prefix).filter { merger.earlier.rows[TextKey($0)] != merger.latest.rows[TextKey($0)] }
    }

    /// The rows of the earlier state that were changed or deleted later. Those that have left with their account are not among them.
    package func laterChangedKeys(under prefix: String) -> [String] {
        changedKeys(under: prefix).filter {
            exists($0, at: .earlier) && (exists($0, at: .latest) || !hasLeft(ownerOf: $0))
        }
    }

    package func exists(_ key: String, at time: Time) -> Bool { stored(key, at: time) != nil }

    package func bytes(_ key: String, at time: Time) throws(StoreError) -> [UInt8]? {
        try merger.plaintext(of: stored(key, at: time), at: key)
    }

    /// Nil also for a row that is no JSON object, which a node does not load either. A row may wrap the JSON of a request.
    package func object(_ key: String, at time: Time) throws(StoreError) -> JSONObject? {
        try bytes(key, at: time).flatMap {
            (try? JSONValue(parsing: $0, maximumDepth: Quotas.maximumJSONDepth + 8))?.object
        }
    }

    /// Sets a row of the result. `format` is its ``ConfigurationChange/minimumFormat``.
    package mutating func write(_ bytes: [UInt8], at key: String, format: UInt8 = 0) throws(StoreError) {
        var change: ConfigurationChange = ConfigurationChange(key: key, value: try merger.stored(bytes, at: key))
        change.minimumFormat = max(format, written[TextKey(key)]?.minimumFormat ?? 0)
        written[TextKey(key)] = change
    }

    package mutating func remove(_ key: String) { written[TextKey(key)] = ConfigurationChange(key: key, value: nil) }

    /// Whether the rows can be read without an error about the root key.
    package var canRead: Bool { merger.canRead }

    /// Whether the account of a row has moved away or was removed, so that the row's absence withdraws nothing.
    package func hasLeft(ownerOf key: String) -> Bool { StateMerger.account(key).map(merger.gone.contains) ?? false }

    private func stored(_ key: String, at time: Time) -> [UInt8]? {
        if time == .restored, let change = written[TextKey(key)] { return change.value }
        return (time == .latest ? merger.latest : merger.earlier).rows[TextKey(key)]
    }
}
