import Accounting
import Authorization
import EventModel

/// The accounts of the configuration file as entries of the cell state.
///
/// The accounts here have digests in place of their secrets, so no secret reaches the store or a backup in plain text.
enum DeclaredEntries {
    struct Account: Codable {
        var organization: String?
        var paths: [String]
        var quotas: [String: Int]
        var hasRefusedRoles: Bool
    }

    static func encode(_ accounts: [NodeConfiguration.Account]) throws -> [String: String] {
        var entries: [String: String] = [:]
        for account in accounts {
            let root = EntryKind.declared.key(account.id.description)
            entries[root] = try CanonicalJSON.encode(
                Account(
                    organization: account.organizationID,
                    paths: account.organizationPaths,
                    quotas: account.quotas.reduce(into: [:]) { $0[$1.key.rawValue] = $1.value },
                    hasRefusedRoles: account.hasRefusedRoles
                )
            )
            for key in account.keys { entries[EntryPath.child(of: root, "key", key.id)] = key.secret }
            for principal in account.principals {
                let declared = principal.declaration
                let owner = EntryPath.child(of: root, declared.kind.rawValue, declared.name.lowercased())
                entries[owner] = try CanonicalJSON.encode(
                    IdentityFile.Principal(
                        kind: declared.kind.rawValue,
                        name: declared.name,
                        path: declared.path,
                        tags: declared.tags.reduce(into: [:]) { $0[$1.key] = $1.value },
                        policies: declared.policies,
                        boundary: declared.permissionsBoundary,
                        trust: declared.trustPolicy,
                        keys: []
                    )
                )
                for key in principal.keys { entries[EntryPath.child(of: owner, "key", key.id)] = key.secret }
                for name in principal.certificates { entries[EntryPath.child(of: owner, "certificate", name)] = "" }
            }
        }
        return entries
    }

    static func decode(_ entries: [String: String]) throws -> [NodeConfiguration.Account] {
        let tree = EntryTree(.declared, in: entries)
        func keys(of owner: EntryPath) -> [NodeConfiguration.Key] {
            tree.map(owner, where: { $0 == "key" }, { NodeConfiguration.Key(id: $0.name, secret: $1) })
        }
        func principal(_ path: EntryPath, _ value: String) throws -> NodeConfiguration.Principal? {
            let stored: IdentityFile.Principal = try CanonicalJSON.decode(value.utf8)
            let names = tree.map(path, where: { $0 == "certificate" }, { path, _ in path.name })
            return stored.declaration.map { .init(declaration: $0, keys: keys(of: path), certificates: names) }
        }
        return try tree.map(nil) { path, value in
            guard let id = AccountID(path.account) else { return nil }
            let stored: Account = try CanonicalJSON.decode(value.utf8)
            return NodeConfiguration.Account(
                id: id,
                keys: keys(of: path),
                organizationID: stored.organization,
                organizationPaths: stored.paths,
                principals: try tree.map(path, where: { $0 != "key" }, principal),
                hasRefusedRoles: stored.hasRefusedRoles,
                quotas: Quota.allCases.reduce(into: [:]) { $0[$1] = stored.quotas[$1.rawValue] }
            )
        }
    }

    /// The digests of all declared access keys.
    static func digests(in entries: [String: String]) -> Set<String> {
        Set(EntryKind.declared.entries(in: entries).filter { EntryPath($0.key).kind == "key" }.values)
    }
}

extension [NodeConfiguration.Account] {
    /// The accounts with other secrets. A key for which `secret` returns nil is left out.
    func replacingSecrets(_ secret: (NodeConfiguration.Key) -> String?) -> Self {
        func replace(_ keys: inout [NodeConfiguration.Key]) {
            keys = keys.compactMap { key in secret(key).map { NodeConfiguration.Key(id: key.id, secret: $0) } }
        }
        return map { account in
            var account = account
            replace(&account.keys)
            for index in account.principals.indices { replace(&account.principals[index].keys) }
            return account
        }
    }
}
