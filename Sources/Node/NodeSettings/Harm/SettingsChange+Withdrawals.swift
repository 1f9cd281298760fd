import AccessPolicy
import Accounting
import Authorization
import Brokers
import EventModel
import Functions
import MQTT
import Partners
import Sessions
import Webhooks

/// The changes that take from accounts what they use: grants, routes and room.
extension SettingsChange {
    /// How a change affects an account's way to a server.
    private enum Reach { case kept, doubtful, lost }

    private static func withdrawal(
        _ setting: String,
        _ text: String,
        as kind: Harm.Kind = .outage,
        in use: CellUse,
        if isHit: (CellUse.Account) -> Bool
    ) -> [Harm] {
        let hit: [CellUse.Account] = use.accounts.filter(isHit)
        return hit.isEmpty
            ? [] : [Harm(setting: setting, kind: kind, isWithdrawal: true, text: "\(naming(hit)) \(text)")]
    }

    func checkAccounts(_ use: CellUse) -> [Harm] {
        Self.withdrawal("accounts", "would be removed", in: use) { removedAccounts.contains($0.id) }
    }

    func checkServices(_ use: CellUse) -> [Harm] {
        Self.withdrawal("services", "would lose targets that depend on `services`", in: use) { account in
            account.targets.contains {
                Self.grants($0, to: account.id, before) && !Self.grants($0, to: account.id, after)
            }
        }
    }

    func checkFunctions(_ use: CellUse) -> [Harm] {
        let functions: Set<String> = Set(before.functions.map(\.function.arn))
            .subtracting(after.functions.map(\.function.arn))
        return Self.withdrawal("functions", "would lose targets that depend on `functions`", in: use) { account in
            account.targets.contains { target in functions.contains { "\(target):".hasPrefix("\($0):") } }
        }
    }

    func checkIssuers(_ use: CellUse) -> [Harm] {
        Self.withdrawal("issuers", "would lose identity providers that depend on `issuers`", in: use) { account in
            account.issuers.contains { url in !after.issuers.contains { $0.url == url } }
        }
    }

    func checkPartners(_ use: CellUse) -> [Harm] {
        Self.withdrawal("partners", "would lose event sources that depend on `partners`", in: use) { account in
            account.partners.contains { before.partners.owners[$0] != after.partners.owners[$0] }
        }
    }

    func checkServiceEvents(_ use: CellUse) -> [Harm] {
        let text: String = "would lose the events of webhook sources that depend on `serviceEvents`"
        return Self.withdrawal("serviceEvents", text, in: use) { account in
            !Self.serviceEvents(of: account, before).isSubset(of: Self.serviceEvents(of: account, after))
        }
    }

    /// One check covers three settings, because each can keep a way open that another closes.
    func checkNetworks(_ use: CellUse) -> [Harm] {
        let ways: String = ["networks", "endpoints.allowedNetworks", "mqtt"].filter { touches($0) }.map { "`\($0)`" }
            .joined(separator: " and ")
        let lost: [Harm] = Self.withdrawal("networks", "would lose access to servers that depend on \(ways)", in: use) {
            reaches(of: $0).contains(.lost)
        }
        let text: String = "may lose access to servers whose host names or CAs depend on \(ways)"
        let doubtful: [Harm] = Self.withdrawal("networks", text, as: .unchecked, in: use) {
            reaches(of: $0).contains(.doubtful) && !reaches(of: $0).contains(.lost)
        }
        return lost + doubtful
    }

    func checkCells(_ use: CellUse) -> [Harm] {
        let unrouted: Set<AccountID> = Self.routed(before).subtracting(Self.routed(after))
            .subtracting(use.announcedAccounts).subtracting(use.accounts.map(\.id))
        var harms: [Harm] = Self.withdrawal("cells", "would lose the route to targets that depend on `cells`", in: use)
        { account in
            account.targets.contains { AccountID($0.account).map(unrouted.contains) == true }
        }
        if before.gateway != nil, case let lost = use.relayedAccounts.filter(unrouted.contains), !lost.isEmpty {
            let text: String = "\(ChangePlan.naming(lost)) would lose this gateway, which depends on `cells`"
            harms.append(Harm(setting: "cells", kind: .outage, isWithdrawal: true, text: text))
        }
        return harms
    }

    func checkQuotas(_ use: CellUse) -> [Harm] {
        let refused: String = "would exceed `quotas.storedMegabytes`, so new events and messages are refused"
        let stored: [Harm] = Self.withdrawal("quotas", refused, in: use) {
            exceeds(.storedMegabytes, bytes: $0.storedBytes, $0)
        }
        let unarchived: String = "would exceed `quotas.archivedMegabytes`, so new events are not archived"
        let archived: [Harm] = Self.withdrawal("quotas", unarchived, in: use) {
            exceeds(.archivedMegabytes, bytes: $0.archivedBytes, $0)
        }
        return stored + archived
    }

    private func exceeds(_ quota: Quota, bytes: Int, _ account: CellUse.Account) -> Bool {
        guard !account.ownQuotas.contains(quota.rawValue), let limit = after.accountQuotas[quota] else { return false }
        return limit < before.accountQuotas[quota] ?? .max && bytes >> 20 >= limit
    }

    private static func routed(_ node: NodeConfiguration) -> Set<AccountID> {
        Set((node.cluster?.cells ?? []).flatMap(\.accounts))
    }

    /// The first entry for an ARN counts.
    private static func grants(_ arn: ARN, to account: AccountID, _ node: NodeConfiguration) -> Bool {
        node.services.first { service in
            service.services.contains(arn.service) && service.account.description == arn.account
                && (service.regions.isEmpty || service.regions.contains(arn.region))
        }?.usedBy.contains(account) == true
    }

    private static func serviceEvents(of account: CellUse.Account, _ node: NodeConfiguration) -> Set<String> {
        let allowed: [String] = account.webhookSources.flatMap { name, sources in
            sources.filter { source in
                node.serviceEvents.contains { $0.allows(source, account: account.id, name: name) }
            }
            .map { "\(name) \($0)" }
        }
        return Set(allowed)
    }

    private func reaches(of account: CellUse.Account) -> [Reach] {
        account.servers.map { reach($0, broker: nil, account) }
            + account.brokers.map { reach(ChosenServer($0), broker: $0, account) }
    }

    private func reach(_ server: ChosenServer, broker: BrokerURL?, _ account: CellUse.Account) -> Reach {
        let former: NetworkPermit = Self.permit(to: server, broker: broker, account, before)
        let next: NetworkPermit = Self.permit(to: server, broker: broker, account, after)
        guard former.mayReach(server.host), !next.isNamed else { return .kept }
        guard next.mayReach(server.host) else { return .lost }
        if server.address != nil { return former.authorities.allSatisfy(next.authorities.contains) ? .kept : .doubtful }
        // A host name can lead into any network.
        let open: [AddressRange] = Self.networks(to: server, account, after)
        let isOpen: Bool = Self.networks(to: server, account, before).allSatisfy { network in
            open.contains { $0.contains(network) }
        }
        let isAsWide: Bool =
            !former.isNamed && (next.limits.isEmpty || !former.limits.isEmpty)
            && former.authorities.allSatisfy(next.authorities.contains)
        return isOpen && isAsWide ? .kept : .doubtful
    }

    private static func networks(to server: ChosenServer, _ account: CellUse.Account, _ node: NodeConfiguration)
        -> [AddressRange]
    {
        node.endpoints.allowedNetworks
            + node.networks.filter { $0.covers(account.id, at: account.place) && $0.holds(for: PortRange(server.port)) }
            .flatMap(\.networks)
    }

    private static func permit(
        to server: ChosenServer,
        broker: BrokerURL?,
        _ account: CellUse.Account,
        _ node: NodeConfiguration
    ) -> NetworkPermit {
        let isNamed: Bool = node.brokers.contains { grant in
            grant.url == broker && grant.accounts.contains { $0.covers(account.id, at: nil) }
        }
        if isNamed { return NetworkPermit(named: server, authorityFile: nil) }
        let rules: [NetworkRule] = node.networks.filter { $0.covers(account.id, at: account.place) }
        return NetworkPermit(to: server, shared: node.endpoints.allowedNetworks, rules: rules)
    }
}
