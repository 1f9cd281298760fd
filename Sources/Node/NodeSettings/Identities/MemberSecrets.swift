import Brokers
import MQTT
import Replication
import SansIO

/// The secrets that a member has found in its files. It remembers earlier ones, because the cell may still use them.
package struct MemberSecrets: Sendable {
    /// The sealing key of the identity file, as the files have it now.
    private(set) var identityKey: SealingKey?
    /// The sealing key of connections and of declared secrets, as the files have it now.
    private var endpointKey: SealingKey?
    /// All sealing keys, by fingerprint.
    private(set) var sealingKeys: [String: SealingKey] = [:]
    /// The secrets of declared access keys, by digest.
    private var secrets: [String: String] = [:]
    private var services: [NodeConfiguration.Service] = []
    /// The files with the CAs of brokers, by URL.
    private(set) var brokerAuthorities: [String: String] = [:]

    static let sealingTrait: String = EntryKind.requires.key("sealingKey")
    private static let gossipTrait: String = EntryKind.requires.key("gossip")
    private static let authoritiesTrait: String = EntryKind.requires.key("endpoints.authorities")
    static let offsiteTrait: String = EntryKind.requires.key("offsite")
    static let traitKeys: [String] = [sealingTrait, gossipTrait, authoritiesTrait, offsiteTrait]

    /// Reads the sealing keys again.
    mutating func readKeys(of configuration: NodeConfiguration, environment: [String: String]) {
        let identities = configuration.identities
        identityKey = try? SealingKey(
            file: identities?.sealingKeyFile,
            variable: identities?.sealingKeyVariable,
            environment: environment
        )
        endpointKey = configuration.endpoints.sealing
        for case let key? in [identityKey, endpointKey] { sealingKeys[key.fingerprint] = key }
    }

    /// Remembers the secrets of a configuration file, and returns its accounts with digests in their place.
    mutating func learn(_ configuration: NodeConfiguration) -> [NodeConfiguration.Account] {
        services = configuration.services + services.filter { !configuration.services.contains(where: $0.isSame) }
        for grant in configuration.brokers where grant.authorities != nil {
            brokerAuthorities[grant.url.description] = grant.authorities
        }
        return configuration.fileAccounts.replacingSecrets { key in
            let digest = Self.digest(of: key)
            secrets[digest] = key.secret
            return digest
        }
    }

    static func digest(of key: NodeConfiguration.Key) -> String {
        Hexadecimal.text(OpenSSLDigest.sha256(Array("busbar secret\n\(key.id)\n\(key.secret)".utf8)))
    }

    /// The digest for the entry of an access key. If no known key opens its secret, the sealed text stands for that.
    func digest(ofEntry entry: String, _ value: String) -> String {
        guard let key = IdentityFile.Key(entry: entry, value) else { return value }
        return Self.digest(of: NodeConfiguration.Key(id: key.id, secret: open(key) ?? key.sealed))
    }

    private func open(_ key: IdentityFile.Key) -> String? {
        sealingKeys.values.lazy.compactMap { try? $0.open(key.sealed, keyID: key.id) }.first
    }

    private static func bareDigest(of secret: String) -> String {
        Hexadecimal.text(OpenSSLDigest.sha256(Array("busbar bare secret\n\(secret)".utf8)))
    }

    /// The digest of the secret alone, for the entry of an access key; nil if this member does not know it.
    func bareDigest(ofEntry entry: String, _ value: String) -> String? {
        guard let key = IdentityFile.Key(entry: entry, value) else { return bareDigest(ofDeclared: value) }
        return open(key).map(Self.bareDigest(of:))
    }

    func bareDigest(ofDeclared digest: String) -> String? { secrets[digest].map(Self.bareDigest(of:)) }

    /// What cannot be replicated, but must be the same on whichever member leads.
    func traits(of configuration: NodeConfiguration) -> [String: String] {
        let traits: [String: String?] = [
            Self.sealingTrait: endpointKey?.fingerprint,
            Self.gossipTrait: configuration.cluster?.gossip.map { _ in "" },
            Self.authoritiesTrait: configuration.endpoints.authorities.map { _ in "" },
            Self.offsiteTrait: configuration.offsite?.bucket.url.description,
        ]
        return traits.compactMapValues { $0 }
    }

    /// The cell's sealing key if this member knows it, else its own.
    func sealingKey(for entries: [String: String]) -> SealingKey? {
        entries[Self.sealingTrait].flatMap { sealingKeys[$0] } ?? endpointKey
    }

    static func secretKey(_ digest: String, in entries: [String: String]) -> String? {
        entries[sealingTrait].map { secretKey(digest, sealedWith: $0) }
    }

    private static func secretKey(_ digest: String, sealedWith fingerprint: String) -> String {
        EntryKind.secret.key("\(fingerprint)/\(digest)")
    }

    func secret(digest: String, in entries: [String: String]) -> String? {
        secrets[digest]
            ?? sealingKeys.values.lazy.compactMap { key in
                entries[Self.secretKey(digest, sealedWith: key.fingerprint)].flatMap {
                    try? key.open($0, keyID: digest)
                }
            }.first
    }

    /// What the cell lacks of the given secrets: each sealed, and its bare digest. Without a sealing key, they stay on this machine.
    func offers(_ digests: Set<String>, to entries: [String: String]) throws -> [String: String] {
        try offers(digests, to: entries, sealing: entries[Self.sealingTrait].flatMap { sealingKeys[$0] })
    }

    private func offers(_ digests: Set<String>, to entries: [String: String], sealing: SealingKey?) throws -> [String:
        String]
    {
        var offers: [String: String] = [:]
        for digest in digests {
            let bare: String = CellState.bareEntry(of: digest)
            let sealed: String? = sealing.map { Self.secretKey(digest, sealedWith: $0.fingerprint) }
            guard entries[bare] == nil || sealed.map({ entries[$0] == nil }) == true,
                let known = secret(digest: digest, in: entries)
            else { continue }
            if entries[bare] == nil { offers[bare] = Self.bareDigest(of: known) }
            if let sealed, entries[sealed] == nil { offers[sealed] = try sealing?.seal(known, keyID: digest) }
        }
        return offers
    }

    /// Gives the state of a single node the secrets of its declared keys, because its next file may lack them, and removes all others.
    func keep(in state: inout CellState) throws {
        let digests: Set<String> = DeclaredEntries.digests(in: state.entries)
        let unused: [String] = EntryKind.secret.entries(in: state.entries).keys.filter {
            !digests.contains(EntryPath($0).name)
        }
        let new: [String: String] = try offers(digests, to: state.entries, sealing: endpointKey)
        let edits: [StateEdit] =
            unused.map { StateEdit(key: $0, value: nil) } + new.map { StateEdit(key: $0.key, value: $0.value) }
        if !edits.isEmpty { state.apply(edits) }
    }

    /// Gives the cell's services and brokers this member's keys and files, and returns what it lacks.
    func complete(_ node: inout NodeConfiguration) -> [String] {
        var problems: [String] = []
        for (index, service) in node.services.enumerated() {
            if let credentials = credentials(for: service) {
                node.services[index].credentials = credentials
            } else {
                problems.append("its configuration has no key for \(service)")
            }
        }
        // Without a file, connections fail rather than trust other CAs.
        for (index, grant) in node.brokers.enumerated() where grant.authorities != nil {
            let file: String? = brokerAuthorities[grant.url.description]
            node.brokers[index].authorities = file ?? ""
            if file == nil { problems.append("its configuration has no `authorities` for the broker \(grant.url)") }
        }
        return problems
    }

    private func credentials(for service: NodeConfiguration.Service) -> NodeConfiguration.Service.Credentials? {
        if let same = services.first(where: service.isSame) { return same.credentials }
        // The cell's entry was edited on another member. With several candidates, one might have more rights than intended.
        let similar = services.filter { $0.account == service.account && $0.endpoint == service.endpoint }
        return Set(similar.map(\.credentials.id)).count == 1 ? similar.first?.credentials : nil
    }
}

extension NodeConfiguration.Service {
    fileprivate func isSame(as other: Self) -> Bool {
        var other = other
        other.credentials = credentials
        return self == other
    }
}
