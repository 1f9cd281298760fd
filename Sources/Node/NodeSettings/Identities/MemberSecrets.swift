import Brokers
import MQTT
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
        let secret: String? = sealingKeys.values.lazy.compactMap { try? $0.open(key.sealed, keyID: key.id) }.first
        return Self.digest(of: NodeConfiguration.Key(id: key.id, secret: secret ?? key.sealed))
    }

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
        entries[sealingTrait].map { EntryKind.secret.key("\($0)/\(digest)") }
    }

    func secret(digest: String, in entries: [String: String]) -> String? {
        secrets[digest]
            ?? Self.secretKey(digest, in: entries).flatMap { entries[$0] }
            .flatMap { try? sealingKey(for: entries)?.open($0, keyID: digest) }
    }

    /// Seals those of the given secrets that the cell lacks. Without a sealing key, they stay on this machine.
    func offers(_ digests: Set<String>, to entries: [String: String]) throws -> [String: String] {
        guard let sealing = entries[Self.sealingTrait].flatMap({ sealingKeys[$0] }) else { return [:] }
        return try digests.reduce(into: [:]) { offers, digest in
            guard let key = Self.secretKey(digest, in: entries), entries[key] == nil else { return }
            offers[key] = try secrets[digest].map { try sealing.seal($0, keyID: digest) }
        }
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
