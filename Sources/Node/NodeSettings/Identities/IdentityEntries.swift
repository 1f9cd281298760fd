import Replication

extension IdentityFile {
    /// The file as entries of the cell state: one for each account, principal and access key.
    func entries() throws -> [String: String] {
        var entries: [String: String] = [:]
        func add(_ keys: [Key], of owner: String) throws {
            for key in keys { entries[EntryPath.child(of: owner, "key", key.id)] = try CanonicalJSON.encode(key) }
        }
        for var account in accounts {
            let root = EntryKind.identity.key(EntryPath.escaped(account.id))
            try add(account.keys, of: root)
            for var principal in account.principals {
                let key = EntryPath.child(of: root, principal.kind, principal.name.lowercased())
                try add(principal.keys, of: key)
                principal.keys = []
                entries[key] = try CanonicalJSON.encode(principal)
            }
            (account.keys, account.principals) = ([], [])
            entries[root] = try CanonicalJSON.encode(account)
        }
        return entries
    }

    package init(entries: [String: String]) throws {
        self.init()
        let tree = EntryTree(.identity, in: entries)
        func keys(of owner: EntryPath) throws -> [Key] {
            let keys: [Key] = try tree.map(owner, where: { $0 == "key" }, { try CanonicalJSON.decode($1.utf8) })
            return keys.sorted { $0.created < $1.created }
        }
        func principal(_ path: EntryPath, _ value: String) throws -> Principal {
            var principal: Principal = try CanonicalJSON.decode(value.utf8)
            principal.keys = try keys(of: path)
            return principal
        }
        accounts = try tree.map(nil) { path, value in
            var account: Account = try CanonicalJSON.decode(value.utf8)
            account.keys = try keys(of: path)
            account.principals = try tree.map(path, where: { $0 != "key" }, principal)
            return account
        }
    }
}

extension IdentityFile.Key {
    /// The access key in an entry; nil for any other entry.
    init?(entry key: String, _ value: String?) {
        guard EntryKind.identity.contains(key), EntryPath(key).kind == "key", let value,
            let decoded: Self = try? CanonicalJSON.decode(value.utf8)
        else { return nil }
        self = decoded
    }
}

extension IdentityReading {
    /// The entries of a file that may have errors. An account with an error keeps its former entries, less what the file revokes.
    func entries(former: [String: String], listing: AccountListing, errors: [FileRemark]) throws -> [String: String] {
        let places = Set(errors.map { String($0.path.prefix { $0 != "." }) })
        var valid = file
        valid.accounts = zip(listing.accounts, file.accounts).filter { !places.contains($0.0.place) }.map(\.1)
        var entries = try valid.entries()
        guard !places.isEmpty else { return entries }

        let invalid = listing.accounts.filter { places.contains($0.place) }
        let named = Dictionary(grouping: invalid, by: \.name).mapValues { Set($0.texts.map { $0.lowercased() }) }
        let others = EntryKind.identity.entries(in: former)
            .filter { entries[EntryKind.identity.key(EntryPath($0.key).account)] == nil }
        for path in others.keys.map(EntryPath.init)
        where (named[path.account] ?? named[nil] ?? []).contains(path.name.lowercased()) {
            for key in sequence(first: path.key, next: CellState.parent) { entries[key] = former[key] }
        }
        for (key, value) in others where entries[key] == nil {
            guard let parent = CellState.parent(of: key), entries[parent] != nil else { continue }
            if var accessKey = IdentityFile.Key(entry: key, value) {
                accessKey.active = false
                entries[key] = try CanonicalJSON.encode(accessKey)
            } else if EntryPath(key).kind == "role" {
                // An account without roles may use any role, so this one stays until the error is corrected.
                var role: IdentityFile.Principal = try CanonicalJSON.decode(value.utf8)
                (role.trust, role.policies) = (nil, [])
                entries[key] = try CanonicalJSON.encode(role)
            }
        }
        return entries
    }
}
