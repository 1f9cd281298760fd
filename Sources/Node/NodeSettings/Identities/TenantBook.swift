import Advice
import EventModel
import Foundation

/// The tenants of a cell, and the rules for changing them. Commands and routes apply these to the cell state.
package struct TenantBook: Sendable {
    typealias Failure = IdentityFile.Failure

    /// The configuration file.
    let path: String
    let configuration: NodeConfiguration
    /// The accounts of the configuration. Their keys have digests in place of secrets.
    package var declared: [NodeConfiguration.Account]
    /// What commands and the identity file have made.
    package var file: IdentityFile
    /// The IDs of the keys in ``declared`` that a command has deactivated.
    package var inactive: Set<String> = []
    /// The IDs of the keys that do not work, because a file has suspended them or their user.
    package var suspendedKeys: Set<String> = []
    var suspended = SuspendedPrincipals()
    /// The keys of the entries in ``file`` that the identity file owns.
    var ofIdentityFile: Set<String> = []
    /// The digests of deleted secrets, by account. They can only be added.
    package var deletedSecrets: [String: Set<String>] = [:]
    /// The accounts that this change removes because they have moved. Their keys may come back with a move.
    package var departed: Set<String> = []
    var sealing: SealingKey?

    package func sealingKey() throws -> SealingKey {
        guard let sealing else {
            throw Failure(
                description:
                    "\(configuration.node) has no sealing key: give all members the section `identities`, "
                    + "with the same key"
            )
        }
        return sealing
    }

    /// All tenants, in order.
    package var tenants: [TenantFiles.Tenant] { identities.tenants }

    package func tenant(_ account: AccountID) -> TenantFiles.Tenant? { identities.tenants { $0 == account }.first }

    var certificate: PeerCertificateCheck? {
        configuration.cluster.map { PeerCertificateCheck($0, cell: configuration.cell, node: configuration.node) }
    }

    /// Refuses a new tenant that the configuration declares, that belongs to an edge, or whose name another has.
    package func checkNew(_ account: AccountID, name: String?) throws {
        guard !declared.contains(where: { $0.id == account }) else {
            throw Failure(description: "\(path) declares account \(account) already")
        }
        if let text = configuration.cluster?.enrollment?.coverage.reservation(of: account) {
            throw Failure(description: text)
        }
        try checkNameIsFree(name, for: account)
    }

    package func checkNameIsFree(_ name: String?, for account: AccountID) throws {
        guard let name, let other = file.accounts.first(where: { $0.name == name && $0.id != account.description })
        else { return }
        throw Failure(description: "account \(other.id) has the name \(name) already")
    }

    /// The tenant with that account. Throws if it cannot be removed.
    package func removable(_ account: AccountID) throws -> TenantFiles.Tenant {
        let tenants: [TenantFiles.Tenant] = tenants
        guard let tenant = tenants.first(where: { $0.account == account }) else {
            throw Failure(description: "there is no tenant \(account)")
        }
        guard tenants.count > 1 || configuration.cluster?.peers.registrar != nil else {
            throw Failure(
                description:
                    "\(account) is the only account, and a node needs one: add another one first, or stop the node"
            )
        }
        return tenant
    }

    /// After an error, the book must be dropped.
    ///
    /// `covers` tells whether the certificate for peers covers an account.
    mutating func apply(_ change: TenantChange, sealing: () throws -> SealingKey, covers: (AccountID) -> Bool) throws
        -> TenantOutcome
    {
        let account: AccountID = change.account
        let former: IdentitySet = identities
        var outcome: TenantOutcome = TenantOutcome(isChanged: false)
        switch change.action {
        case .add(let addition):
            if change.lacksGrant, tenant(account) == nil {
                let text: String = "account \(account) was removed meanwhile; repeat the request"
                throw Failure(description: text, kind: .temporary)
            }
            if tenant(account) == nil { try requireCoverage(of: account, covers) }
            outcome.key = try add(account, addition, sealing: sealing())
            outcome.warnings = warnings(after: addition, of: account)
        case .setQuotas(let quotas):
            guard tenant(account) != nil else {
                throw Failure(description: "there is no tenant \(account)", kind: .noTenant)
            }
            var fields: IdentityChange.AccountFields = IdentityChange.AccountFields()
            fields.quotas = quotas
            try identities.put(account, fields)
        case .remove:
            guard tenant(account) != nil else { break }
            _ = try removable(account)
            identities.remove(account)
            if change.isOfCopy { departed.insert(account.description) }
        }
        outcome.tenant = tenant(account)
        outcome.isChanged = identities != former
        return outcome
    }

    func requireCoverage(of account: AccountID, _ covers: (AccountID) -> Bool) throws {
        if let cluster = configuration.cluster, !covers(account) { throw TenantFiles.lackOfCoverage(account, cluster) }
    }

    /// Adds an account with an access key that acts as its root. A repetition returns that key again.
    private mutating func add(_ account: AccountID, _ addition: TenantChange.Addition, sealing: SealingKey) throws
        -> TenantFiles.FirstKey
    {
        guard let present = file.accounts.first(where: { $0.id == account.description }) else {
            try checkNew(account, name: addition.name)
            try file.check(sealing)
            return try append(account, addition, sealing: sealing)
        }
        guard let key = try firstKey(of: present, addition, sealing: sealing) else {
            throw Failure(description: "account \(account) exists already, and has no active key of this client token")
        }
        return key
    }

    mutating func append(_ account: AccountID, _ addition: TenantChange.Addition, sealing: SealingKey) throws
        -> TenantFiles.FirstKey
    {
        let made = try IdentityFile.makeKey(
            of: account,
            sealing: sealing,
            secret: addition.clientToken.map(FirstSecret.make)
        )
        var entry: IdentityFile.Account = .init(
            id: account.description,
            name: addition.name,
            keys: [made.key],
            principals: []
        )
        entry.organization = addition.organization
        try entry.setQuotas(addition.quotas)
        file.accounts.append(entry)
        return TenantFiles.FirstKey(id: made.key.id, secret: made.secret)
    }

    /// The key that an earlier addition with the same client token has made; nil if there is none.
    func firstKey(of account: IdentityFile.Account, _ addition: TenantChange.Addition, sealing: SealingKey) throws
        -> TenantFiles.FirstKey?
    {
        guard let token = addition.clientToken else { return nil }
        for key in account.keys where key.active {
            let secret: String = try sealing.open(key.sealed, keyID: key.id)
            guard FirstSecret.isMade(secret, for: token) else { continue }
            guard account.name == addition.name, account.organization == addition.organization else {
                throw Failure(description: "account \(account.id) exists already, with another name or organization")
            }
            return TenantFiles.FirstKey(id: key.id, secret: secret)
        }
        return nil
    }

    private func warnings(after addition: TenantChange.Addition, of account: AccountID) -> [String] {
        var warnings: [String] = []
        let quotas: [String: Int] = tenant(account)?.quotas ?? [:]
        if addition.quotas.contains(where: { quotas[$0.name] != $0.value }) {
            warnings.append("The account exists with other quotas, which are kept.")
        }
        if let organization = addition.organization { warnings += self.warnings(on: organization, of: account) }
        return warnings
    }

    /// The DNS name that the certificate needs before other cells believe that an account is in an organization; nil if it needs
    /// none. It reads the certificate's file.
    func nameMissing(for organization: String, of account: AccountID) -> String? {
        var member: NodeConfiguration.Account = NodeConfiguration.Account(id: account, keys: [])
        member.organizationID = organization
        return certificate?.uncoveredOrganizations(of: [member]).first?.missingName
    }

    package func warnings(on organization: IdentityFile.Organization, of account: AccountID) -> [String] {
        let advice: [String] = organization.advice
        guard advice.isEmpty, let name: String = nameMissing(for: organization.id, of: account) else { return advice }
        return [
            "Other cells ignore that the account is in \(organization.id), until the certificate of this node has the "
                + "DNS name \(name)."
        ]
    }
}

extension IdentityFile.Organization {
    /// Its likely mistakes, each as a sentence.
    package var advice: [String] {
        OrganizationAdvice.all(on: OrganizationPlace(id: id, paths: paths)).map {
            "The organization may be mistyped: \($0)."
        }
    }
}
