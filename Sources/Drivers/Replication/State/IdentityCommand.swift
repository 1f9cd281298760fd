import SansIO

/// What a command has changed in the identities that it saw. The state may be another one by the time that it runs.
package struct IdentityCommand: Codable, Equatable, Sendable {
    package struct Change: Codable, Equatable, Sendable {
        package let key: String
        package let before: String?
        package let after: String?
    }

    /// A secret that the command deletes or deactivates.
    struct Revocation: Codable, Equatable, Sendable {
        let account: String
        let bare: String
        let deletes: Bool
        /// The digests of the account's keys that had this secret.
        let seen: [String]
    }

    /// Set for a command that waits in a queue, so that it runs only once.
    package var id: String?
    package let author: String
    package private(set) var changes: [Change]
    let departed: [String]
    private(set) var revocations: [Revocation]?

    /// `departed` are the accounts that it removes because they have moved to another cell.
    package init(
        from before: [String: String],
        to after: [String: String],
        departed: Set<String> = [],
        by author: String
    ) {
        self.author = author
        self.departed = departed.sorted()
        changes = before.keysDiffering(from: after).map { Change(key: $0, before: before[$0], after: after[$0]) }
    }

    /// Makes the command set some fields of an entry even though it saw them with these values, because it may have seen an outdated
    /// state. No fields stand for the entry as a whole.
    package mutating func insist(on fields: [[String]], of key: String, value: String?) {
        let own: Change? = changes.first { $0.key == key }
        guard own == nil || !fields.isEmpty && own?.before != nil else { return }
        var before = EntryFields(own?.before ?? value)
        for name in fields { before[name] = "null" }
        changes.removeAll { $0.key == key }
        changes.append(Change(key: key, before: fields.isEmpty ? nil : before.text, after: value))
    }

    /// Makes the command also revoke the keys to which a file gives the same secrets before it runs. `state` is what it saw.
    package mutating func followSecrets(in state: CellState, _ ports: IdentityPorts) {
        var names: [String: Bool] = [:]
        for change in changes {
            if change.key.hasPrefix(CellState.inactivePrefix), change.after != nil {
                names[String(change.key.dropFirst(CellState.inactivePrefix.count))] = false
            } else if let path = IdentityKey(change.key), path.isAccessKey, !departed.contains(path.account),
                change.after == nil || EntryFields(change.after).isInactive
            {
                names[path.name] = change.after == nil
            }
        }
        guard !names.isEmpty else { return }
        let revoked: [StoredKey] = state.storedKeys(ports) { path, _ in names[path.name] != nil }
        let accounts: Set<String> = Set(revoked.map(\.path.account))
        let all: [StoredKey] = state.storedKeys(ports) { path, _ in accounts.contains(path.account) }
        revocations = revoked.sorted { $0.key < $1.key }.map { key in
            let same: [StoredKey] = all.filter { $0.bare == key.bare && $0.path.account == key.path.account }
            return Revocation(
                account: key.path.account,
                bare: key.bare,
                deletes: names[key.path.name] == true,
                seen: same.map { ports.secret($0.key, $0.value) }.sorted()
            )
        }
    }
}

extension CellState {
    private static let commandsKey: String = "cell/commands"
    /// More than one submission has.
    private static let keptCommands: Int = 4_096

    private var commands: [Substring] { (entries[Self.commandsKey] ?? "").split(separator: " ") }

    package func hasRun(_ command: IdentityCommand) -> Bool { command.id.map { commands.contains($0[...]) } == true }

    /// Changes only the fields that the command has changed. If the cell cannot use one of its changes, it applies none, and returns
    /// the reasons by key.
    package mutating func run(_ command: IdentityCommand, at time: Timestamp, _ ports: IdentityPorts) -> [String:
        String]
    {
        guard !hasRun(command) else { return [:] }
        let former: CellState = self
        var edits: [StateEdit] = laterKeys(revokedBy: command.revocations ?? [], ports)
        for change in command.changes {
            let key: String = change.key
            let present: String? = entries[key]
            var value: String? = change.after
            if let after = change.after, let path = IdentityKey(key) {
                // It was removed meanwhile, or comes with a move although this cell has deleted it.
                if present == nil, change.before != nil { continue }
                if path.isAccessKey, isDeleted(ports.secret(key, after), of: path.account) { continue }
                value = present.map { ports.changing(key, $0, from: change.before, to: after) } ?? after
            }
            if value != nil, key.hasPrefix(Self.inactivePrefix) {
                let ending: String = "/key/" + key.dropFirst(Self.inactivePrefix.count)
                guard let place = entries.keys.filter({ $0.hasSuffix(ending) }).min() else { continue }
                // The key may have left the configuration since.
                if let own = entries[place], FileSource.identities.contains(place) {
                    edits.append(StateEdit(key: place, value: ports.deactivating(place, own)))
                    continue
                }
            }
            if FileSource.accounts.contains(key) { edits.append(declaration(of: key).edit) }
            edits.append(StateEdit(key: key, value: value))
        }
        let refusals: [String: String] = errors(in: edits, fromFile: false, ports)
        guard refusals.isEmpty else { return refusals }
        if let id = command.id {
            let kept: String = (commands + [id[...]]).suffix(Self.keptCommands).joined(separator: " ")
            edits.append(StateEdit(key: Self.commandsKey, value: kept))
        }
        apply(edits + departureMarks(for: command))
        removeDependents(since: former)
        settleSecrets(since: former, departed: Set(command.departed), ports)
        let named: [String: String?] = former.named(by: edits)
        if let key = named.keys.min(), let reason = breach(since: former, naming: named, ports) {
            self = former
            return [key: reason]
        }
        recordIdentities(since: former, by: command.author, at: time, ports)
        return [:]
    }

    private func laterKeys(revokedBy revocations: [IdentityCommand.Revocation], _ ports: IdentityPorts) -> [StateEdit] {
        guard !revocations.isEmpty else { return [] }
        let accounts: Set<String> = Set(revocations.map(\.account))
        let keys: [StoredKey] = storedKeys(ports) { path, _ in accounts.contains(path.account) }
        var edits: [StateEdit] = []
        for key in keys.sorted(by: { $0.key < $1.key }) {
            let own: [IdentityCommand.Revocation] = revocations.filter {
                $0.bare == key.bare && $0.account == key.path.account
                    && !$0.seen.contains(ports.secret(key.key, key.value))
            }
            if own.contains(where: \.deletes) {
                if key.path.isDeclared { edits.append(declaration(of: key.key).edit) }
                edits.append(StateEdit(key: key.key, value: nil))
            } else if !own.isEmpty {
                edits.append(
                    key.path.isDeclared
                        ? StateEdit(key: Self.inactivePrefix + key.path.name, value: "")
                        : StateEdit(key: key.key, value: ports.deactivating(key.key, key.value))
                )
            }
        }
        return edits
    }
}
