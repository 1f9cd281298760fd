import NodeSettings
import SansIO
import TLS

/// The `SecretsPort` of production.
package struct SecretFiles: SecretsPort {
    private let configuration: NodeConfiguration
    private let file: String?
    private let gate: AdminGate
    private let peers: CertificateStore?
    private let report: @Sendable (CertificateEvent) -> Void

    /// `file` is the configuration file. `report` gets the events of the certificates for peers.
    package init(
        _ configuration: NodeConfiguration,
        file: String?,
        gate: AdminGate,
        peers: CertificateStore?,
        report: @escaping @Sendable (CertificateEvent) -> Void
    ) {
        self.configuration = configuration
        self.file = file.flatMap { TextFile.isRegular($0) ? $0 : nil }
        self.gate = gate
        self.peers = peers
        self.report = report
    }

    package func load() throws -> HeldSecrets { try configuration.secrets.loadAndSettle() }

    package func save(_ secrets: HeldSecrets) throws { try configuration.secrets.save(secrets) }

    package func makeRootKey() throws -> String { try SealingKey.generate() }

    /// As a restart would find it.
    private func rootKey() throws -> RootKeySource? {
        try file.map { try EncryptionSettings.load(from: $0)?.rootKey } ?? configuration.encryption?.rootKey
    }

    package func configured(_ kind: Secret.Kind) throws -> Secret? {
        guard kind == .rootKey else { return try configuration.cluster?.enrollment?.configured(kind) }
        guard case .file(let path)? = try rootKey() else { return nil }
        return try .rootKey(inFile: path)
    }

    package func inventory() -> SecretInventory {
        var inventory: SecretInventory = SecretInventory()
        inventory.obstacle = file == nil ? "the node has no configuration file" : configuration.secrets.obstacle
        for user in gate.accessInForce.users ?? [] {
            inventory.entries += gate.configuredTokens(of: user).map {
                .init(Secret(.adminToken, key: $0), user: user.name)
            }
        }
        do {
            let source: RootKeySource? = try rootKey()
            if case .file(let path)? = source {
                inventory.entries.append(.init(try .rootKey(inFile: path)))
                inventory.rootKeyObstacle = configuration.secrets.obstacle(toRootKeyOf: path)
            } else {
                inventory.isRootKeyExternal = source != nil
                inventory.rootKeyObstacle = "its root key is not in a file"
            }
        } catch {
            inventory.rootKeyObstacle = "its root key cannot be read: \(error)"
        }
        do {
            let kinds: [Secret.Kind] = [.nodeAuthority, .edgeAuthority]
            inventory.entries += try kinds.compactMap(configured).map { .init($0) }
        } catch {
            inventory.authorityObstacle = "its CAs cannot be read: \(error)"
        }
        if configuration.cluster?.peers.registrar == nil || configuration.cluster?.enrollment?.nodes == nil {
            inventory.authorityObstacle = "it is no member of the cell of `busbar init`, which has the CAs"
        }
        return inventory
    }

    package func apply(_ edit: TrustEdit) throws {
        guard let peers, configuration.cluster?.peers.registrar != nil else {
            throw JoinFailure("its configuration has no peers.enrolledBy")
        }
        let certificates: OpenSSLCertificates = OpenSSLCertificates()
        let isInForce: () throws -> Bool = {
            try edit.roots(editing: peers.authorities.map(\.pem).joined(), certificates: certificates) == nil
                && edit.lists(editing: peers.revocationLists.map(\.pem).joined(), certificates: certificates) == nil
        }
        let isChanged: Bool = try EdgeCredentials.edit(in: peers.files) { present in
            present.roots = try edit.roots(editing: present.roots, certificates: certificates) ?? present.roots
            present.revocationLists =
                try edit.lists(editing: present.revocationLists, certificates: certificates) ?? present.revocationLists
        }
        if try isChanged || !isInForce() { peers.reload().forEach(report) }
        guard try isInForce() else { throw JoinFailure("it does not use the new roots and lists; see its log") }
    }
}
