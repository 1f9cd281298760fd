import SansIO

/// Makes revocations final: the state keeps the digest of each secret that was deleted or replaced.
extension CellState {
    /// `revoked/ACCOUNT/DIGEST`. The digest of a key ends that key, and its bare digest refuses new keys with the same secret.
    package static let revokedPrefix: String = "revoked/"
    /// `inactive/ID`, for a key of the configuration, whose own entry has no room for that.
    package static let inactivePrefix: String = "inactive/"
    private static let deleted: String = "deleted"
    /// The key has left with its account. No file brings it back, because the other cell may delete it.
    private static let moved: String = "moved"

    /// The digests of deleted secrets, by account.
    package var deletedSecrets: [String: Set<String>] {
        var found: [String: Set<String>] = [:]
        for (key, value) in entries where value == Self.deleted && key.utf8.starts(with: Self.revokedPrefix.utf8) {
            let parts: [Substring] = key.split(separator: "/")
            if parts.count == 3 { found[String(parts[1]), default: []].insert(String(parts[2])) }
        }
        return found
    }

    package static func tombstone(_ secret: String, of account: String) -> StateEdit {
        StateEdit(key: "\(revokedPrefix)\(account)/\(secret)", value: deleted)
    }

    /// Whether some key of an account has left with it, and has not returned.
    func hasMovedKeys(of account: String) -> Bool {
        let prefix: String = Self.tombstone("", of: account).key
        return entries.contains { $0.value == Self.moved && $0.key.utf8.starts(with: prefix.utf8) }
    }

    func isDeleted(_ secret: String, of account: String) -> Bool {
        entries[Self.tombstone(secret, of: account).key] == Self.deleted
    }

    /// Why edits must not be applied, by key. Only a command may bring back a key that has moved away.
    package func errors(in edits: [StateEdit], fromFile: Bool, _ ports: IdentityPorts) -> [String: String] {
        var found: [String: String] = [:]
        let keys: [StateEdit] = edits.filter { $0.value != nil && IdentityKey($0.key)?.isAccessKey == true }
        let deleted: Set<String> = keys.isEmpty ? [] : Set(deletedSecrets.values.joined())
        for edit in keys {
            guard let value = edit.value, let path = IdentityKey(edit.key) else { continue }
            let secret: String = ports.secret(edit.key, value)
            if deleted.contains(secret) {
                found[edit.key] = "this secret was deleted, and never works again: give the key a new one, or remove it"
            } else if fromFile, entries[Self.tombstone(secret, of: path.account).key] == Self.moved {
                found[edit.key] = "this key has moved to another cell with its account"
            }
        }
        // A command makes new secrets, or brings those of an account that moves.
        let ofFiles: [StateEdit] = fromFile ? edits : edits.filter { FileSource.accounts.contains($0.key) }
        found.merge(reusedSecrets(in: ofFiles, deleted: deleted, ports)) { first, _ in first }
        return found.merging(ports.errors(edits.filter { found[$0.key] == nil }, self)) { first, _ in first }
    }

    /// Ends each change of identities. It marks the secrets that are gone since `former`, and removes the keys with deleted secrets.
    ///
    /// - Parameters:
    ///   - former: the state before the change.
    ///   - departed: the accounts that have moved to another cell.
    ///   - spared: the digests and bare digests that get no mark if their key was active.
    ///   - ports: gives the digests of secrets.
    package mutating func settleSecrets(
        since former: CellState,
        departed: Set<String> = [],
        spared: Set<String> = [],
        _ ports: IdentityPorts
    ) {
        guard revision != former.revision else { return }
        let changed: [String] = former.entries.keysDiffering(from: entries)
        let marked: Set<Substring> = Set(
            changed.filter { $0.hasPrefix(Self.revokedPrefix) }.compactMap {
                $0.split(separator: "/").dropFirst().first
            }
        )
        let touched: [String] = changed.filter { IdentityKey($0)?.isAccessKey == true }
        guard !touched.isEmpty || !marked.isEmpty else { return }
        let names: Set<String> = Set(touched.compactMap { IdentityKey($0)?.name })
        var edits: [StateEdit] = []
        var places: [String: String] = [:]
        var declared: Set<String> = []
        for (key, value) in entries {
            guard let path = IdentityKey(key), path.isAccessKey,
                names.contains(path.name) || marked.contains(path.account[...])
            else { continue }
            let secret: String = ports.secret(key, value)
            guard !isDeleted(secret, of: path.account) else {
                edits += [key, Suspension.keyPrefix + path.name].map { StateEdit(key: $0, value: nil) }
                continue
            }
            places[secret] = min(key, places[secret] ?? key)
            if path.isDeclared { declared.insert(path.name) }
            edits.append(StateEdit(key: Self.tombstone(secret, of: path.account).key, value: nil))
        }
        for key in touched {
            guard let value = former.entries[key], let path = IdentityKey(key) else { continue }
            let secret: String = ports.secret(key, value)
            let mark: String = Self.inactivePrefix + path.name
            let wasInactive: Bool = former.isInactive(path, value)
            if !declared.contains(path.name) { edits.append(StateEdit(key: mark, value: nil)) }
            if places[secret] != key { edits.append(StateEdit(key: Suspension.keyPrefix + path.name, value: nil)) }
            if let place = places[secret], let present = entries[place] {
                guard wasInactive, place != key else { continue }
                edits.append(
                    FileSource.accounts.contains(place)
                        ? StateEdit(key: mark, value: "")
                        : StateEdit(key: place, value: ports.deactivating(place, present))
                )
            } else if wasInactive || !spared.contains(secret) {
                for case let digest? in [secret, former.bareSecret(key, value, ports)]
                where (wasInactive || !spared.contains(digest)) && !isDeleted(digest, of: path.account) {
                    var tombstone: StateEdit = Self.tombstone(digest, of: path.account)
                    if departed.contains(path.account) { tombstone.value = Self.moved }
                    edits.append(tombstone)
                }
            }
        }
        apply(edits)
    }

    /// Adds the changes of accounts, principals and keys since `former` to the history. It has no secrets.
    package mutating func recordIdentities(
        since former: CellState,
        by author: String,
        at time: Timestamp,
        _ ports: IdentityPorts
    ) {
        guard revision != former.revision else { return }
        let keys: [String] = former.entries.keysDiffering(from: entries).filter {
            IdentityKey($0) != nil || $0.hasPrefix(Self.inactivePrefix)
        }
        let changes: [SettingChange] = keys.suffix(SettingChange.capacity).compactMap { key in
            guard let path = IdentityKey(key) else {
                let name: Substring = key.dropFirst(Self.inactivePrefix.count)
                guard !keys.contains(where: { $0.hasSuffix("/key/" + name) }) else { return nil }
                let states: [String] = [former, self].map { $0.entries[key] == nil ? #""active""# : #""inactive""# }
                return SettingChange(
                    time: time,
                    author: author,
                    name: "access key \(name)",
                    before: states[0],
                    after: states[1]
                )
            }
            var values: [String?] = [former.entries[key], entries[key]]
            if path.isCredential {
                values = values.map { $0.map { EntryFields($0).isInactive ? #""inactive""# : #""active""# } }
                if values[0] == values[1] { values[1] = #""another secret""# }
            } else if let before = values[0].map(EntryFields.init), let after = values[1].map(EntryFields.init) {
                let names: [EntryFields.Name] = before.names(differingFrom: after)
                values = [before, after].map { $0.only(names).text }
            }
            return SettingChange(
                time: time,
                author: author,
                name: ports.subject(key),
                before: values[0],
                after: values[1]
            )
        }
        record(changes, at: SettingChange.identitiesKey)
    }
}
