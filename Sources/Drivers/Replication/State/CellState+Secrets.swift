/// An access key, with the digest that it shares with all keys of the same secret.
struct StoredKey {
    let key: String
    let value: String
    let path: IdentityKey
    let bare: String
    /// A key that is only suspended counts as active.
    let isActive: Bool
}

/// Follows a secret from one key ID to another.
extension CellState {
    /// The entry with the bare digest of a declared key. The key's own entry has only the digest that includes its ID.
    package static func bareEntry(of digest: String) -> String { "secret/bare/" + digest }

    func bareSecret(_ key: String, _ value: String, _ ports: IdentityPorts) -> String? {
        (FileSource.accounts.contains(key) ? entries[Self.bareEntry(of: value)] : nil) ?? ports.bareSecret(key, value)
    }

    func isInactive(_ path: IdentityKey, _ value: String) -> Bool {
        path.isDeclared ? entries[Self.inactivePrefix + path.name] != nil : EntryFields(value).isInactive
    }

    /// Nil for any other entry, and for a key whose secret is unknown.
    func storedKey(_ key: String, _ ports: IdentityPorts) -> StoredKey? {
        guard let value = entries[key], let path = IdentityKey(key), path.isAccessKey,
            let bare = bareSecret(key, value, ports)
        else { return nil }
        return StoredKey(key: key, value: value, path: path, bare: bare, isActive: !isInactive(path, value))
    }

    /// In no order. It opens the secret of each key that is included.
    func storedKeys(_ ports: IdentityPorts, where isIncluded: (IdentityKey, String) -> Bool) -> [StoredKey] {
        entries.compactMap { key, value in
            guard let path = IdentityKey(key), path.isAccessKey, isIncluded(path, value) else { return nil }
            return storedKey(key, ports)
        }
    }

    /// The digests that edits do not delete, even if they are refused: a key only moves to another user, or gets another ID.
    package func continuedSecrets(in edits: [StateEdit], _ ports: IdentityPorts) -> Set<String> {
        let former: [StoredKey] = edits.compactMap { storedKey($0.key, ports) }
        let known: [String: [StoredKey]] = Dictionary(grouping: former, by: \.bare)
        var found: Set<String> = []
        for edit in edits {
            guard let value = edit.value, let path = IdentityKey(edit.key), path.isAccessKey else { continue }
            let secret: String = ports.secret(edit.key, value)
            found.insert(secret)
            guard !isDeleted(secret, of: path.account), let bare = bareSecret(edit.key, value, ports) else { continue }
            found.insert(bare)
            for key in known[bare] ?? [] where key.path.account == path.account {
                found.insert(ports.secret(key.key, key.value))
            }
        }
        return found
    }

    /// The edits that would put a deleted or deactivated secret to new use, with the reasons. Keys may share a secret, so one that is
    /// active can still be renamed or moved, and its owner can get further keys with it.
    func reusedSecrets(in edits: [StateEdit], deleted: Set<String>, _ ports: IdentityPorts) -> [String: String] {
        let added: [(key: String, value: String, bare: String)] = edits.compactMap { edit in
            guard let value = edit.value, IdentityKey(edit.key)?.isAccessKey == true,
                entries[edit.key].map({ ports.secret(edit.key, $0) }) != ports.secret(edit.key, value)
            else { return nil }
            return bareSecret(edit.key, value, ports).map { (edit.key, value, $0) }
        }
        guard !added.isEmpty else { return [:] }
        let inactive: Set<String> = Set(storedKeys(ports, where: isInactive).map(\.bare))
        let leaving: [StoredKey] = edits.filter { $0.value == nil }.compactMap { storedKey($0.key, ports) }
        var found: [String: String] = [:]
        for (key, value, bare) in added {
            let account: String = IdentityKey(key)?.account ?? ""
            let reason: String
            if deleted.contains(bare) {
                reason = "this secret was deleted with another key, and never works again"
            } else if inactive.contains(bare) {
                reason = "this is the secret of a key that was deactivated"
            } else if entries[Self.tombstone(bare, of: account).key] != nil {
                reason = "this secret has moved to another cell with its account"
            } else {
                continue
            }
            let secret: String = ports.secret(key, value)
            let isContinued: Bool = leaving.contains { old in
                guard old.bare == bare else { return false }
                return ports.secret(old.key, old.value) == secret || old.isActive && old.path.account == account
            }
            let own: [StoredKey] = storedKeys(ports) { path, _ in path.account == account }
            let isShared: Bool = own.contains {
                $0.bare == bare && $0.isActive && Self.parent(of: $0.key) == Self.parent(of: key)
            }
            if !isContinued, !isShared { found[key] = reason + ": give the key a new one, or remove it" }
        }
        return found
    }
}
