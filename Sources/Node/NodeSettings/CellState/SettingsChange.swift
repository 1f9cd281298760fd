import Cluster
import EventModel
import Replication
import Router

/// A change of the shared settings. It decides what the change would do, for commands and files, in a cell and on a single node.
package struct SettingsChange: Sendable {
    /// One consequence of a changed entry of the cell state.
    package struct Harm: Equatable, Sendable {
        package enum Kind: Sendable { case outage, loss, unchecked }

        /// The setting, such as `relay`.
        package let setting: String
        package let kind: Kind
        /// Whether the change takes back what the operator has granted to some accounts. An edit of a file does that without a
        /// confirmation, so that access can always be revoked.
        package let isWithdrawal: Bool
        package let text: String
    }

    /// How the operator has asked for a change.
    package enum Origin: Sendable {
        /// `config set`, `config unset` or `config reload --overwrite`.
        case command
        /// A reload of edited files.
        case edit
    }

    let before: NodeConfiguration
    let after: NodeConfiguration
    /// The accounts that no file declares afterwards.
    let removedAccounts: [AccountID]
    private let names: [String]

    /// Nil if no setting changes and no declared account goes. `own` is the configuration of the serving node's file.
    package init?(from former: CellState, to next: CellState, own: NodeConfiguration) throws {
        names = former.settings.edits(to: next.settings).map(\.name)
        removedAccounts = EntryKind.declared.entries(in: former.entries).keys.compactMap { key in
            let path: EntryPath = EntryPath(key)
            guard path.kind == "account", next.entries[key] == nil,
                next.entries[EntryKind.identity.key(path.account)] == nil
            else { return nil }
            return AccountID(path.account)
        }
        guard !names.isEmpty || !removedAccounts.isEmpty else { return nil }
        before = try Self.configuration(former, own)
        after = try Self.configuration(next, own)
    }

    /// Invalid values are refused elsewhere, and count as their defaults here.
    private static func configuration(_ state: CellState, _ own: NodeConfiguration) throws -> NodeConfiguration {
        var node: NodeConfiguration = own
        _ = try SharedSettings.apply(state.entries, to: &node)
        return node
    }

    /// Whether a setting within one of these sections changes. The facts for other settings need not be gathered.
    package func touches(_ sections: String...) -> Bool {
        names.contains { name in sections.contains(where: name.isWithin) }
    }

    package var removedRegions: [String] { before.regions.filter { !after.regions.contains($0) } }

    package func harms(in use: CellUse) -> [Harm] { lockouts(in: use) + losses(in: use) + withdrawals(in: use) }

    private func lockouts(in use: CellUse) -> [Harm] {
        var harms: [Harm] = []
        func add(_ setting: String, _ text: String, as kind: Harm.Kind = .outage) {
            harms.append(Harm(setting: setting, kind: kind, isWithdrawal: false, text: text))
        }
        let stranded: [CellUse.Account] = use.accounts.filter { !$0.regions.isDisjoint(with: removedRegions) }
        if !stranded.isEmpty {
            let regions: String = removedRegions.filter { region in stranded.contains { $0.regions.contains(region) } }
                .joined(separator: ", ")
            add("regions", "`regions` would lock \(Self.naming(stranded)) out of the resources in \(regions)")
        }
        if before.cluster?.peers.acceptsGateways == true, after.cluster?.peers.acceptsGateways == false {
            let setting: String = "peers.acceptGateways"
            let who: String = use.accounts.isEmpty ? "its tenants" : Self.naming(use.accounts)
            if use.isInGroup {
                add(setting, "without `\(setting)`, cell \(after.cell) refuses most calls of \(who) on the shared port")
            } else if !use.accounts.isEmpty, use.gateways == .present {
                add(setting, "without `\(setting)`, the calls of \(who) through a gateway are refused")
            } else if !use.accounts.isEmpty, use.gateways == .unknown {
                add(setting, "this cell cannot tell whether \(who) depend on `\(setting)`", as: .unchecked)
            }
        }
        if before.gateway != nil, after.gateway == nil {
            if use.isInGroup {
                add("gateway", "without `gateway.enabled`, calls on the shared port fail if another cell accepts them")
            } else if !use.relayedAccounts.isEmpty {
                let who: String = ChangePlan.naming(use.relayedAccounts)
                add("gateway", "without `gateway.enabled`, this cell refuses the calls of \(who)")
            }
        }
        if let former = before.cluster?.relay, former.isEnabled, let relay = after.cluster?.relay {
            if !relay.isEnabled, use.isInGroup {
                add("relay", "without `relay.enabled`, edges exchange events only with the first cell of the group")
            } else if !relay.isEnabled, !use.accountsBehindRelay.isEmpty {
                let who: String = ChangePlan.naming(use.accountsBehindRelay)
                add("relay", "without `relay.enabled`, other cells and edges cannot reach \(who) through this cell")
            } else if !relay.isEnabled, use.tunnels > 0 {
                add("relay", "without `relay.enabled`, the open tunnels end (\(use.tunnels))")
            } else if relay.maximumTunnels < min(use.tunnels, former.maximumTunnels) {
                add("relay", "`relay.maximumTunnels` would be below the \(use.tunnels) tunnels that are in use")
            }
        }
        let chained: [CellUse.Account] = use.accounts.filter { $0.targets.contains(where: Self.isBus) }
        if after.maximumHops == 1, before.maximumHops > 1, !chained.isEmpty {
            add(
                "maximumHops",
                "with `maximumHops` 1, no event of \(Self.naming(chained)) reaches a bus that is a target"
            )
        }
        return harms
    }

    private func losses(in use: CellUse) -> [Harm] {
        var harms: [Harm] = []
        func add(_ setting: String, _ text: String) {
            harms.append(Harm(setting: setting, kind: .loss, isWithdrawal: false, text: "`\(setting)` \(text)"))
        }
        let keeping: [CellUse.Account] = use.accounts.filter { $0.keptBytes > 0 }
        if let retention = after.keptLetters.retention, before.keptLetters.retention.map({ retention < $0 }) ?? true,
            !keeping.isEmpty
        {
            let days: Int64 = retention.components.seconds / 86_400
            add(
                "keptLetters.retentionDays",
                "would delete the kept letters of \(Self.naming(keeping)) that are older than \(days) d"
            )
        }
        if let limit = after.keptLetters.accountBytes, limit < before.keptLetters.accountBytes ?? .max,
            case let over = keeping.filter({ $0.keptBytes > limit }), !over.isEmpty
        {
            add("keptLetters.accountMegabytes", "would delete the oldest kept letters of \(Self.naming(over))")
        }
        guard let former = before.cluster?.peers, let peers = after.cluster?.peers, use.waitingEvents > 0 else {
            return harms
        }
        if peers.retention < former.retention {
            let hours: Int64 = peers.retention.components.seconds / 3_600
            add("peers.retentionHours", "would give up the events that have waited over \(hours) h for another cell")
        }
        if let limit = peers.queues.queueEvents, limit < min(use.waitingEvents, former.queues.queueEvents ?? .max) {
            add(
                "peers.queueEvents",
                "would be below a backlog of \(use.waitingEvents), so events are refused or dropped"
            )
        }
        return harms
    }

    static func isBus(_ arn: ARN) -> Bool { arn.service == "events" && arn.resource.hasPrefix("event-bus/") }

    static func naming(_ accounts: [CellUse.Account]) -> String { ChangePlan.naming(accounts.map(\.id)) }
}

extension SettingsChange.Harm {
    package func needsConsent(from origin: SettingsChange.Origin) -> Bool { origin == .command || !isWithdrawal }

    /// Why a reload has left the setting as it was.
    package var refusal: String { "not applied, because \(text). To confirm that, run `busbar config reload --yes`" }
}

extension ChangePlan {
    package init(_ harms: [SettingsChange.Harm], from origin: SettingsChange.Origin) {
        self.init()
        for harm in harms {
            guard harm.needsConsent(from: origin) else {
                steps.append("Note: \(harm.text)")
                continue
            }
            switch harm.kind {
            case .outage: outages.append(harm.text)
            case .loss: losses.append(harm.text)
            case .unchecked: missing.append(harm.text)
            }
        }
    }

    /// The response to a request for this change that is not confirmed.
    package var unconfirmed: TrustRefusal {
        precondition(isHarmful, "only harm needs a confirmation")
        let advice: String = #"To confirm that, send "confirmed": true, or add --yes to the command"#
        return TrustRefusal((lines + [advice]).joined(separator: " "), status: TrustRefusal.unconfirmedStatus)
    }
}
