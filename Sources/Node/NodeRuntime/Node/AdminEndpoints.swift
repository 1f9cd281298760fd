import AccountMigration
import Archiving
import EmbeddedStore
import EventModel
import Explain
import Functions
import NodeSettings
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

/// `/livez`, `/readyz`, `/metrics`, and questions about policies.
final class AdminEndpoints: HTTPRequestHandler {
    /// The labels of one series of the call counter.
    struct CallKey: Hashable {
        let service: String
        let operation: String
        let status: Int
        let error: String
    }

    /// Whether the node is ready for requests.
    var isReady = false
    /// The listeners whose counters are shown.
    var servers: [HTTPServer] = []
    /// The listener for other nodes, which has its own counters.
    var peerServer: HTTPServer?
    var certificates: [CertificateStore] = []
    var fleet: FleetNode?
    var encryption: NodeEncryption?
    var questions: PolicyEndpoints?
    var gateway: NodeGateway?
    var maintenance: MaintenanceEndpoints?
    /// Handlers that need more than the router, by method and path.
    var routes: [String: (HTTPRequest, any HTTPReply) -> Void] = [:]
    /// The state of the cell for the metrics; nil for a lone node.
    var cellStatus: (() -> CellStatus)?
    /// The audit log for the metrics, and what records changes in it; nil without one.
    var audit: AuditFile?
    var changes: OperatorChanges?
    /// Sends the spans of traces; nil without a collector.
    var spans: SpanExporter?
    let reloads: ReloadEndpoint
    private var cluster: ClusterNode?
    private(set) var clusterEndpoints: ClusterEndpoints?
    private let router: EventRouter
    private let store: EmbeddedStore
    private let side: SideWork
    private var calls: [CallKey: UInt64] = [:]
    /// The most series; further ones are counted together, so that no client can make the table grow.
    private static let callSeriesLimit = 1_000

    init(router: EventRouter, store: EmbeddedStore, side: SideWork) {
        self.router = router
        self.store = store
        self.side = side
        reloads = ReloadEndpoint(side: side)
    }

    /// Adds the endpoints and metrics of the cluster.
    func join(_ cluster: ClusterNode?) {
        self.cluster = cluster
        clusterEndpoints = cluster.map { ClusterEndpoints(cluster: $0) }
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        let reply = changes?.recorded(request, reply) ?? reply
        if let clusterEndpoints, clusterEndpoints.answer(request, reply) { return }
        if answer(request, reply) { return }
        reply.send(AdminResponse.text(404, "Unknown route. docs/reference/admin-api.md#routes lists them.\n"))
    }

    /// The same as ``answer(_:_:)`` where no ``handle(_:_:)`` has come first.
    func answerRecorded(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        answer(request, changes?.recorded(request, reply) ?? reply)
    }

    /// Answers a request that does not concern the cluster; false for unknown requests.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        if let handler = routes[AdminRoutes.route(of: request)] {
            handler(request, reply)
            return true
        }
        if let questions, questions.answer(request, reply) { return true }
        if StoreEndpoints(integrity: store.integrity).answer(request, reply) { return true }
        if let maintenance, maintenance.answer(request, reply) { return true }
        if let encryption, encryption.answer(request, reply) { return true }
        if reloads.answer(request, reply) { return true }
        if ExplainEndpoint(router: router).answer(request, reply) { return true }
        if MoveEndpoint(router: router).answer(request, reply) { return true }
        if IAMEndpoints(router: router).answer(request, reply) { return true }
        if PurgeEndpoint(router: router).answer(request, reply) { return true }
        if ReplayEndpoint(router: router).answer(request, reply) { return true }
        if ArchiveEndpoints(router: router).answer(request, reply) { return true }
        if DeadLetterEndpoints(router: router).answer(request, reply) { return true }
        if WatchEndpoints(router: router).answer(request, reply) { return true }
        if clusterEndpoints == nil, ClusterEndpoints.isMeant(by: request.target) {
            let text = "this node stands alone: its configuration has no `peers`, so there is no cluster to ask about"
            reply.send(AdminResponse.json(["error": .string(text)], status: 404))
            return true
        }
        if cellStatus == nil, AdminRoutes.isAboutCell(request.target) {
            let text = "this node is the only one of its cell: its configuration has no `cell.members`"
            reply.send(AdminResponse.json(["error": .string(text)], status: 404))
            return true
        }
        if request.target.prefix(while: { $0 != "?" }) == "/metrics", ["GET", "HEAD"].contains(request.method) {
            sendMetrics(reply)
            return true
        }
        guard let response = AccountEndpoints(router: router).respond(request) ?? respond(request) else { return false }
        reply.send(response)
        return true
    }

    /// The answer to a GET for one of these paths; nil for any other request.
    func respond(_ request: HTTPRequest) -> HTTPResponse? {
        guard request.method == "GET" || request.method == "HEAD" else { return nil }
        switch request.target.prefix(while: { $0 != "?" }) {
        case "/livez": return AdminResponse.text(200, "ok\n")
        case "/readyz":
            if router.isDraining { return AdminResponse.text(503, "draining\n") }
            let isTaken = store.takesAppends
            if isReady, isTaken { return AdminResponse.text(200, "ok\n") }
            let refusal = store.statistics.isFull ? "the disk is full\n" : "the journal is at its limit\n"
            return AdminResponse.text(503, isTaken ? "starting or stopping\n" : refusal)
        case "/quotas": return AdminResponse.json(router.ledger.report(on: router.catalog.state.accounts))
        case "/certificates": return AdminResponse.json(CertificateReport.json(certificates))
        case "/map": return map(request.target.drop { $0 != "?" }.dropFirst())
        default: return nil
        }
    }

    private func map(_ query: Substring) -> HTTPResponse {
        do throws(BusMapFilter.Fault) {
            let filter = try BusMapFilter(query: query)
            let links: any AccountLinks = cluster ?? LoneCell(accounts: router.catalog.state.accounts)
            var map = BusMap(router.catalog.state, links: links, filter: filter) { try? router.explain($0) }
            let providers =
                router.durableServices.all.compactMap { $0 as? any OutsideSourceProvider } + [router.webhookSources]
            map.addSources(of: router.catalog.state.accounts, from: providers)
            let sessions = SessionMap(router, filter: filter)
            var json = map.json.object ?? [:]
            json["sessions"] = sessions.json
            let pollers = PollerMap(router, filter: filter)
            json["pollers"] = .array(pollers.json)
            json["otherPollers"] = .integer(pollers.others)
            let lines = map.lines + sessions.lines + pollers.lines
            return AdminResponse.json(["map": .object(json), "lines": .array(lines.map(JSONValue.string))])
        } catch {
            return AdminResponse.json(["error": .string(error.text)], status: 400)
        }
    }

    func count(service: String, operation: String, status: Int, error: String?) {
        var key = CallKey(service: service, operation: operation, status: status, error: error ?? "")
        if calls[key] == nil, calls.count >= Self.callSeriesLimit {
            key = CallKey(service: service, operation: "other", status: status, error: "")
        }
        calls[key, default: 0] += 1
    }

    /// Answers with the page of metrics. With many buses it is long, so it is written beside the shard.
    private func sendMetrics(_ reply: any HTTPReply) {
        router.metrics.readTotals { [self] totals in
            router.countWaitingBytes { [self] waiting, fullest in
                var calls = MetricsPage()
                addCalls(to: &calls)
                calls.add(totals)
                let (first, books, rest) = (calls, router.books, otherMetrics())
                side.run {
                    var page = first
                    page.add(books: books)
                    page.add(waitingBytes: waiting, fullest: fullest)
                    page.append(rest)
                    return page.response
                } then: {
                    reply.send($0)
                }
            }
        }
    }

    private func otherMetrics() -> MetricsPage {
        var page = MetricsPage()
        page.add(router.statistics, active: router.activeDeliveries)
        page.add(store.statistics)
        page.add(store.integrity.status)
        page.add(router.queues.statistics)
        page.single("busbar_draining", router.isDraining ? 1 : 0)
        page.add(router.queues.figures, now: router.clock.now)
        page.add(router.ledger)
        page.add(router.moves)
        page.add(router.functions.total)
        page.add(router.webhookSources)
        page.add(router.pollers)
        page.add(router.schedules, of: router.catalog.state.accounts)
        page.add(router.archives, now: router.now)
        page.add(router.replays)
        page.add(router.partners)
        page.single("busbar_metrics_left_out_total", router.metrics.leftOut)
        var counters = HTTPServerCounters()
        for server in servers { counters += server.counters }
        page.add(counters)
        if let peerServer { page.add(peerServer.counters, prefix: "busbar_peer_listener") }
        if !certificates.isEmpty { page.add(certificates.map(\.status), now: .system) }
        if let cluster { page.add(cluster) }
        fleet?.addMetrics(to: &page)
        encryption?.addMetrics(to: &page)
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
