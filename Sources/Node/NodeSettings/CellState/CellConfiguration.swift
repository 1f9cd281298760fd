import Brokers
import EventModel
import MQTT
import Replication

/// The configuration with which a member leads: the state of its cell, and its own settings for everything else.
package struct CellConfiguration: Sendable {
    package private(set) var node: NodeConfiguration
    /// Why this member could not serve all of the cell's tenants.
    package private(set) var problems: [UnfitCause: String] = [:]
    /// The version and the sealing key of the identities, if they were decoded without errors.
    private var identitySource: [String?]?

    /// `covers` tells whether the member's certificate covers an account. Identities that are unchanged since `former` are not decoded
    /// again.
    package init(
        _ state: CellState,
        files: StateFiles,
        after former: CellConfiguration? = nil,
        covers: (AccountID) -> Bool
    ) throws {
        node = files.configuration
        let (entries, secrets) = (state.entries, files.secrets)
        if let error = try SharedSettings.apply(entries, to: &node).first {
            problems[.settings] = "it cannot read a setting of the cell: \(error)"
        }
        for (index, service) in node.services.enumerated() {
            if let credentials = secrets.credentials(for: service) {
                node.services[index].credentials = credentials
            } else {
                problems[.settings] = "its configuration has no key for \(service)"
            }
        }
        addAuthorities(secrets)
        node.endpoints.sealing = secrets.sealingKey(for: entries)
        if let ring = entries[EntryKind.ringKey] {
            node.cluster?.gossip?.sharedRing = try GossipKeyRing(ring)
        } else if let gossip = node.cluster?.gossip {
            problems[.settings] = "neither the cell nor \(gossip.keyRing) has a gossip key ring"
            node.cluster?.gossip = nil
        }
        let traits = files.traits
        for (key, value) in EntryKind.requires.entries(in: entries) where traits[key] != value {
            if key == MemberSecrets.sealingTrait {
                problems[.sealingKey] =
                    traits[key] == nil ? "it has no sealing key" : "its sealing key is not the cell's"
            } else if key == MemberSecrets.offsiteTrait {
                problems[.settings] = "it has not started with the cell's `offsite.url`, \(value)"
            } else {
                problems[.settings] = "its configuration lacks `\(EntryPath(key).name)`, which the cell uses"
            }
        }
        try addAccounts(entries, secrets, former)
        if let account = node.accounts.first(where: { !covers($0.id) }) {
            problems[.certificateCoverage] = "its certificate does not cover account \(account.id)"
        }
    }

    /// Gives the cell's grants this member's files. Without one, connections fail rather than trust other CAs.
    private mutating func addAuthorities(_ secrets: MemberSecrets) {
        for (index, grant) in node.brokers.enumerated() where grant.authorities != nil {
            let file = secrets.brokerAuthorities[grant.url.description]
            node.brokers[index].authorities = file ?? ""
            if file == nil {
                problems[.settings] = "its configuration has no `authorities` for the broker \(grant.url)"
            }
        }
    }

    /// An account is hosted even if its secrets are not readable here, so that its events and messages are kept.
    private mutating func addAccounts(_ entries: [String: String], _ secrets: MemberSecrets, _ former: Self?) throws {
        node.fileAccounts = try DeclaredEntries.decode(entries).replacingSecrets { key in
            let secret = secrets.secret(digest: key.secret, in: entries)
            if secret == nil { problems[.settings] = "it lacks the secret of access key \(key.id)" }
            return secret
        }
        identitySource = [entries[EntryKind.identityVersionKey], secrets.identityKey?.fingerprint]
        if let former, former.identitySource == identitySource {
            node.identityAccounts = former.node.identityAccounts
        } else {
            try decodeIdentities(entries, secrets)
        }
        node.accounts = node.fileAccounts
        let duplicates =
            node.accounts.isEmpty ? [] : AccountFacts(node.accounts).shared(with: AccountFacts(node.identityAccounts))
        node.accounts.merge(node.identityAccounts.without(duplicates))
    }

    private mutating func decodeIdentities(_ entries: [String: String], _ secrets: MemberSecrets) throws {
        let file = try IdentityFile(entries: entries)
        var errors: [FileRemark] = []
        node.identityAccounts = file.accounts(sealing: secrets.identityKey, remarks: &errors)
        if let error = errors.first {
            identitySource = nil
            problems[error.path.contains(".keys[") ? .sealingKey : .settings] = error.text
            // A running process keeps a key that works.
            for key in secrets.sealingKeys.values {
                var remaining: [FileRemark] = []
                let accounts = file.accounts(sealing: key, remarks: &remaining)
                if remaining.count < errors.count { (node.identityAccounts, errors) = (accounts, remaining) }
            }
        }
    }
}
