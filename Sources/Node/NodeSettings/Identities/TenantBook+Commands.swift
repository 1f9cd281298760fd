import EventModel

/// Accounts that one command adds, each with an access key that acts as its root.
package struct TenantBatch: Sendable {
    package struct Outcome: Sendable {
        /// For each tenant, its key; nil if the account existed, and has no key of the client token.
        package var keys: [TenantFiles.FirstKey?] = []
        package var warnings: [String] = []
    }

    package let tenants: [TenantFiles.NewTenant]
    /// What all of them get. Its name does not count.
    package let common: TenantChange.Addition
    /// Whether a name that another tenant has only causes a warning.
    package let allowsSameName: Bool

    package init(_ tenants: [TenantFiles.NewTenant], common: TenantChange.Addition, allowsSameName: Bool) {
        self.tenants = tenants
        self.common = common
        self.allowsSameName = allowsSameName
    }
}

extension TenantBook {
    package var identities: IdentitySet {
        get {
            var set: IdentitySet = IdentitySet(file)
            set.declared = declared
            set.inactive = inactive
            set.suspendedKeys = suspendedKeys
            set.suspended = suspended
            set.ofIdentityFile = ofIdentityFile
            return set
        }
        set {
            file = newValue.file
            declared = newValue.declared
            inactive = newValue.inactive
            suspendedKeys = newValue.suspendedKeys
        }
    }

    /// The accounts of a list that the cell lacks.
    package func missing(_ accounts: [AccountID]) -> [AccountID] {
        let present: Set<String> = Set(file.accounts.map(\.id) + declared.map(\.id.description))
        return accounts.filter { !present.contains($0.description) }
    }

    /// After an error, the book must be dropped. `covers` tells whether the certificate for peers covers an account.
    package mutating func apply(_ change: IdentityChange, covers: (AccountID) -> Bool) throws -> IdentityOutcome {
        let former: TenantBook = self
        guard case .putAccount(let account, let fields) = change else {
            return try identities.apply(change, sealing: former.sealingKey)
        }
        if !identities.contains(account) {
            try checkNew(account, name: nil)
            try requireCoverage(of: account, covers)
        }
        try checkNameIsFree(fields.name, for: account)
        var outcome: IdentityOutcome = try identities.apply(change, sealing: former.sealingKey)
        if case .set(let id) = fields.organization {
            outcome.warnings = warnings(on: .init(id: id, paths: fields.paths ?? []), of: account)
        }
        return outcome
    }

    /// Checks the accounts of a batch that are new, and returns warnings.
    package func check(_ batch: TenantBatch) throws -> [String] {
        let new: Set<AccountID> = Set(missing(batch.tenants.map(\.account)))
        var names: [String: String] = [:]
        for account in file.accounts { if let name = account.name { names[name] = account.id } }
        var warnings: [String] = []
        for tenant in batch.tenants where new.contains(tenant.account) {
            try checkNew(tenant.account, name: nil)
            guard let name = tenant.name, let other = names.updateValue(tenant.account.description, forKey: name)
            else { continue }
            let text: String = "account \(other) has the name \(name) already"
            guard batch.allowsSameName else { throw Failure(description: text) }
            warnings.append(text)
        }
        return warnings
    }

    /// Adds all new accounts of a batch, or none.
    package mutating func add(_ batch: TenantBatch, covers: (AccountID) -> Bool) throws -> TenantBatch.Outcome {
        var outcome: TenantBatch.Outcome = TenantBatch.Outcome(warnings: try check(batch))
        let sealing: SealingKey = try sealingKey()
        try file.check(sealing)
        let present: [String: IdentityFile.Account] = Dictionary(file.accounts.map { ($0.id, $0) }) { first, _ in first
        }
        let new: Set<AccountID> = Set(missing(batch.tenants.map(\.account)))
        for tenant in batch.tenants {
            var addition: TenantChange.Addition = batch.common
            addition.name = tenant.name
            guard new.contains(tenant.account) else {
                let account: IdentityFile.Account? = present[tenant.account.description]
                outcome.keys.append(try account.flatMap { try firstKey(of: $0, addition, sealing: sealing) })
                continue
            }
            try requireCoverage(of: tenant.account, covers)
            outcome.keys.append(try append(tenant.account, addition, sealing: sealing))
        }
        if let organization = batch.common.organization, let first = batch.tenants.first {
            outcome.warnings += warnings(on: organization, of: first.account)
        }
        return outcome
    }
}
