import Accounting
import Advice
import Authorization
import EventModel
import Foundation

/// The tenants of a cell, and the rules for changing them. Commands and routes apply these to the identity file or to the cell state.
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
    package var tenants: [TenantFiles.Tenant] { tenants { _ in true } }

    package func tenant(_ account: AccountID) -> TenantFiles.Tenant? { tenants { $0 == account }.first }

    private func tenants(where isWanted: (AccountID) -> Bool) -> [TenantFiles.Tenant] {
        var found: [AccountID: TenantFiles.Tenant] = [:]
        for account in declared where isWanted(account.id) {
            var tenant: TenantFiles.Tenant = TenantFiles.Tenant(account: account.id)
            tenant.isConfigured = true
            tenant.organization = account.organizationID
            tenant.organizationPaths = account.organizationPaths
            tenant.keys = (account.keys + account.principals.flatMap(\.keys)).count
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
            tenant.keys += (account.keys + account.principals.flatMap(\.keys)).count(where: \.active)
            tenant.users += account.principals.count { $0.kind == "user" }
            tenant.roles += account.principals.count { $0.kind == "role" }
            tenant.quotas.merge(account.quotas ?? [:]) { $1 }
            found[id] = tenant
        }
        return found.values.sorted()
    }

    private var certificate: PeerCertificateCheck? {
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
    func removable(_ account: AccountID) throws -> TenantFiles.Tenant {
        let tenants: [TenantFiles.Tenant] = tenants
        guard let tenant = tenants.first(where: { $0.account == account }) else {
            throw Failure(description: "there is no tenant \(account)")
        }
        guard !tenant.isConfigured else {
            throw Failure(description: "\(path) declares account \(account): remove it there, and reload the node")
        }
        guard tenants.count > 1 || configuration.cluster?.peers.registrar != nil else {
            throw Failure(
                description:
                    "\(account) is the only account, and a node needs one: add another one first, or stop the node"
            )
        }
        return tenant
    }

    /// Changes ``file``. After an error, the book must be dropped.
    ///
    /// `covers` tells whether the certificate for peers covers an account.
    mutating func apply(_ change: TenantChange, sealing: () throws -> SealingKey, covers: (AccountID) -> Bool) throws
        -> TenantOutcome
    {
        let account: AccountID = change.account
        let former: IdentityFile = file
        var outcome: TenantOutcome = TenantOutcome(isChanged: false)
        switch change.action {
        case .add(let addition):
            if change.lacksGrant, tenant(account) == nil {
                let text: String = "account \(account) was removed meanwhile; repeat the request"
                throw Failure(description: text, kind: .temporary)
            }
            if let cluster = configuration.cluster, tenant(account) == nil, !covers(account) {
                throw TenantFiles.lackOfCoverage(account, cluster)
            }
            outcome.key = try add(account, addition, sealing: sealing())
            outcome.warnings = warnings(after: addition, of: account)
        case .setQuotas(let quotas):
            guard let tenant = tenant(account) else {
                throw Failure(description: "there is no tenant \(account)", kind: .noTenant)
            }
            // An entry in the identity file would keep the account alive after its removal from the configuration.
            guard !tenant.isConfigured || file.accounts.contains(where: { $0.id == account.description }) else {
                throw Failure(description: "\(path) declares account \(account): set its quotas there, and reload")
            }
            try file.setQuotas(quotas, of: account)
        case .remove:
            guard tenant(account) != nil else { break }
            _ = try removable(account)
            try file.remove(IdentityFile.Subject(account.description))
        }
        outcome.tenant = tenant(account)
        outcome.isChanged = file != former
        return outcome
    }

    /// Adds an account with an access key that acts as its root. A repetition returns that key again.
    mutating func add(_ account: AccountID, _ addition: TenantChange.Addition, sealing: SealingKey) throws
        -> TenantFiles.FirstKey
    {
        let id: String = account.description
        if let present = file.accounts.first(where: { $0.id == id }) {
            return try firstKey(of: present, addition, sealing: sealing)
        }
        // Scripts for version 0.3.0 have no token, and may repeat a name.
        try checkNew(account, name: addition.clientToken == nil ? nil : addition.name)
        file.accounts.append(
            .init(id: id, name: addition.name, organization: addition.organization, keys: [], principals: [])
        )
        try file.setQuotas(addition.quotas, of: account)
        let secret: String? = addition.clientToken.map(FirstSecret.make)
        let key = try file.createKey(for: IdentityFile.Subject(id), sealing: sealing, secret: secret)
        return TenantFiles.FirstKey(id: key.id, secret: key.secret)
    }

    private func firstKey(of account: IdentityFile.Account, _ addition: TenantChange.Addition, sealing: SealingKey)
        throws -> TenantFiles.FirstKey
    {
        guard let token = addition.clientToken else {
            throw Failure(
                description:
                    "\(configuration.identities?.file ?? path) contains account \(account.id) already. For another "
                    + "access key, see docs/operations/tenants.md#the-identity-file"
            )
        }
        for key in account.keys where key.active {
            let secret: String = try sealing.open(key.sealed, keyID: key.id)
            guard FirstSecret.isMade(secret, for: token) else { continue }
            guard account.name == addition.name, account.organization == addition.organization else {
                throw Failure(description: "account \(account.id) exists already, with another name or organization")
            }
            return TenantFiles.FirstKey(id: key.id, secret: secret)
        }
        throw Failure(description: "account \(account.id) exists already, and has no active key of this client token")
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
