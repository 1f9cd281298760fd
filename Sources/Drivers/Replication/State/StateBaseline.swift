/// The entries of a member's files that the cell has seen already: the base of a three-way merge.
///
/// A member submits only what differs from its baseline. So a file that is merely out of date changes nothing.
package struct StateBaseline: Codable, Equatable, Sendable {
    package private(set) var entries: [String: String]
    /// The revision of the cell state when the files were last compared.
    private var revision: UInt64
    /// For each edit that is not submitted yet, the last revision at which the files did not have it.
    private var pending: [String: UInt64] = [:]

    package init(entries: [String: String], revision: UInt64) { (self.entries, self.revision) = (entries, revision) }

    /// Compares the files, which must have been read after the state, and returns their edits.
    package mutating func edits(in files: [String: String], state: CellState) -> [StateEdit] {
        var edits: [StateEdit] = []
        for key in files.keysDiffering(from: entries) {
            guard files[key] != state.entries[key] else {
                entries[key] = files[key]
                continue
            }
            let since = pending[key] ?? revision
            edits.append(StateEdit(key: key, value: files[key], isAddition: entries[key] == nil, since: since))
        }
        pending = edits.reduce(into: [:]) { $0[$1.key] = $1.since }
        revision = state.revision
        return edits
    }

    /// Records that the files have a value which needs no submission: the leader has applied or rejected it, or it came from the cell.
    package mutating func settle(_ key: String, _ value: String?) {
        entries[key] = value
        pending[key] = nil
    }
}
