import Authorization
import EventModel

/// Decides which accounts, users, roles and access keys of a file are in force after a reload.
///
/// Removals and deactivations always count. Additions and changes need a valid entry: one with a mistake keeps its former
/// version, and of that only what the file still names. So a mistake keeps nothing alive that the file takes away.
struct AccountUpdate {
    /// What the file contributed before.
    var former: [NodeConfiguration.Account]
    /// What the file says now. Entries with a mistake may be missing or wrong here.
    var current: [NodeConfiguration.Account]
    /// The places of the entries with a mistake of their own.
    var mistaken: Set<String>
    /// The accounts in force that declare no roles, in whatever file, so that their rules may use any role.
    var withoutRoles: Set<AccountID>

    func accounts(of listing: AccountListing) -> [NodeConfiguration.Account] {
        let former = Dictionary(self.former.map { ($0.id.description, $0) }) { first, _ in first }
        let current = Dictionary(self.current.map { ($0.id.description, $0) }) { first, _ in first }
        var result: [NodeConfiguration.Account] = []
        var named: Set<String> = []
        // Of two entries for one account, both are mistaken. The former version stays once, with what either of them names.
        let twins = Dictionary(grouping: listing.accounts, by: \.identity)
        for entry in listing.accounts {
            guard let name = entry.name, named.insert(name).inserted else { continue }
            if mistaken.contains(entry.place) {
                if let account = former[name] { result.append(account.limited(to: twins[name]?.texts ?? [])) }
            } else if let account = current[name] {
                result.append(update(account, from: former[name], by: entry))
            }
        }
        for account in self.former where !named.contains(account.id.description) {
            guard !listing.strays.isEmpty else { break }
            let rest = account.limited(to: listing.strays)
            if !rest.keys.isEmpty || !rest.principals.isEmpty { result.append(rest) }
        }
        return result
    }

    private func update(
        _ account: NodeConfiguration.Account,
        from former: NodeConfiguration.Account?,
        by entry: FileEntry
    ) -> NodeConfiguration.Account {
        var account = account
        account.keys = keys(entry.children(.key), account.keys, former: former?.keys ?? [])
        let users = principals(.user, entry.children(.user), account.principals, former: former?.principals ?? [])
        let roles = principals(.role, entry.children(.role), account.principals, former: former?.principals ?? [])
        account.principals = users + roles
        // The rules of an account without declared roles may use any role. Refused roles must not make it such an account.
        let declaresRoles = !entry.children(.role).isEmpty && !withoutRoles.contains(account.id)
        account.hasRefusedRoles = declaresRoles && !account.declaresRoles
        return account
    }

    private func principals(
        _ kind: PrincipalDeclaration.Kind,
        _ entries: [FileEntry],
        _ current: [NodeConfiguration.Principal],
        former: [NodeConfiguration.Principal]
    ) -> [NodeConfiguration.Principal] {
        let (current, former) = (
            current.filter { $0.declaration.kind == kind }, former.filter { $0.declaration.kind == kind }
        )
        let formerByName = Dictionary(former.map { ($0.identity, $0) }) { first, _ in first }
        let currentByName = Dictionary(current.map { ($0.identity, $0) }) { first, _ in first }
        let twins = Dictionary(grouping: entries, by: \.identity)
        var result: [NodeConfiguration.Principal] = []
        var named: Set<String> = []
        for entry in entries {
            guard let name = entry.identity, named.insert(name).inserted else { continue }
            let former = formerByName[name]
            if mistaken.contains(entry.place) {
                guard var principal = former else { continue }
                let texts = twins[name]?.texts ?? []
                principal.limitCredentials(to: texts)
                result.append(principal)
            } else if var principal = currentByName[name] {
                principal.keys = keys(entry.children, principal.keys, former: former?.keys ?? [])
                result.append(principal)
            }
        }
        let strays = entries.unnamedTexts
        guard !strays.isEmpty else { return result }
        return result + former.filter { !named.contains($0.identity) }.compactMap { $0.limited(to: strays) }
    }

    private func keys(
        _ entries: [FileEntry],
        _ current: [NodeConfiguration.Key],
        former: [NodeConfiguration.Key]
    ) -> [NodeConfiguration.Key] {
        let active = entries.filter { !$0.node.isInactiveKey }
        var result: [NodeConfiguration.Key] = []
        for entry in active where !result.contains(where: { $0.id == entry.name }) {
            let source = mistaken.contains(entry.place) ? former : current
            if let key = source.first(where: { $0.id == entry.name }) { result.append(key) }
        }
        let strays = active.unnamedTexts
        return result
            + former.filter { key in
                strays.contains(key.id) && !entries.contains { $0.name == key.id }
            }
    }
}

extension NodeConfiguration.Principal {
    fileprivate var identity: String { declaration.name.lowercased() }

    /// Keeps the access keys and the names of certificates that are among the texts.
    fileprivate mutating func limitCredentials(to texts: Set<String>) {
        keys.removeAll { !texts.contains($0.id) }
        certificates.removeAll { !texts.contains($0) }
    }

    /// The principal with the keys that are among the texts; nil when neither its name nor a key of it is.
    fileprivate func limited(to texts: Set<String>) -> Self? {
        var principal = self
        principal.limitCredentials(to: texts)
        return principal.keys.isEmpty && !texts.contains(declaration.name) ? nil : principal
    }
}

extension NodeConfiguration.Account {
    /// Whether the rules of the account can use only the roles that it declares.
    var declaresRoles: Bool { hasRefusedRoles || principals.contains { $0.declaration.kind == .role } }

    /// The account with the keys, users and roles that are among the texts.
    fileprivate func limited(to texts: Set<String>) -> Self {
        var account = self
        account.keys.removeAll { !texts.contains($0.id) }
        account.principals = principals.compactMap { $0.limited(to: texts) }
        account.hasRefusedRoles = declaresRoles && !account.principals.contains { $0.declaration.kind == .role }
        return account
    }
}

extension [NodeConfiguration.Account] {
    /// Adds the accounts of another file. An account that both declare gets the principals and keys of both.
    mutating func merge(_ added: [NodeConfiguration.Account]) {
        var places = Dictionary(enumerated().map { ($0.element.id, $0.offset) }) { first, _ in first }
        for account in added {
            guard let place = places[account.id] else {
                places[account.id] = count
                append(account)
                continue
            }
            self[place].name = account.name ?? self[place].name
            self[place].keys += account.keys
            self[place].principals += account.principals
            self[place].quotas.merge(account.quotas) { $1 }
            self[place].hasRefusedRoles = self[place].hasRefusedRoles || account.hasRefusedRoles
            if let organization = account.organizationID {
                self[place].organizationID = organization
                self[place].organizationPaths = account.organizationPaths
            }
        }
    }
}
