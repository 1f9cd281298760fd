import EventModel
import Foundation
import TLS

/// The files of a node, through which a command sees and changes its tenants while it is stopped.
package struct TenantFiles {
    package typealias Failure = IdentityFile.Failure

    /// A tenant as `busbar tenant list` shows it.
    package struct Tenant: Equatable, Sendable {
        package var account: AccountID
        package var name: String?
        package var organization: String?
        package var organizationPaths: [String] = []
        /// The access keys of the account and of its users that are active.
        package var keys = 0
        package var users = 0
        package var roles = 0
        /// Its own quotas, by name.
        package var quotas: [String: Int] = [:]

        package init(account: AccountID) { self.account = account }
    }

    package struct NewTenant: Equatable, Sendable {
        package let account: AccountID
        package let name: String?

        package init(account: AccountID, name: String?) {
            self.account = account
            self.name = name
        }
    }

    package struct FirstKey: Sendable {
        package let id: String
        package let secret: String

        package init(id: String, secret: String) {
            self.id = id
            self.secret = secret
        }
    }

    /// The configuration file.
    package let path: String
    /// The configuration, without the accounts of the identity file.
    package let configuration: NodeConfiguration
    package let identities: NodeConfiguration.Identities
    let environment: [String: String]

    /// Reads a configuration file.
    ///
    /// - Throws: ``ConfigurationFile/Invalid`` with the problems of the file, or ``IdentityFile/Failure`` if the file names no
    ///   identity file.
    package init(_ path: String, environment: [String: String] = ProcessInfo.processInfo.environment) throws {
        let text: String
        do {
            text = try TextFile.read(path, limit: .configuration)
        } catch {
            let advice = "--config names the configuration file of the node"
            throw Failure(description: "\(path) cannot be read: \(error); \(advice)")
        }
        self.path = path
        self.environment = Self.environment(environment, beside: path)
        configuration = try ConfigurationFile.parse(text, file: path, environment: self.environment)
        guard let identities = configuration.identities,
            identities.sealingKeyFile != nil || identities.sealingKeyVariable != nil
        else {
            let folder = URL(fileURLWithPath: path).deletingLastPathComponent().path
            throw Failure(
                description:
                    "\(path) names no identity file with a sealing key. Add this line, and run the command again: "
                    + "identities: {file: \(configuration.dataDirectory)/identities.json, "
                    + "sealingKeyFile: \(folder)/identities.key}"
            )
        }
        self.identities = identities
    }

    /// The path of the configuration file: the given one, or that of `BUSBAR_CONFIG`, or the only one in a folder.
    package static func path(
        _ given: String?,
        environment: [String: String] = ProcessInfo.processInfo.environment,
        folder: String = "/etc/busbar"
    ) throws -> String {
        if let path = given ?? environment["BUSBAR_CONFIG"] { return path }
        let found = ConfigurationFolder.names(in: folder)
        guard found.count == 1 else {
            let reason =
                found.isEmpty ? "contains no configuration file" : "contains \(found.joined(separator: " and "))"
            throw Failure(description: "\(folder) \(reason): name the configuration file of the node with --config")
        }
        return "\(folder)/\(found[0])"
    }

    /// The variables of a command, and those that systemd gives to the node from the file `NAME.env` beside `NAME.yaml`. The
    /// command's own ones win.
    package static func environment(_ own: [String: String], beside path: String) -> [String: String] {
        EnvironmentFile(beside: path).merged(with: own)
    }

    /// The certificate for other nodes; nil for a node without `peers`.
    private var certificate: PeerCertificateCheck? {
        configuration.cluster.map { PeerCertificateCheck($0, cell: configuration.cell, node: configuration.node) }
    }

    /// Whether the node has its certificates from an issuing cell, which grants it accounts.
    package var isEnrolled: Bool { configuration.cluster?.peers.registrar != nil }

    /// Whether the certificate in the node's files covers an account.
    package func covers(_ account: AccountID) -> Bool { certificate?.covers(account) != false }

    /// Refuses an account in a range of this cell's edge CA.
    package func checkIsNotForEdges(_ account: AccountID) throws {
        if let text = configuration.cluster?.enrollment?.coverage.reservation(of: account) {
            throw Failure(description: text)
        }
    }

    /// Throws unless the certificate in the node's files covers these accounts.
    package func requireCoverage(of accounts: [AccountID]) throws {
        guard let cluster = configuration.cluster, let certificate,
            let account = accounts.first(where: { certificate.covers($0) == false })
        else { return }
        guard isEnrolled else { throw Self.lackOfCoverage(account, cluster) }
        throw Failure(
            description: "The node must run, so that it can get a certificate for the account. Nothing was changed."
        )
    }

    /// Adds accounts. Nothing is written if the node could not use one of them.
    package func add(_ batch: TenantBatch) throws -> TenantBatch.Outcome {
        let present: TenantBook = try book()
        _ = try present.check(batch)
        try requireCoverage(of: present.missing(batch.tenants.map(\.account)))
        try makeFiles()
        return try edit { try $0.add(batch) { _ in true } }
    }

    /// The same for accounts that must be new.
    package func add(_ tenants: [NewTenant], organization: IdentityFile.Organization?, quotas: [QuotaChange] = [])
        throws -> [FirstKey]
    {
        let common: TenantChange.Addition = TenantChange.Addition(name: nil, organization: organization, quotas: quotas)
        return try zip(tenants, add(TenantBatch(tenants, common: common, allowsSameName: true)).keys).map {
            tenant,
            key in
            guard let key else { throw Failure(description: "account \(tenant.account) exists already") }
            return key
        }
    }

    package func apply(_ change: TenantChange) throws -> TenantOutcome {
        if case .add = change.action { try makeFiles() }
        return try edit { try $0.apply(change, covers: covers) }
    }

    package func apply(_ change: IdentityChange) throws -> IdentityOutcome {
        if case .putAccount(let account, _) = change, try !book().identities.contains(account) {
            try requireCoverage(of: [account])
            try makeFiles()
        }
        if case .createKey = change { try makeFiles() }
        return try edit(insistingOn: change) { try $0.apply(change) { _ in true } }
    }

    /// A second copy of an account would get its calls and events, but has none of its resources.
    package static func refusal(of account: AccountID, hostedBy cell: String) -> String {
        "Cell \(cell) hosts account \(account). Move it with `busbar account move` there, or give --force if that cell "
            + "has lost it for good. Nothing was changed."
    }

    static func lackOfCoverage(_ account: AccountID, _ cluster: NodeConfiguration.Cluster) -> Failure {
        guard cluster.peers.registrar != nil else { return Failure(description: adviceOnCertificate(account, cluster)) }
        // The report of a removal can end the grant that an addition has just renewed.
        let text: String = "the grant of account \(account) has ended meanwhile. Nothing was changed; add it again"
        return Failure(description: text, kind: .temporary)
    }

    private static func adviceOnCertificate(_ account: AccountID, _ cluster: NodeConfiguration.Cluster) -> String {
        let domain = cluster.trustDomain
        return """
            the certificate of this node does not cover account \(account), so other cells would refuse its events. Nothing \
            was changed.
            Issue a new certificate for \(cluster.peers.certificate) with one more DNS name, and run the command again:
              \(account).account.\(domain)    for this account
              *.account.\(domain)    for every account, if this cell hosts many tenants and you run it yourself
            docs/operations/encryption.md#certificates describes both.
            """
    }

    /// All tenants, in order.
    package func tenants() throws -> [Tenant] { try book().tenants }

    package func sealingKey() throws -> SealingKey {
        try SealingKey(
            file: identities.sealingKeyFile,
            variable: identities.sealingKeyVariable,
            environment: environment
        )
    }
}

extension TenantFiles.Tenant: Comparable {
    package static func < (left: TenantFiles.Tenant, right: TenantFiles.Tenant) -> Bool { left.account < right.account }
}
