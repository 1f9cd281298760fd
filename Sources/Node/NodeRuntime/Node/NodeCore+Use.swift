import Accounting
import Assembly
import Authorization
import Brokers
import Cluster
import EmbeddedStore
import Enrollment
import EventModel
import Gateway
import HTTPTargets
import IAM
import NIOCore
import NodeCluster
import NodeSettings
import Partners
import PeerProtocol
import Replication
import Router
import RuleCatalog
import SansIO
import ServiceKit
import Sessions
import StorePorts
import TLS
import WebhookSources
import Webhooks

extension RunningNode {
    /// What a change of the shared settings would do to this node's cell. It blocks, so it must not run on an event loop.
    package func harms(from former: CellState, to next: CellState) throws -> [SettingsChange.Harm] {
        guard let change = try SettingsChange(from: former, to: next, own: configuration) else { return [] }
        var use: CellUse = try eventLoop.submit { [core] in core.value.use(for: change) }.wait()
        let regions: [AccountID: Set<String>] = try accounts(in: change.removedRegions)
        for index in use.accounts.indices { use.accounts[index].regions = regions[use.accounts[index].id] ?? [] }
        return change.harms(in: use)
    }

    /// Tells whether an account has resources or events. It blocks at its first call. If the store cannot tell, each has.
    package func dataCheck() -> (String) -> Bool {
        var found: Result<Set<AccountID>, any Error>?
        return { [self] account in
            let result: Result<Set<AccountID>, any Error> = found ?? Result { try accountsWithData() }
            found = result
            guard case .success(let accounts) = result, let id = AccountID(account) else { return true }
            return accounts.contains(id)
        }
    }

    private func accountsWithData() throws -> Set<AccountID> {
        let storing: [AccountID] = try eventLoop.submit { [core] in
            let router = core.value.router
            return router.catalog.state.accounts.filter { account in
                let use = router.ledger[account]
                return use.ownBytes + use.archivedBytes + use.keptBytes > 0
            }
        }.wait()
        return try Set(storing).union(accounts(in: configuration.regions).keys)
    }

    /// Finds who has rows `PREFIX/REGION/ACCOUNT/…`. It reads one row for each account.
    private func accounts(in regions: [String]) throws -> [AccountID: Set<String>] {
        guard !regions.isEmpty else { return [:] }
        // Schedules have their own way of being purged, so their service names no prefix.
        let prefixes: [String] = try eventLoop.submit { [core] in
            core.value.router.durableServices.all.flatMap(\.keyPrefixes) + ["schedule/"]
        }.wait()
        var found: [AccountID: Set<String>] = [:]
        for prefix in prefixes where try firstKey(from: prefix, before: String(prefix.dropLast()) + "0") != nil {
            for region in regions {
                // In ASCII, `0` follows `/`.
                let stem: String = "\(prefix)\(region)/"
                var start: String = stem
                while let key = try firstKey(from: start, before: "\(prefix)\(region)0") {
                    let rest: String = String(decoding: key.utf8.dropFirst(stem.utf8.count), as: UTF8.self)
                    guard let account = AccountID(String(decoding: rest.utf8.prefix(12), as: UTF8.self)) else {
                        start = key + "\u{1}"
                        continue
                    }
                    found[account, default: []].insert(region)
                    start = "\(stem)\(account)~"
                }
            }
        }
        return found
    }

    private func firstKey(from start: String, before end: String) throws -> String? {
        let rows: EventLoopPromise<[ConfigurationEntry]> = eventLoop.makePromise()
        eventLoop.execute { [core] in
            core.value.store.configuration(from: start, before: end, limit: 1, within: .node(bytes: 0)) {
                rows.completeWith($0.mapError { $0 })
            }
        }
        return try rows.futureResult.wait().first?.key
    }
}

/// Gathers what the cell has in memory that depends on a change.
extension NodeCore {
    fileprivate func use(for change: SettingsChange) -> CellUse {
        var use: CellUse = CellUse()
        var targets: [AccountID: Set<ARN>] = [:]
        if change.touches("services", "functions", "cells", "maximumHops") {
            for revision in router.catalog.state.revisions.values {
                if let arn = ARN(revision.target.arn) { targets[revision.bus.account, default: []].insert(arn) }
            }
        }
        use.accounts = router.catalog.state.accounts.sorted().map { id in
            var account: CellUse.Account = self.use(of: id, for: change)
            account.targets = targets[id] ?? []
            return account
        }
        use.isInGroup = configuration.group?.cells.count ?? 0 > 1
        if let cluster, change.touches("peers", "gateway", "relay", "cells") { addNeighbours(cluster, to: &use) }
        return use
    }

    private func use(of id: AccountID, for change: SettingsChange) -> CellUse.Account {
        var account: CellUse.Account = CellUse.Account(id)
        account.storedBytes = router.ledger[id].ownBytes
        account.archivedBytes = router.ledger[id].archivedBytes
        account.keptBytes = router.ledger[id].keptBytes
        account.ownQuotas = Set((parts.quotaSources.own[id] ?? [:]).keys.map(\.rawValue))
        if change.touches("issuers") {
            account.issuers = parts.webIdentities.issuers.map(\.url).filter {
                parts.iam.identityProvider(issuer: $0, of: id) != nil
            }
        }
        if change.touches("networks", "endpoints.allowedNetworks", "mqtt") {
            account.place = parts.networks.place(of: id)
            account.servers = parts.outbound.endpoints.servers(of: id) + providers(of: id)
            account.brokers = parts.brokers.brokers(of: id)
        }
        if change.touches("partners") {
            // A move asks the same question.
            let steps: [ExportStep] = parts.partners.export(
                .prerequisites,
                in: MoveContext(account: id, peer: "", origin: 0)
            )
            for case .piece(let piece) in steps { account.partners += piece.rows.map(\.key) }
        }
        if change.touches("serviceEvents") {
            for key in parts.webhookSources.table.keys(of: id) {
                account.webhookSources[key.name, default: []] +=
                    parts.webhookSources.table[key]?.definition.sources ?? []
            }
        }
        return account
    }

    /// The servers of the identity providers that `issuers` does not name.
    private func providers(of id: AccountID) -> [ChosenServer] {
        let configured: [String] = parts.webIdentities.issuers.compactMap {
            parts.iam.identityProvider(issuer: $0.url, of: id)?.arn
        }
        return parts.iam.providers(of: id).filter { !configured.contains($0.arn(in: id)) }
            .compactMap { HTTPClientRequest(method: "GET", url: "https://\($0.location)") }.map { ChosenServer($0) }
    }

    private func addNeighbours(_ cluster: ClusterNode, to use: inout CellUse) {
        let hosted: Set<AccountID> = router.catalog.state.accounts
        let remote: [AccountID] = cluster.knownAccounts.filter { !hosted.contains($0) }
        let others: [RegistryEntry]? = fleet?.issuer?.entries.filter {
            $0.role != .issuer && $0.nodes.contains { !$0.isRevoked }
        }
        let hasPeers: Bool =
            !remote.isEmpty || !cluster.follower.cells.isEmpty || cluster.neighbours.peers?.isEmpty == false
        if gateway?.host.statistics.requests ?? 0 > 0 || others?.contains(where: \.isGateway) == true {
            use.gateways = .present
        } else if others == nil, hasPeers {
            use.gateways = .unknown
        }
        if let own = cluster.certificates.ownChain.first,
            GatewayProtocol.isGateway(own.identity, trustDomain: cluster.configuration.trustDomain)
        {
            use.relayedAccounts = remote
        }
        use.announcedAccounts = Set(
            remote.filter {
                cluster.uplinks.cell(hosting: $0) != nil || cluster.dialledAccounts.route(to: $0) != nil
                    || cluster.gossip?.driver.host(of: $0) != nil
            }
        )
        // An edge that is off counts too.
        let enrolled: [RegistryEntry] = (others ?? []).filter { $0.role == .edge }
        let edges: [AccountID] =
            cluster.uplinks.nodes.flatMap(\.accounts) + enrolled.flatMap(\.accounts).compactMap { AccountID($0) }
        if max(cluster.uplinks.nodes.count, enrolled.count) > 1 || !Set(remote).isSubset(of: edges) {
            use.accountsBehindRelay = edges
        }
        use.tunnels = cluster.tunnels.relay.count
        use.waitingEvents =
            router.waitingTargets.filter { target in
                ARN(target.target).flatMap { AccountID($0.account) }.map { !hosted.contains($0) } == true
            }.map { Int(clamping: $0.parked) }.max() ?? 0
    }
}
