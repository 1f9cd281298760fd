import EventModel

/// An entry from which the files of some members take access, although the cell holds that edit back: the file is an earlier version, or
/// the edit waits for consent. The entry stays as it is, and only what both it and these files allow is in force.
package struct Suspension: Equatable, Sendable {
    package let key: String
    /// The entry in the file of each such member. Nil stands for a file that lacks it, and for any other version of an access key.
    package var files: [String: String?]

    /// Whether one of the files lacks the entry, so that nothing of it is in force.
    package var isWhole: Bool { files.values.contains(nil) }

    /// The values that the files have, in the order of their members.
    package var values: [String?] { files.sorted { $0.key < $1.key }.map(\.value) }

    /// `suspended/KEY`, for any entry but an access key. `KEY` has no slash, so that the row does not go with a parent.
    package static let prefix: String = "suspended/"
    /// `withheld/ID`, for an access key. The value has the names of the members.
    package static let keyPrefix: String = "withheld/"

    fileprivate static func row(for key: String) -> String {
        if let path = IdentityKey(key), path.isAccessKey { return keyPrefix + path.name }
        return prefix + key.split(separator: "/").joined(separator: "%%")
    }

    /// Without members, it removes the row.
    var edit: StateEdit {
        let row: String = Self.row(for: key)
        let members: [String] = files.keys.sorted()
        guard !members.isEmpty else { return StateEdit(key: row, value: nil) }
        guard !row.hasPrefix(Self.keyPrefix) else { return StateEdit(key: row, value: members.joined(separator: " ")) }
        var versions: JSONObject = [:]
        for (member, value) in zip(members, values) { versions[member] = value.map(JSONValue.string) ?? .null }
        return StateEdit(key: row, value: JSONValue.object(["key": .string(key), "files": .object(versions)]).text)
    }

    init(key: String, files: [String: String?]) {
        self.key = key
        self.files = files
    }

    /// Reads a row of ``prefix``.
    package init?(_ text: String) {
        guard let object = JSONValue.object(in: text), let key = object["key"]?.string else { return nil }
        self.init(key: key, files: [:])
        for member in object["files"]?.object?.members ?? [] { files[member.key] = .some(member.value.string) }
    }
}

extension CellState {
    /// The suspension of an entry. It has no files if the entry is in force as it is.
    package func suspension(of key: String) -> Suspension {
        let row: String = Suspension.row(for: key)
        guard let text = entries[row] else { return Suspension(key: key, files: [:]) }
        guard row.hasPrefix(Suspension.keyPrefix) else { return Suspension(text) ?? Suspension(key: key, files: [:]) }
        var suspension = Suspension(key: key, files: [:])
        for member in text.split(separator: " ") { suspension.files[String(member)] = .some(nil) }
        return suspension
    }

    /// All suspensions, in the order of their keys.
    package var suspensions: [Suspension] {
        var found: [Suspension] = []
        var hasKeys: Bool = false
        for (row, text) in entries {
            if row.utf8.starts(with: Suspension.prefix.utf8), let one = Suspension(text) { found.append(one) }
            hasKeys = hasKeys || row.utf8.starts(with: Suspension.keyPrefix.utf8)
        }
        if hasKeys {
            found += entries.keys.filter { IdentityKey($0)?.isAccessKey == true }.map(suspension(of:))
        }
        return found.filter { !$0.files.isEmpty }.sorted { $0.key < $1.key }
    }

    /// Whether nothing of a credential or a principal is in force. The credentials of a user go with it, whatever has made them.
    package func isSuspended(_ key: String) -> Bool {
        guard let path = IdentityKey(key) else { return false }
        return Set([key] + path.principalKeys).contains { suspension(of: $0).isWhole }
    }

    /// The suspensions that a member's file can end: its own, those of members that the cell does not know, and with consent all.
    func suspensions(in source: FileSource, decidedBy member: String, _ intent: FileInput.Intent) -> [Suspension] {
        let known: [String] = FileVersions(source, in: self).members
        return suspensions.compactMap { suspension in
            guard source.contains(suspension.key) else { return nil }
            var own: Suspension = suspension
            own.files = own.files.filter { $0.key == member || intent >= .confirm || !known.contains($0.key) }
            return own.files.isEmpty ? nil : own
        }
    }

    /// The edit that suspends an entry for a member whose file has `value`; nil if that value would take no access away.
    func suspending(_ key: String, to value: String?, for member: String, _ ports: IdentityPorts) -> StateEdit? {
        guard takesAccess(key, to: value, ports) else { return nil }
        var suspension: Suspension = suspension(of: key)
        suspension.files[member] = .some(IdentityKey(key)?.isAccessKey == true ? nil : value)
        return suspension.edit
    }

    private func takesAccess(_ key: String, to value: String?, _ ports: IdentityPorts) -> Bool {
        let present: String? = entries[key]
        guard let path = IdentityKey(key) else {
            return SettingKey.name(of: key).map(SettingKey.grantsAccess) == true && ports.narrows(self, key, value)
        }
        guard let present, !path.isAccount else { return false }
        guard let value else { return true }
        guard path.isAccessKey else { return ports.narrows(self, key, value) }
        return ports.secret(key, value) != ports.secret(key, present)
            || EntryFields(value).isInactive && !EntryFields(present).isInactive
    }

    /// Replaces what a member's file has suspended of the entries that an input decides. Returns the keys that it suspends now.
    mutating func suspend(_ heldBack: Set<String>, of input: FileInput, _ ports: IdentityPorts) -> Set<String> {
        var next: CellState = self
        for own in suspensions(in: input.source, decidedBy: input.member, input.intent)
        where input.changes[own.key] != nil {
            var rest: Suspension = suspension(of: own.key)
            // A file that lacks the entry restores it for no other member.
            let isLacking: Bool = input.changes[own.key] == .some(nil) && entries[own.key] != nil
            rest.files = rest.files.filter { own.files[$0.key] == nil || isLacking && $0.key != input.member }
            next.entries[rest.edit.key] = rest.edit.value
        }
        var suspended: Set<String> = []
        for (key, value) in input.changes where heldBack.contains(key) {
            guard let edit = next.suspending(key, to: value, for: input.member, ports) else { continue }
            next.entries[edit.key] = edit.value
            suspended.insert(key)
        }
        apply(entries.keysDiffering(from: next.entries).map { StateEdit(key: $0, value: next.entries[$0]) })
        return suspended
    }

    /// The entry as a file wants it that has `value`: the fields that the file leaves as they were declared may come from commands.
    package func entry(_ key: String, accordingTo value: String, _ ports: IdentityPorts) -> String {
        entries[key].map { ports.changing(key, $0, from: declaration(of: key).applied, to: value) } ?? value
    }

    /// The edits of a restarted majority, with suspensions in place of the removal of accounts that have data. Nobody has agreed to that.
    /// `own` are the proposals of the `member` that submits.
    package func keepingAccounts(in edits: [StateEdit], own: [StateEdit], of member: String, _ ports: IdentityPorts)
        -> [StateEdit]
    {
        let removed: [String] = edits.filter { $0.value == nil && entries[$0.key] != nil }.map(\.key)
        let waiting = Set(removed.filter(isSuspended).compactMap { IdentityKey($0)?.root })
        let accounts: [String] = removed.filter { key in
            guard let path = IdentityKey(key), path.isAccount, entries[path.otherAccount] == nil else { return false }
            return waiting.contains(key) || ports.hasData(path.account)
        }
        guard !accounts.isEmpty else { return edits }
        let names = Set(edits.filter { $0.value != nil }.compactMap { IdentityKey($0.key)?.name })
        return edits.compactMap { edit in
            guard edit.value == nil, let path = IdentityKey(edit.key), accounts.contains(path.root) else { return edit }
            if path.isCredential, names.contains(path.name) { return edit }
            return own.contains { $0.key == path.root } ? suspending(edit.key, to: nil, for: member, ports) : nil
        }
    }
}
