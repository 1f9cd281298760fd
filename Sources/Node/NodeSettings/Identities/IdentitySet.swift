import AccessPolicy
import Accounting
import Authorization
import EventModel
import Replication

/// The accounts, principals and access keys of a cell or of an identity file, without those of IAM.
///
/// An account may be in both parts. A principal of ``file`` that ``declared`` has too only holds further keys of it.
package struct IdentitySet: Equatable, Sendable {
    package typealias Failure = IdentityFile.Failure

    package struct Key: Equatable, Sendable {
        package let id: String
        package let account: AccountID
        /// The ARN of a root or user.
        package let owner: String
        package let isActive: Bool
        /// Nil for a key of the configuration.
        package let created: String?
        package var isOfIdentityFile: Bool = false
    }

    package struct Principal: Equatable, Sendable {
        package let account: AccountID
        package let declaration: PrincipalDeclaration
        package let isConfigured: Bool
        package let isOfIdentityFile: Bool
        package var keyCount: Int
    }

    package var file: IdentityFile
    var declared: [NodeConfiguration.Account] = []
    /// The IDs of the keys in ``declared`` that are deactivated.
    var inactive: Set<String> = []

    /// The IDs of the keys that do not work, because a file has suspended them or their user.
    var suspendedKeys: Set<String> = []
    var suspended = SuspendedPrincipals()
    /// The keys of the entries in ``file`` that the identity file owns; nil if it is that file.
    var ofIdentityFile: Set<String>?

    package init(_ file: IdentityFile) { self.file = file }

    private func works(_ key: NodeConfiguration.Key) -> Bool {
        !inactive.contains(key.id) && !suspendedKeys.contains(key.id)
    }

    private func works(_ key: IdentityFile.Key) -> Bool { key.active && !suspendedKeys.contains(key.id) }

    package func contains(_ account: AccountID) -> Bool {
        let id: String = account.description
        return declared.contains { $0.id == account } || file.accounts.contains { $0.id == id }
    }

    /// All accounts, in order.
    package var tenants: [TenantFiles.Tenant] { tenants { _ in true } }

    func tenants(where isWanted: (AccountID) -> Bool) -> [TenantFiles.Tenant] {
        var found: [AccountID: TenantFiles.Tenant] = [:]
        var names: [AccountID: Set<String>] = [:]
        for account in declared where isWanted(account.id) {
            names[account.id] = Set(
                account.principals.map { "\($0.declaration.kind)/\($0.declaration.name.lowercased())" }
            )
            var tenant: TenantFiles.Tenant = TenantFiles.Tenant(account: account.id)
            tenant.organization = account.organizationID
            tenant.organizationPaths = account.organizationPaths
            tenant.keys = (account.keys + account.principals.flatMap(\.keys)).count { works($0) }
            tenant.users = account.principals.count { $0.declaration.kind == .user }
            tenant.roles = account.principals.count { $0.declaration.kind == .role }
            for (quota, value) in account.quotas { tenant.quotas[quota.rawValue] = value }
            found[account.id] = tenant
        }
        for account in file.accounts {
            guard let id = AccountID(account.id), isWanted(id) else { continue }
            var tenant: TenantFiles.Tenant = found[id] ?? TenantFiles.Tenant(account: id)
            tenant.name = account.name
            tenant.organization = account.organization?.id ?? tenant.organization
            tenant.organizationPaths = account.organization?.paths ?? tenant.organizationPaths
            tenant.keys += (account.keys + account.principals.flatMap(\.keys)).count { works($0) }
            let configured: Set<String> = names[id] ?? []
            let own = account.principals.filter { !configured.contains("\($0.kind)/\($0.name.lowercased())") }
            tenant.users += own.count { $0.kind == "user" }
            tenant.roles += own.count { $0.kind == "role" }
            tenant.quotas.merge(account.quotas ?? [:]) { $1 }
            found[id] = tenant
        }
        return found.values.sorted()
    }

    package var keys: [Key] {
        var found: [Key] = []
        for account in declared {
            let owners: [(arn: String, keys: [NodeConfiguration.Key])] =
                [("arn:aws:iam::\(account.id):root", account.keys)]
                + account.principals.map { ($0.declaration.arn(in: account.id), $0.keys) }
            for (arn, keys) in owners {
                found += keys.map {
                    Key(id: $0.id, account: account.id, owner: arn, isActive: works($0), created: nil)
                }
            }
        }
        for account in file.accounts {
            guard let id = AccountID(account.id) else { continue }
            func add(_ keys: [IdentityFile.Key], of arn: String, at entry: String) {
                for one in keys {
                    var key: Key = Key(id: one.id, account: id, owner: arn, isActive: works(one), created: one.created)
                    key.isOfIdentityFile = ofIdentityFile?.contains(EntryPath.child(of: entry, "key", one.id)) ?? true
                    found.append(key)
                }
            }
            add(account.keys, of: "arn:aws:iam::\(id):root", at: EntryKind.identity.key(account.id))
            for one in account.principals { add(one.keys, of: one.arn(in: account), at: Self.entry(one, of: account)) }
        }
        return found
    }

    private static func entry(_ principal: IdentityFile.Principal, of account: IdentityFile.Account) -> String {
        EntryPath.child(of: EntryKind.identity.key(account.id), principal.kind, principal.name.lowercased())
    }

    package var principals: [Principal] {
        var found: [Principal] = []
        var places: [String: Int] = [:]
        func add(_ declaration: PrincipalDeclaration, of account: AccountID, keys: Int, entry: String?) {
            let name: String = "\(account)/\(declaration.kind)/\(declaration.name.lowercased())"
            if let place = places[name] { return found[place].keyCount += keys }
            places[name] = found.count
            found.append(
                Principal(
                    account: account,
                    declaration: suspended.limit(of: declaration.kind, named: declaration.name, in: account)?.inForce
                        ?? declaration,
                    isConfigured: entry == nil,
                    isOfIdentityFile: entry.map { ofIdentityFile?.contains($0) ?? true } ?? false,
                    keyCount: keys
                )
            )
        }
        for account in declared {
            for one in account.principals {
                add(one.declaration, of: account.id, keys: one.keys.count, entry: nil)
            }
        }
        for account in file.accounts {
            guard let id = AccountID(account.id) else { continue }
            for one in account.principals {
                if let declaration = one.declaration {
                    add(declaration, of: id, keys: one.keys.count, entry: Self.entry(one, of: account))
                }
            }
        }
        return found
    }

    /// Whether a user or role exists under exactly this name and path.
    package func has(_ subject: IdentityFile.Subject) -> Bool {
        guard let wanted = subject.principal else { return contains(subject.account) }
        let present: IdentityFile.Principal? = namesake(of: subject)
        return present?.name == wanted.name && present?.path == wanted.path
    }

    /// After an error, the set must be dropped.
    package mutating func apply(_ change: IdentityChange, sealing: () throws -> SealingKey) throws -> IdentityOutcome {
        let former: IdentitySet = self
        var outcome: IdentityOutcome
        switch change {
        case .putAccount(let account, let fields):
            try put(account, fields)
            outcome = IdentityOutcome(account: account, isChanged: false)
        case .putPrincipal(let subject, let fields):
            try put(subject, fields)
            outcome = IdentityOutcome(account: subject.account, isChanged: false)
            if let limit = limit(of: subject) {
                outcome.warnings = ["What this grants may not be in force while \(limit.cause)."]
            }
        case .removePrincipal(let subject):
            try remove(subject)
            outcome = IdentityOutcome(account: subject.account, isChanged: false)
        case .createKey(let subject, let token):
            let key: TenantFiles.FirstKey = try createKey(for: subject, token: token, sealing: sealing())
            outcome = IdentityOutcome(account: subject.account, isChanged: false, key: key)
        case .changeKey(let id, let action):
            outcome = IdentityOutcome(account: try changeKey(id, action), isChanged: false)
        }
        outcome.isChanged = self != former
        return outcome
    }

    mutating func put(_ account: AccountID, _ fields: IdentityChange.AccountFields) throws {
        if let fault = fields.quotas.compactMap(\.fault).first { throw Failure(description: fault) }
        let place: Int? = declared.firstIndex { $0.id == account }
        if place == nil || fields.name != nil { makeEntry(of: account) }
        let entry: Int? = file.accounts.firstIndex { $0.id == account.description }
        let configured: IdentityFile.Organization? = place.flatMap { index in
            declared[index].organizationID.map { .init(id: $0, paths: declared[index].organizationPaths) }
        }
        let present: IdentityFile.Organization? = entry.flatMap { file.accounts[$0].organization } ?? configured
        let organization: IdentityFile.Organization? = fields.organization(after: present)
        if let entry {
            if organization != present { file.accounts[entry].organization = organization }
            if let name = fields.name { file.accounts[entry].name = name }
            try file.setQuotas(fields.quotas, of: account)
        }
        guard let place else { return }
        if organization != present {
            declared[place].organizationID = organization?.id
            declared[place].organizationPaths = organization?.paths ?? []
        }
        for change in fields.quotas {
            if let quota = Quota(rawValue: change.name) { declared[place].quotas[quota] = change.value }
        }
    }

    /// Removes an account with all its principals and keys.
    mutating func remove(_ account: AccountID) {
        for one in declared where one.id == account {
            inactive.subtract((one.keys + one.principals.flatMap(\.keys)).map(\.id))
        }
        declared.removeAll { $0.id == account }
        file.accounts.removeAll { $0.id == account.description }
    }

    private mutating func makeEntry(of account: AccountID) {
        guard !file.accounts.contains(where: { $0.id == account.description }) else { return }
        file.putAccount(account, organization: nil)
    }

    private func require(_ account: AccountID) throws {
        guard !contains(account) else { return }
        let text: String = "there is no account \(account); `busbar account put \(account)` makes it"
        throw Failure(description: text, kind: .noTenant)
    }
}

/// Principals and their keys.
extension IdentitySet {
    /// Where the configuration has a principal of that kind and name, in any letter case.
    private func place(of subject: IdentityFile.Subject) -> (account: Int, principal: Int)? {
        guard let wanted = subject.principal, let account = declared.firstIndex(where: { $0.id == subject.account })
        else { return nil }
        let name: String = wanted.name.lowercased()
        return declared[account].principals.firstIndex {
            $0.declaration.kind == wanted.kind && $0.declaration.name.lowercased() == name
        }.map { (account, $0) }
    }

    /// The principal of that kind and name, in any letter case.
    private func namesake(of subject: IdentityFile.Subject) -> IdentityFile.Principal? {
        guard let place = place(of: subject) else { return stored(subject) }
        return IdentityFile.Principal(declared[place.account].principals[place.principal].declaration)
    }

    private func stored(_ subject: IdentityFile.Subject) -> IdentityFile.Principal? {
        guard let wanted = subject.principal else { return nil }
        let (id, name) = (subject.account.description, wanted.name.lowercased())
        return file.accounts.first { $0.id == id }?.principals.first {
            $0.kind == wanted.kind.rawValue && $0.name.lowercased() == name
        }
    }

    private func limit(of subject: IdentityFile.Subject) -> SuspendedPrincipals.Limit? {
        subject.principal.flatMap { suspended.limit(of: $0.kind, named: $0.name, in: subject.account) }
    }

    private func requireNoSuspension(of subject: IdentityFile.Subject) throws {
        guard let limit = limit(of: subject), limit.suspension.isWhole else { return }
        throw Failure(description: "no key works while \(limit.cause): reload the newest file there")
    }

    private mutating func put(_ subject: IdentityFile.Subject, _ fields: IdentityChange.PrincipalFields) throws {
        try require(subject.account)
        guard let wanted = subject.principal else { throw Failure(description: "the root has no policies or tags") }
        let blank = IdentityFile.Principal(
            PrincipalDeclaration(kind: wanted.kind, name: wanted.name, path: wanted.path)
        )
        let present: IdentityFile.Principal = namesake(of: subject) ?? blank
        try present.requireSameSpelling(as: blank)
        // Only what is new must meet the rules for new policies.
        try IdentityFile.check(fields.applied(to: blank), mode: .new)
        let changed: IdentityFile.Principal = fields.applied(to: present)
        guard let place = place(of: subject) else {
            makeEntry(of: subject.account)
            return try file.put(changed, in: subject.account, mode: .stored)
        }
        guard changed != present, var declaration = changed.declaration else { return }
        declaration.accessKeyIDs = declared[place.account].principals[place.principal].declaration.accessKeyIDs
        declared[place.account].principals[place.principal].declaration = declaration
    }

    private mutating func remove(_ subject: IdentityFile.Subject) throws {
        try require(subject.account)
        guard let wanted = subject.principal, has(subject) else {
            throw Failure(description: "there is no such principal", kind: .noTenant)
        }
        if let place = place(of: subject) {
            inactive.subtract(declared[place.account].principals.remove(at: place.principal).keys.map(\.id))
        }
        guard let entry = file.accounts.firstIndex(where: { $0.id == subject.account.description }) else { return }
        file.accounts[entry].principals.removeAll {
            $0.kind == wanted.kind.rawValue && $0.name.lowercased() == wanted.name.lowercased()
        }
    }

    private mutating func createKey(for subject: IdentityFile.Subject, token: String?, sealing: SealingKey) throws
        -> TenantFiles.FirstKey
    {
        try require(subject.account)
        try requireNoSuspension(of: subject)
        makeEntry(of: subject.account)
        if let wanted = subject.principal, has(subject), stored(subject) == nil {
            let holder = PrincipalDeclaration(kind: wanted.kind, name: wanted.name, path: wanted.path)
            try file.put(IdentityFile.Principal(holder), in: subject.account)
        }
        if let token {
            let root: [IdentityFile.Key] = file.accounts[try file.index(of: subject.account)].keys
            for key in subject.principal == nil ? root : stored(subject)?.keys ?? [] where key.active {
                let secret: String = try sealing.open(key.sealed, keyID: key.id)
                if FirstSecret.isMade(secret, for: token) { return TenantFiles.FirstKey(id: key.id, secret: secret) }
            }
        }
        let made = try file.createKey(for: subject, sealing: sealing, secret: token.map(FirstSecret.make))
        return TenantFiles.FirstKey(id: made.id, secret: made.secret)
    }

    /// Returns the account of the key.
    private mutating func changeKey(_ id: String, _ action: IdentityChange.KeyAction) throws -> AccountID {
        let found: [Key] = keys.filter { $0.id == id }
        guard let account = found.first?.account else {
            throw Failure(description: "there is no access key \(id)", kind: .noTenant)
        }
        if action == .activate {
            for key in found { try requireNoSuspension(of: IdentityFile.Subject(key.owner)) }
            suspendedKeys.remove(id)
        }
        if found.contains(where: { $0.created != nil }) {
            if action == .delete {
                try file.changeKey(id) { _ in nil }
            } else {
                try file.changeKey(id, isActive: action == .activate)
            }
        }
        guard found.contains(where: { $0.created == nil }) else { return account }
        if action == .deactivate { inactive.insert(id) } else { inactive.remove(id) }
        if action == .delete { declared = declared.replacingSecrets { $0.id == id ? nil : $0.secret } }
        return account
    }
}

extension IdentityFile.Principal {
    fileprivate init(_ declared: PrincipalDeclaration) {
        self.init(
            kind: declared.kind.rawValue,
            name: declared.name,
            path: declared.path,
            tags: declared.tags.reduce(into: [:]) { $0[$1.key] = $1.value },
            policies: declared.policies,
            boundary: declared.permissionsBoundary,
            trust: declared.trustPolicy,
            keys: []
        )
    }

    func requireSameSpelling(as other: IdentityFile.Principal) throws {
        guard name != other.name || path != other.path else { return }
        throw IdentityFile.Failure(
            description:
                "there is a \(kind) \(path)\(name) already; names are unique in an account whatever their case and path: "
                + "remove it first"
        )
    }
}
