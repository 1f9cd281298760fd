import Replication
import SansIO

/// What a single node remembers of the shared settings in its file. It follows the rules of a cell with one member, whose state has
/// nothing but that file.
struct SettingsMemory: Sendable {
    /// The entry that has it as a whole, so that the node can read it before its store opens.
    static let key: String = "cell/settingsFile"
    private static let member: String = "node"

    private var entries: [String: String] = [:]

    /// It is empty if the entry is corrupt, or if a cell has used the store since.
    init(in stored: CellState) {
        guard stored.entries[CellState.membersKey] == nil, let text = stored.entries[Self.key] else { return }
        // The node then follows its file, and replaces the entry.
        do { entries = try CanonicalJSON.decode(text.utf8) } catch { entries = [:] }
    }

    func text() throws -> String { try CanonicalJSON.encode(entries) }

    /// The settings of the file, without the edits that are held back.
    var settings: [Setting] { SettingKey.settings(in: entries) }

    /// The rows of the settings that an earlier version of the file has suspended.
    var suspensions: [String: String] { entries.filter { $0.key.hasPrefix(Suspension.prefix) } }

    /// Takes the edits of the file.
    ///
    /// - Parameters:
    ///   - file: the entries of the file as it is.
    ///   - intent: whether an earlier version of the file applies.
    ///   - held: the keys whose edits wait.
    ///   - exempt: the keys whose edits apply even in an earlier version.
    /// - Returns: why edits are not applied, by key.
    mutating func take(_ file: [String: String], _ intent: FileInput.Intent, except held: [String], exempt: [String])
        -> [String: String]
    {
        var state = CellState(entries: entries.isEmpty ? file : entries)
        state.shareOffsite(startingWith: state.settings)
        for key in exempt where !held.contains(key) { state.set(key, to: file[key]) }
        let found: FileInput? = FileInput(.settings, of: Self.member, entries: file, intent: intent, for: state) {
            FileInput.First(file)
        }
        guard var input = found else { return [:] }
        input.changes = input.changes.filter { !held.contains($0.key) }
        var ports = IdentityPorts { _, _ in "" }
        ports.narrows = { SuspendedSettings.narrows($1, to: $2, in: $0) }
        let refusals: [String: String] = state.take([input], by: "", at: .zero, ports)
        entries = state.entries.filter { $0.key != SettingChange.key }
        return refusals
    }
}
