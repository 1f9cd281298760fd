import Cluster
import EventModel
import Membership
import NodeSettings
import Router

extension ClusterNode {
    /// The most accounts in `GET /cluster`; every account also has its own path.
    private static let shownAccounts: Int = 1000

    package func view(sharesKeys: Bool) -> ClusterView {
        let signs = ClusterSigns(of: self, waiting: router.eventsWaitingForOtherCells)
        let (domain, role) = (configuration.trustDomain, configuration.role.rawValue)
        var view = ClusterView(node: identity.uri, trustDomain: domain, role: role)
        view.links = forwarder.cells.filter { !isRetired($0.cell) }.map(\.view)
        view.uplinks = signs.uplinkViews
        view.tunnels = tunnels.outbound.map(\.json)
        view.remoteCells = follower.cells.filter { !isRetired($0.identity) }.map(\.view)
        let dialled = self.dialled.map { $0.view(hosting: $0.peer.map(dialledAccounts.accounts) ?? []) }
        view.dialled = dialled.isEmpty ? nil : dialled
        view.slowedAccounts = receiver.slowedAccounts.map { account, entries in
            .object(["account": .string(account.description), "entries": .integer(Int64(clamping: entries))])
        }
        guard let gossip else { return view }
        let (driver, directory) = (gossip.driver, gossip.driver.directory)
        (view.present, view.leaves, view.localHealth) = (driver.presentCount, driver.edgeCount, Int(driver.localHealth))
        view.view = String(driver.viewFingerprint, radix: 16)
        view.members = driver.members.filter { !isRetired(CellIdentity(of: $0.identity)) }.map(signs.view)
        view.edges = driver.edgeViews.map(signs.view)
        (view.unknownKeys, view.accountCount) = (signs.unknownKeyViews, directory.accountCount)
        view.accounts = directory.accounts.prefix(Self.shownAccounts).compactMap { account in
            directory.entry(for: account).map { .object($0.json(account: account)) }
        }
        (view.sharesKeys, view.keys) = (sharesKeys, gossip.sealer.ring.keys.map(\.name))
        return view
    }
}

extension Cluster.CellStatus {
    fileprivate var view: ClusterView.Link {
        .init(
            cell: cell.description,
            waiting: waiting,
            requests: requests,
            allowedRequests: allowedRequests,
            hasUplink: hasUplink,
            isCompressing: isCompressing,
            trouble: trouble,
            slowness: slowness
        )
    }
}
