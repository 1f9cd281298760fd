import Cluster
import EventModel
import Router

/// The changes that cut tenants off, or delete their data.
extension SettingsChange {
    private static func harm(_ setting: String, _ text: String, as kind: Harm.Kind = .outage) -> [Harm] {
        [Harm(setting: setting, kind: kind, isWithdrawal: false, text: text)]
    }

    private static func loss(_ setting: String, _ text: String) -> [Harm] {
        harm(setting, "`\(setting)` \(text)", as: .loss)
    }

    func checkRegions(_ use: CellUse) -> [Harm] {
        let stranded: [CellUse.Account] = use.accounts.filter { !$0.regions.isDisjoint(with: removedRegions) }
        guard !stranded.isEmpty else { return [] }
        let regions: String = removedRegions.filter { region in stranded.contains { $0.regions.contains(region) } }
            .joined(separator: ", ")
        return Self.harm("regions", "`regions` would lock \(Self.naming(stranded)) out of the resources in \(regions)")
    }

    func checkAcceptedGateways(_ use: CellUse) -> [Harm] {
        guard before.cluster?.peers.acceptsGateways == true, after.cluster?.peers.acceptsGateways == false else {
            return []
        }
        let setting: String = "peers.acceptGateways"
        let who: String = use.accounts.isEmpty ? "its tenants" : Self.naming(use.accounts)
        if use.isInGroup {
            return Self.harm(
                setting,
                "without `\(setting)`, cell \(after.cell) refuses most calls of \(who) on the shared port"
            )
        }
        guard !use.accounts.isEmpty else { return [] }
        switch use.gateways {
        case .none: return []
        case .present:
            return Self.harm(setting, "without `\(setting)`, the calls of \(who) through a gateway are refused")
        case .unknown:
            return Self.harm(setting, "this cell cannot tell whether \(who) depend on `\(setting)`", as: .unchecked)
        }
    }

    func checkGateway(_ use: CellUse) -> [Harm] {
        guard before.gateway != nil, after.gateway == nil else { return [] }
        if use.isInGroup {
            return Self.harm(
                "gateway",
                "without `gateway.enabled`, calls on the shared port fail if another cell accepts them"
            )
        }
        guard !use.relayedAccounts.isEmpty else { return [] }
        let who: String = ChangePlan.naming(use.relayedAccounts)
        return Self.harm("gateway", "without `gateway.enabled`, this cell refuses the calls of \(who)")
    }

    func checkRelay(_ use: CellUse) -> [Harm] {
        guard let former = before.cluster?.relay, former.isEnabled, let relay = after.cluster?.relay else { return [] }
        let text: String
        if !relay.isEnabled, use.isInGroup {
            text = "without `relay.enabled`, edges exchange events only with the first cell of the group"
        } else if !relay.isEnabled, !use.accountsBehindRelay.isEmpty {
            let who: String = ChangePlan.naming(use.accountsBehindRelay)
            text = "without `relay.enabled`, other cells and edges cannot reach \(who) through this cell"
        } else if !relay.isEnabled, use.tunnels > 0 {
            text = "without `relay.enabled`, the open tunnels end (\(use.tunnels))"
        } else if relay.maximumTunnels < min(use.tunnels, former.maximumTunnels) {
            text = "`relay.maximumTunnels` would be below the \(use.tunnels) tunnels that are in use"
        } else {
            return []
        }
        return Self.harm("relay", text)
    }

    func checkHops(_ use: CellUse) -> [Harm] {
        let chained: [CellUse.Account] = use.accounts.filter { $0.targets.contains(where: Self.isBus) }
        guard after.maximumHops == 1, before.maximumHops > 1, !chained.isEmpty else { return [] }
        return Self.harm(
            "maximumHops",
            "with `maximumHops` 1, no event of \(Self.naming(chained)) reaches a bus that is a target"
        )
    }

    func checkKeptLetters(_ use: CellUse) -> [Harm] {
        var harms: [Harm] = []
        let keeping: [CellUse.Account] = use.accounts.filter { $0.keptBytes > 0 }
        if let retention = after.keptLetters.retention, before.keptLetters.retention.map({ retention < $0 }) ?? true,
            !keeping.isEmpty
        {
            let days: Int64 = retention.components.seconds / 86_400
            harms += Self.loss(
                "keptLetters.retentionDays",
                "would delete the kept letters of \(Self.naming(keeping)) that are older than \(days) d"
            )
        }
        if let limit = after.keptLetters.accountBytes, limit < before.keptLetters.accountBytes ?? .max,
            case let over = keeping.filter({ $0.keptBytes > limit }), !over.isEmpty
        {
            harms += Self.loss(
                "keptLetters.accountMegabytes",
                "would delete the oldest kept letters of \(Self.naming(over))"
            )
        }
        return harms
    }

    func checkPeerRetention(_ use: CellUse) -> [Harm] {
        guard let former = before.cluster?.peers, let peers = after.cluster?.peers, use.waitingEvents > 0,
            peers.retention < former.retention
        else { return [] }
        let hours: Int64 = peers.retention.components.seconds / 3_600
        return Self.loss(
            "peers.retentionHours",
            "would give up the events that have waited over \(hours) h for another cell"
        )
    }

    func checkPeerBacklog(_ use: CellUse) -> [Harm] {
        guard let former = before.cluster?.peers, let limit = after.cluster?.peers.queues.queueEvents,
            limit < min(use.waitingEvents, former.queues.queueEvents ?? .max)
        else { return [] }
        return Self.loss(
            "peers.queueEvents",
            "would be below a backlog of \(use.waitingEvents), so events are refused or dropped"
        )
    }
}
