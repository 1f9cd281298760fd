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

    package func exists(_ key: String, at time: Time) -> Bool { state(at: time).rows[TextKey(key)] != nil }

    package func bytes(_ key: String, at time: Time) throws(StoreError) -> [UInt8]? {
        try merger.plaintext(at: key, in: state(at: time))
    }

    /// Nil also for a row that is no JSON object, which a node does not load either.
    package func object(_ key: String, at time: Time) throws(StoreError) -> JSONObject? {
        try bytes(key, at: time).flatMap { JSONObject(untrusted: $0) }
    }

    /// Sets a row of the result. `format` is its ``ConfigurationChange/minimumFormat``.
    package mutating func write(_ bytes: [UInt8], at key: String, format: UInt8 = 0) throws(StoreError) {
        var change: ConfigurationChange = ConfigurationChange(key: key, value: try merger.stored(bytes, at: key))
        change.minimumFormat = format
        written[TextKey(key)] = change
    }

    package mutating func remove(_ key: String) { written[TextKey(key)] = ConfigurationChange(key: key, value: nil) }

    /// Whether the rows can be read without an error about the root key.
    package var canRead: Bool { merger.canRead }

    /// Whether the account of a row has moved away or was removed, so that the row's absence withdraws nothing.
    package func hasLeft(ownerOf key: String) -> Bool { StateMerger.account(key).map(merger.gone.contains) ?? false }

    private func state(at time: Time) -> RestoreRules.State { time == .earlier ? merger.earlier : merger.latest }
}
