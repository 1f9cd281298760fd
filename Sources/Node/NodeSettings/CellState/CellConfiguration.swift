import EventModel
import Replication

/// The configuration with which a member leads: the state of its cell, and its own settings for everything else.
package struct CellConfiguration: Sendable {
    package private(set) var node: NodeConfiguration
    /// Why this member could not serve all of the cell's tenants.
    package private(set) var problems: [UnfitCause: String] = [:]
    private let accounts: CellAccounts

    /// `covers` tells whether the member's certificate covers an account. Identities that are unchanged since `former` are not decoded
    /// again.
    package init(
        _ state: CellState,
        files: StateFiles,
        after former: CellConfiguration? = nil,
        covers: (AccountID) -> Bool
    ) throws {
        node = files.configuration
        accounts = try CellAccounts(state, secrets: files.secrets, after: former?.accounts)
        let (entries, secrets) = (state.entries, files.secrets)
        if let error = try SharedSettings.apply(SuspendedSettings.entries(of: state), to: &node).first {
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
        accounts.apply(to: &node)
        SuspendedSettings.mark(&node.accounts, in: state)
        problems.merge(accounts.problems) { $1 }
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
}
