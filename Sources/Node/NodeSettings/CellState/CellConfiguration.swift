import EventModel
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
        if let problem = secrets.complete(&node).last { problems[.settings] = problem }
        node.endpoints.sealing = secrets.sealingKey(for: entries)
        addOffsite(state, files)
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
                guard !state.sharesOffsite else { continue }
                problems[.settings] = "its configuration lacks the cell's `offsite.url`, \(value)"
            } else {
                problems[.settings] = "its configuration lacks `\(EntryPath(key).name)`, which the cell uses"
            }
        }
        try addAccounts(entries, secrets, former)
        if let account = node.accounts.first(where: { !covers($0.id) }) {
            problems[.certificateCoverage] = "its certificate does not cover account \(account.id)"
        }
    }

    private mutating func addOffsite(_ state: CellState, _ files: StateFiles) {
        if SettingsLedger(in: state) == nil { problems[.settings] = "it cannot read what commands have set" }
        let found: SharedOffsite = SharedOffsite(state, own: node)
        node.offsite = Isolation.isOn ? nil : found.settings
        if let problem = found.problem { problems[.settings] = problem }
        guard let url = found.settings?.bucket.url else { return }
        // A copy of a member must stay out of the bucket before a majority has agreed.
        let key: String = SettingKey.entry(of: SettingKey.offsiteURL)
        let isRemoved: Bool =
            files.configuration.offsite == nil
            && state.admitted(files.edits.filter { $0.key == key && $0.value == nil }).count == 1
        guard node.suspendsOffsite || isRemoved else { return }
        node.offsite = nil
        problems[.settings] = "its configuration \(isRemoved ? "has removed" : "suspends") the offsite backup to \(url)"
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
