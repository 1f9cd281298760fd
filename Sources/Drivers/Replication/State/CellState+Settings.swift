import SansIO

/// How commands and edits of files change the settings.
extension CellState {
    /// Exists once the offsite backup follows the state. Until then each member uses its own file.
    static let sharesOffsiteKey: String = "cell/sharesOffsite"

    package var settings: [Setting] { SettingKey.settings(in: entries) }

    /// A corrupt ledger counts as empty. ``SettingsLedger/init(in:)`` tells the two apart.
    package var ledger: SettingsLedger {
        get { SettingsLedger(in: self) ?? SettingsLedger() }
        set { set(SettingsLedger.key, to: newValue.text) }
    }

    package var sharesOffsite: Bool { entries[Self.sharesOffsiteKey] != nil }

    package func value(of name: String) -> String? { entries[SettingKey.entry(of: name)] }

    package mutating func set(_ key: String, to value: String?) {
        if entries[key] != value { apply([StateEdit(key: key, value: value)]) }
    }

    /// Applies what a command has set or unset. The caller has validated the values.
    package mutating func change(_ settings: [Setting], by author: String, at time: Timestamp) {
        let former: [Setting] = self.settings
        var next: SettingsLedger = ledger
        for setting in settings {
            set(setting.key, to: setting.value)
            next.hold(setting)
        }
        ledger = next
        record(changes(since: former, by: author, at: time))
        assert(ledger.held.filter(settings.contains).allSatisfy { value(of: $0.name) == $0.value })
    }

    /// Replaces or removes the sealed credentials of the offsite backup.
    package mutating func setBucketAccess(_ sealed: String?, by author: String, at time: Timestamp) {
        let former: String? = ledger.bucketAccess
        guard sealed != former else { return }
        ledger.bucketAccess = sealed
        record([SettingChange(time: time, author: author, name: "offsite.credentials", before: former, after: sealed)])
    }

    /// The edits of files that count. Tidying a file does not undo a command, unless it takes a grant away or overwrites the cell.
    package func admitted(_ edits: [StateEdit]) -> [StateEdit] {
        guard !edits.isEmpty else { return edits }
        let ledger: SettingsLedger = ledger
        return edits.filter { edit in
            guard let name = SettingKey.name(of: edit.key) else { return true }
            if SettingKey.isOffsite(name), !sharesOffsite { return false }
            return edit.value != nil || edit.since == nil || !ledger.holds(name) || SettingKey.grantsAccess(name)
        }
    }

    /// Records the settings that edits of files have changed. They follow the files again.
    package mutating func noteFileEdits(since former: CellState, by author: String, at time: Timestamp) {
        guard revision != former.revision else { return }
        let found: [SettingChange] = changes(since: former.settings, by: author, at: time)
        guard !found.isEmpty else { return }
        var next: SettingsLedger = ledger
        for change in found { next.release(change.name) }
        if found.contains(where: { $0.name == SettingKey.offsiteURL }) {
            for name in SettingKey.location { next.release(name) }
            next.bucketAccess = nil
        }
        ledger = next
        record(found)
    }

    /// Makes the offsite backup follow the state from now on. It begins with the settings of a file, except where they are held.
    package mutating func shareOffsite(startingWith file: [Setting]) {
        guard !sharesOffsite else { return }
        for setting in settings.edits(to: file) + ledger.held where SettingKey.isOffsite(setting.name) {
            set(setting.key, to: setting.value)
        }
        set(Self.sharesOffsiteKey, to: "")
    }

    /// The names of the settings that a file has with another value than the one that is held.
    package func overridden(in file: [Setting]) -> [String] {
        ledger.held.filter { held in file.value(of: held.name).map { $0 != held.value } ?? false }.map(\.name)
    }

    private func changes(since former: [Setting], by author: String, at time: Timestamp) -> [SettingChange] {
        former.edits(to: settings).map {
            SettingChange(time: time, author: author, name: $0.name, before: former.value(of: $0.name), after: $0.value)
        }
    }
}
