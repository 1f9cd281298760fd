import AccountMigration
import Accounting
import Archiving
import Assembly
import Cluster
import EmbeddedStore
import Enrollment
import EventModel
import Explain
import Functions
import Health
import Logging
import NodeCluster
import NodeSettings
import NodeSupport
import Partners
import Polling
import Queues
import Replication
import Router
import SansIO
import ServiceKit
import StorePorts
import TLS
import Transport
import WebhookSources

/// The admin API of a serving node.
package final class AdminEndpoints: HTTPRequestHandler {
    /// The labels of one series of the call counter.
    struct CallKey: Hashable {
        let service: String
        let operation: String
        let status: Int
        let error: String
    }

    /// Whether the node is ready for requests.
    package var isReady = false
    /// The listeners whose counters are shown.
    package var servers: [HTTPServer] = []
    /// The listener for other nodes, which has its own counters.
    package var peerServer: HTTPServer?
    package var certificates: [CertificateStore] = []
    package var fleet: FleetNode? { didSet { tenants.locator.fleet = fleet } }
    package var encryption: NodeEncryption? { didSet { encryption?.serve(routes) } }
    package var rotation: NodeRotation? { didSet { rotation?.serve(routes) } }
    package var kits: NodeKits? { didSet { kits?.serve(routes) } }
    /// Nil without an offsite backup.
    package var offsite: (() -> OffsiteReport)?
    private let gateway: NodeGateway?
    package let drain: DrainEndpoint
    package let backup: BackupEndpoint
    package let tenants: TenantEndpoints
    package let routes: AdminDispatcher = AdminDispatcher()
    /// The state of the cell for the metrics; nil for a lone node.
    package var cellStatus: (() -> Replication.CellStatus)?
    /// The audit log for the metrics, and what records changes in it; nil without one.
    package var audit: AuditFile?
    package var changes: OperatorChanges?
    /// Sends the spans of traces; nil without a collector.
    private let spans: SpanExporter?
    package let reloads: ReloadEndpoint
    private let cluster: ClusterNode?
    package let clusterEndpoints: ClusterEndpoints?
    private let node: AssembledNode
    private var router: EventRouter { node.router }
    private let store: EmbeddedStore
    private let side: SideWork
    private var calls: [CallKey: UInt64] = [:]
    /// The most series; further ones are counted together, so that no client can make the table grow.
    private static let callSeriesLimit = 1_000

    package init(
        _ node: AssembledNode,
        _ configuration: NodeConfiguration,
        store: EmbeddedStore,
        cluster: ClusterNode?,
        gateway: NodeGateway?,
        spans: SpanExporter?,
        reloads: ReloadEndpoint,
        clock: any ClockPort,
        side: SideWork,
        log: Logger
    ) {
        (self.node, self.store, self.side, self.reloads) = (node, store, side, reloads)
        (self.cluster, self.gateway, self.spans) = (cluster, gateway, spans)
        clusterEndpoints = cluster.map { ClusterEndpoints(cluster: $0) }
        drain = DrainEndpoint(router: node.router, links: cluster?.links, log: log)
        backup = BackupEndpoint(store: store, configuration: configuration, clock: clock, log: log)
        let locator: AccountLocator = AccountLocator(cluster: cluster, configuration: configuration)
        tenants = TenantEndpoints(node: node, configuration: configuration, locator: locator, side: side)
        tenants.serve(routes)
        drain.serve(routes)
        backup.serve(routes)
        let router = node.router
        routes.audit = { [weak self] in self?.changes }
        routes.serve(\.livez) { $1.send(AdminResponse.text(200, "ok\n")) }
        routes.serve(\.readyz) { [unowned self] in $1.send(readiness) }
        routes.serve(\.metrics) { [unowned self] in sendMetrics($1) }
        routes.serve(\.quotas) { $1.send(router.ledger.report(on: router.catalog.state.accounts, only: $0.accounts)) }
        routes.serve(\.certificates) { [unowned self] in $1.send(CertificateReport.json(certificates)) }
        routes.serve(\.map) { [unowned self] filter, reply in map(filter) { reply.send($0) } }
        routes.serve(\.offsite) { [unowned self] _, reply in
            guard let offsite else {
                return reply.refuse("the offsite backup is off: see `busbar backup enable`", status: 404)
            }
            reply.send(offsite().view)
        }
        routes.serve(\.openAPI) { $1.send(try OpenAPIDocument.generated.get()) }
        reloads.serve(routes)
        let starting: AdminRefusal = AdminRefusal("this node is still starting", status: 503)
        SettingsEndpoints.refuse(routes, on: side.eventLoop, with: starting)
        StoreEndpoints(integrity: store.integrity).serve(routes)
        PolicyEndpoints(node: node).serve(routes)
        WatchEndpoints(node: node).serve(routes)
        AccountEndpoints(node: node, locator: locator).serve(routes)
        let usage: UsageEndpoint = UsageEndpoint(node: node, cell: configuration.cell, side: side) { [weak self] in
            self?.fleet?.plane.group.record
        }
        routes.serve(\.usage, usage.answer)
        routes.serve(\.keepUsage, usage.keep)
        IAMEndpoints(node: node).serve(routes)
        TeamEndpoints(node: node).serve(routes)
        MoveEndpoint(node: node).serve(routes)
        ArchiveEndpoints(node: node).serve(routes)
        ReplayEndpoint(node: node).serve(routes)
        routes.serve(\.letters, DeadLetterEndpoints(router: router, front: node.front).answer)
        // Without an admin listener, the API listener serves these routes.
        if configuration.admin != nil { clusterEndpoints?.serve(routes) }
        if configuration.cellMembers == nil {
            let text = "this node is the only one of its cell: its configuration has no `cell.members`"
            routes.refuse(below: \.cell, text, status: 404)
        }
        guard cluster == nil else { return }
        let text = "this node stands alone: its configuration has no `peers`, so"
        routes.refuse(below: \.cluster, "\(text) there is no cluster to ask about", status: 404)
        routes.refuse(below: \.edges, "\(text) it has no edges", status: 404)
        routes.refuse(below: \.fleet, "\(text) it has no edges", status: 404)
    }

    /// For a development node, which has no files.
    package func keepFixedTenants() {
        tenants.keeper = FixedTenants(started: tenants.configuration)
        let text: String = "`busbar dev` has no shared settings; they need a node with a configuration file"
        SettingsEndpoints.refuse(routes, on: side.eventLoop, with: AdminRefusal(text, status: 404))
    }

    package func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        let unknown = AdminResponse.text(404, "Unknown route. docs/reference/admin-api.md#routes lists them.\n")
        _ = routes.answer(request, reply, otherwise: unknown)
    }

    private var readiness: HTTPResponse {
        if router.isDraining { return AdminResponse.text(503, "draining\n") }
        let isTaken = store.takesAppends
        if isReady, isTaken { return AdminResponse.text(200, "ok\n") }
        let refusal = store.statistics.isFull ? "the disk is full\n" : "the journal is at its limit\n"
        return AdminResponse.text(503, isTaken ? "starting or stopping\n" : refusal)
    }

    private func map(_ filter: BusMapFilter, completion: @escaping (MapView) -> Void) {
        let links: any AccountLinks = cluster ?? LoneCell(accounts: router.catalog.state.accounts)
        let providers =
            router.durableServices.all.compactMap { $0 as? any OutsideSourceProvider } + [node.webhookSources]
        BusMapSurvey(router, node.explainer, links: links, providers: providers, filter: filter).run { [self] in
            completion(view(of: $0))
        }
    }

    private func view(of map: BusMap) -> MapView {
        let filter: BusMapFilter = map.filter
        let sessions = SessionMap(node, filter: filter)
        var json = map.json.object ?? [:]
        json["sessions"] = sessions.json
        let pollers = PollerMap(node, filter: filter)
        json["pollers"] = .array(pollers.json)
        json["otherPollers"] = .integer(pollers.others)
        let retained: RetainedMap = RetainedMap(node, filter: filter)
        json["retainedBuses"] = retained.json
        let buses: [String] = (map.places.isEmpty && !retained.lines.isEmpty ? [] : map.lines) + retained.lines
        return MapView(map: .object(json), lines: buses + sessions.lines + pollers.lines)
    }

    package func count(service: String, operation: String, status: Int, error: String?) {
        var key = CallKey(service: service, operation: operation, status: status, error: error ?? "")
        if let index = calls.index(forKey: key) { return calls.values[index] += 1 }
        if calls.count >= Self.callSeriesLimit {
            key = CallKey(service: service, operation: "other", status: status, error: "")
        }
        calls[key, default: 0] += 1
    }

    /// Answers with the page of metrics. With many buses it is long, so it is written beside the shard.
    private func sendMetrics(_ reply: AdminReply<HTTPResponse>) {
        router.metrics.readTotals { [self] totals in
            router.countWaitingBytes { [self] waiting, fullest in
                var calls = MetricsPage()
                addCalls(to: &calls)
                calls.add(totals)
                calls.add(
                    pausedDeliveries: router.pausedDeliveries.merging(node.health.pausedDeliveries, uniquingKeysWith: +)
                )
                let (first, report, rest) = (calls, router.busReport, otherMetrics())
                reply.send(on: side) {
                    var page = first
                    page.add(books: report.books)
                    page.add(waitingBytes: waiting, fullest: fullest)
                    page.append(rest)
                    return page.response
                }
            }
        }
    }

    private func otherMetrics() -> MetricsPage {
        var page = MetricsPage()
        var statistics = router.statistics
        statistics.peers.compressedFrames += cluster?.economies.receivedRequests ?? 0
        page.add(statistics, active: router.activeDeliveries)
        page.add(router.callMemory.statistics)
        page.add(store.statistics)
        page.add(store.integrity.status)
        page.add(router.queues.statistics)
        page.single("busbar_draining", router.isDraining ? 1 : 0)
        page.add(router.queues.figures, now: router.clock.now)
        page.addKeptLetters(of: router)
        page.add(router.ledger)
        page.add(router.ledger.memory, brake: router.context.brake)
        page.add(node.moves)
        page.add(node.functions.workers.total)
        page.add(node.webhookSources)
        page.add(node.brokerSources, node.brokerDestinations)
        page.add(node.pollers)
        page.add(router.schedules, of: router.catalog.state.accounts)
        page.add(node.archives.archives)
        page.add(node.replays)
        page.add(node.retainedBuses, node.subscribers, of: router.catalog.state.accounts)
        page.add(subscribersIn: node.health)
        page.add(node.partners)
        page.single("busbar_metrics_left_out_total", router.metrics.leftOut)
        var counters = HTTPServerCounters()
        for server in servers { counters += server.counters }
        page.add(counters)
        if let peerServer { page.add(peerServer.counters, prefix: "busbar_peer_listener") }
        if !certificates.isEmpty { page.add(certificates.map(\.status), now: .system) }
        if let cluster { page.add(cluster) }
        fleet?.addMetrics(to: &page)
        encryption?.addMetrics(to: &page)
        offsite?().addMetrics(to: &page)
        if let cellStatus { page.add(cellStatus()) }
        if let gateway { page.add(gateway) }
        page.add(reloads.last)
        page.add(audit?.counters ?? .init())
        page.add(spans?.counters ?? .init())
        page.add(ProcessFigures.current())
        return page
    }

    private func addCalls(to page: inout MetricsPage) {
        page.family("busbar_api_calls_total")
        let sorted = calls.sorted { left, right in
            (left.key.service, left.key.operation, left.key.status, left.key.error)
                < (right.key.service, right.key.operation, right.key.status, right.key.error)
        }
        for (key, value) in sorted {
            page.sample(
                "busbar_api_calls_total",
                [
                    ("service", key.service), ("operation", key.operation), ("status", String(key.status)),
                    ("error", key.error),
                ],
                value
            )
        }
    }
}

/// The links of a node that knows no other cell.
private struct LoneCell: AccountLinks {
    let accounts: Set<AccountID>

    var knownAccounts: [AccountID] { accounts.sorted() }

    func link(to account: AccountID) -> AccountLink { accounts.contains(account) ? .local : .unknown }
}
