import EventModel
import Foundation
import TLS

/// The files that declare the accounts of a node: its configuration, and the identity file that commands edit.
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
        /// Whether the configuration file declares the account, too.
        var isConfigured = false

        package init(account: AccountID) { self.account = account }
    }

    package struct NewTenant: Equatable {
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
        let file = URL(fileURLWithPath: path).deletingPathExtension().appendingPathExtension("env")
        var found: [String: String] = [:]
        for line in ((try? TextFile.read(file.path)) ?? "").split(separator: "\n") {
            guard !line.hasPrefix("#"), let sign = line.firstIndex(of: "=") else { continue }
            let value = line[line.index(after: sign)...].trimmingCharacters(in: .whitespaces)
            let isQuoted = value.count > 1 && value.hasPrefix("\"") && value.hasSuffix("\"")
            found[line[..<sign].trimmingCharacters(in: .whitespaces)] =
                isQuoted ? String(value.dropFirst().dropLast()) : value
        }
        return found.merging(own) { $1 }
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

    /// The accounts that the certificate in the node's files does not cover.
    package func uncovered(_ accounts: [AccountID]) -> [AccountID] {
        guard let certificate else { return [] }
        return accounts.filter { certificate.covers($0) == false }
    }

    /// Adds accounts, each with an access key that acts as its root. Nothing is written if the node could not use one of them.
    package func add(_ tenants: [NewTenant], organization: IdentityFile.Organization?, quotas: [QuotaChange] = [])
        throws -> [FirstKey]
    {
        let present: TenantBook = try book()
        for tenant in tenants { try present.checkNew(tenant.account, name: nil) }
        if let cluster = configuration.cluster, let account = uncovered(tenants.map(\.account)).first {
            throw Self.lackOfCoverage(account, cluster)
        }
        try makeFiles()
        let sealing: SealingKey = try sealingKey()
        return try edit { book in
            try tenants.map {
                try book.add(
                    $0.account,
                    .init(name: $0.name, organization: organization, quotas: quotas),
                    sealing: sealing
                )
            }
        }
    }

    /// Changes the identity file. The node uses the change after a reload.
    package func apply(_ change: TenantChange) throws -> TenantOutcome {
        if case .add = change.action { try makeFiles() }
        return try edit { try $0.apply(change, sealing: sealingKey, covers: covers) }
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

    /// The tenant with that account.
    ///
    /// - Throws: ``IdentityFile/Failure`` if it cannot be removed.
    package func removable(_ account: AccountID) throws -> Tenant { try book().removable(account) }

    /// Removes an account from the identity file.
    package func remove(_ account: AccountID) throws {
        try IdentityFile.edit(identities.file) { try $0.remove(IdentityFile.Subject(account.description)) }
    }
}

/// Accounts that move to and from other cells.
extension TenantFiles {
    package func sealingKey() throws -> SealingKey {
        try SealingKey(
            file: identities.sealingKeyFile,
            variable: identities.sealingKeyVariable,
            environment: environment
        )
    }

    /// Checks whether an account can move to another cell.
    package func checkDeparture(of account: AccountID) throws {
        guard !configuration.accounts.contains(where: { $0.id == account }) else {
            throw Failure(
                description: "\(path) declares account \(account), and only accounts of the identity file can move. "
                    + "Make the account there with `busbar account put`, `principal put` and `key create` first"
            )
        }
        _ = try removable(account)
    }

    /// Checks whether the node can host an account that comes from another cell.
    package func checkArrival(of account: AccountID) throws {
        try checkIsNotForEdges(account)
        // The sender asks before it gets the grant, and checks the certificate itself afterwards.
        guard isEnrolled || covers(account) else {
            throw Failure(description: "the certificate of the cell does not cover account \(account)")
        }
        try makeFiles()
        _ = try sealingKey()
    }

    /// Checks whether this process can change the identity file.
    package func checkWriting() throws {
        do {
            try IdentityFile.edit(identities.file) { _ in }
        } catch {
            throw Failure(
                description: "the node cannot write \(identities.file) (\(error)). Keep the identity file in the data "
                    + "directory, \(configuration.dataDirectory)"
            )
        }
    }

    /// An account as JSON, in which its secrets are readable.
    package func exported(_ account: AccountID) throws -> [UInt8] {
        let sealing = try sealingKey()
        let file = try IdentityFile.load(identities.file)
        let found = try file.accounts[file.index(of: account)]
        let open = try found.changingKeys { key in try sealing.open(key.sealed, keyID: key.id) }
        return Array(try CanonicalJSON.encode(open).utf8)
    }

    /// Deactivates the keys that are inactive in the account of another cell.
    package func withdraw(_ bytes: [UInt8], of account: AccountID) throws {
        let open: IdentityFile.Account = try CanonicalJSON.decode(bytes)
        let inactive: [String] = (open.keys + open.principals.flatMap(\.keys)).filter { !$0.active }.map(\.id)
        try IdentityFile.edit(identities.file) { file in
            let present: [String] = file.accounts.first { $0.id == account.description }?.keyIDs ?? []
            for id in inactive where present.contains(id) { try file.changeKey(id, isActive: false) }
        }
    }

    /// Adds an account of another cell, and seals its secrets.
    package func take(_ bytes: [UInt8], of account: AccountID) throws {
        let sealing = try sealingKey()
        let open = try JSONDecoder().decode(IdentityFile.Account.self, from: Data(bytes))
        guard open.id == account.description else { throw Failure(description: "these identities are of \(open.id)") }
        let sealed = try open.changingKeys { key in try sealing.seal(key.sealed, keyID: key.id) }
        try IdentityFile.edit(identities.file) { file in
            file.accounts.removeAll { $0.id == sealed.id }
            // The node would not start with an access key that two accounts have.
            let configured = configuration.accounts.flatMap { $0.keys + $0.principals.flatMap(\.keys) }.map(\.id)
            let known = Set(configured + file.accounts.flatMap(\.keyIDs))
            if let id = sealed.keyIDs.first(where: known.contains) {
                throw Failure(description: "another account of the cell has the access key \(id) too: replace it first")
            }
            file.accounts.append(sealed)
        }
    }

    /// Removes an account from the identity file, if it is there.
    package func removeIfPresent(_ account: AccountID) throws {
        guard try IdentityFile.load(identities.file).accounts.contains(where: { $0.id == account.description }) else {
            return
        }
        try remove(account)
    }
}

extension IdentityFile.Account {
    /// The ids of the access keys of the account and of its users.
    fileprivate var keyIDs: [String] { (keys + principals.flatMap(\.keys)).map(\.id) }

    /// The account with other texts for the secrets of all keys.
    fileprivate func changingKeys(_ secret: (IdentityFile.Key) throws -> String) throws -> Self {
        let change = { (key: IdentityFile.Key) in
            var key = key
            key.sealed = try secret(key)
            return key
        }
        var account = self
        account.keys = try keys.map(change)
        for index in principals.indices { account.principals[index].keys = try principals[index].keys.map(change) }
        return account
    }
}

extension TenantFiles.Tenant: Comparable {
    package static func < (left: TenantFiles.Tenant, right: TenantFiles.Tenant) -> Bool { left.account < right.account }
}
