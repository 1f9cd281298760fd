import Cluster
import EventModel
import Logging
import Membership
import NodeCluster
import NodeSettings
import NodeSupport
import Rollouts
import Router
import SansIO
import StorePorts
import TLS
import Transport

/// Sends an edge's reports over the connections of its uplinks, and fetches what the responses announce. Belongs to the shard.
package final class EdgeReporter {
    /// Nil for an edge with a certificate from an outside CA.
    package let renewal: CertificateRenewal?
    package let selfCheck: EdgeSelfCheck
    /// Whether a cell that this edge is connected to has seen a clone of it.
    package var isCloned: Bool { leaders.keys.contains(where: cellsWithClones.contains) }

    /// Nil unless the edge accepts templates.
    package internal(set) var agent: EdgeAgent?

    /// Called with the ``EdgeReport/Response/successions`` of each response and its origin. Returns whether it is news.
    var onSuccessions: (String?, CellIdentity, PeerAddress) -> Bool = { _, _, _ in false }

    let cluster: ClusterNode
    private let relay: RevocationRelay
    private let guardrails: GuardrailKeeper
    private let group: GroupKeeper
    private var cellsWithClones: Set<CellIdentity> = []
    /// The number of the last report to each cell, until its response is handled.
    private var busy: [CellIdentity: Int] = [:]
    private var count: Int = 0
    /// The ``EdgeReport/Response/unhostedAccounts`` of the last response of each cell.
    private var unhosted: [CellIdentity: [String]] = [:]
    private var synchronizing: Set<CellIdentity> = []
    /// The ticks to skip for a cell with which the lists did not converge, because each attempt transfers one.
    private var pauses: [CellIdentity: Int] = [:]
    /// The last report, and the certificate store's number of reloads at that time.
    private var cached: (reloads: UInt64, report: EdgeReport)?

    /// The last report to each cell whose response has left nothing to do, and the ticks since then.
    private var settled: [CellIdentity: (report: EdgeReport, revocations: [String], age: Int)] = [:]

    init(_ cluster: ClusterNode, _ plane: ControlPlane, renewal: CertificateRenewal?) {
        (self.cluster, self.relay, self.renewal) = (cluster, plane.relay, renewal)
        guardrails = plane.guardrails
        group = plane.group
        selfCheck = EdgeSelfCheck(cluster)
        let hold: GuardrailHold = GuardrailHold(
            cluster.forwarder.gate,
            guardrails: plane.guardrails,
            links: cluster.links,
            clock: cluster.router.clock
        )
        cluster.onUplink = { [weak self] address in
            guard let self, registrar?.address == address else { return }
            hold.connected(to: address)
            agent?.connected()
        }
        // Only the enrolling cell has something urgent to say.
        cluster.keeper?.onReportRequest = { [weak self] node in
            guard let self, let cell = registrar?.cell, cell == CellIdentity(of: node) else { return }
            if cluster.keeper?.takeReportRequest(of: cell) == true { reportToRegistrar() }
        }
    }

    /// The cell that has enrolled this edge, while it has an uplink.
    var registrar: (cell: CellIdentity, address: PeerAddress)? {
        leaders.first { isRegistrar($0.key) }.map { ($0.key, $0.value) }
    }

    /// The accounts that none of the connected cells knows. Without an uplink, there are none.
    var unhostedAccounts: [AccountID] {
        let lists: [[String]] = leaders.keys.map { unhosted[$0] ?? [] }
        return (lists.first ?? []).filter { text in lists.allSatisfy { $0.contains(text) } }.compactMap {
            AccountID($0)
        }
    }

    private func isRegistrar(_ cell: CellIdentity) -> Bool { "\(cell)" == renewal?.registrar.cell }

    /// Does not wait for an earlier report, which may be stuck on a connection that is lost.
    func reportToRegistrar() {
        if let (cell, address) = registrar { send(to: address, of: cell) }
    }

    func tick() {
        cluster.restFollower()
        if agent == nil {
            // The edge may have opted out while it awaited a backlog.
            cluster.router.setFormerTargets([]) { [router = cluster.router] result in
                if case .failure(let error) = result { router.notice(.storeFailed(error)) }
            }
        }
        let leaders = leaders
        pauses = pauses.mapValues { $0 - 1 }.filter { $0.value > 0 }
        renewal?.tick(isConnected: leaders.keys.contains(where: isRegistrar))
        settled = settled.filter { leaders[$0.key] != nil }.mapValues { ($0.report, $0.revocations, $0.age + 1) }
        for (cell, address) in leaders where busy[cell] == nil && !synchronizing.contains(cell) && isDue(cell) {
            send(to: address, of: cell)
        }
    }

    private func isDue(_ cell: CellIdentity) -> Bool {
        guard cluster.keeper?.takeReportRequest(of: cell) == false, let last = settled[cell],
            last.revocations == relay.set.digests
        else { return true }
        let ticks = cluster.configuration.isMetered ? (backlog: 30, unchanged: 360) : (backlog: 6, unchanged: 60)
        var report = makeReport(for: cell)
        // The backlog changes with every event in flight.
        if last.age < ticks.backlog { report.backlog = last.report.backlog }
        if last.age < ticks.backlog, report.keptLetters != 0, last.report.keptLetters != 0 {
            report.keptLetters = last.report.keptLetters
        }
        return report != last.report || last.age >= ticks.unchanged
    }

    private func send(to address: PeerAddress, of cell: CellIdentity) {
        count += 1
        let (report, number) = (makeReport(for: cell), count)
        (settled[cell], busy[cell]) = (nil, number)
        cluster.links.exchange(report.jsonBytes, path: EdgeReport.path, with: address, timeout: .seconds(60)) {
            [self] in
            guard busy[cell] == number else { return }
            busy[cell] = nil
            let reply = try? $0.get()
            let response = reply.flatMap { $0.status == 200 ? EdgeReport.Response(json: $0.body) : nil }
            defer { if isRegistrar(cell) { tellAgent(reply, response) } }
            // The uplink reports a broken link.
            guard let reply, let response else { return }
            if response.isCloned != true {
                cellsWithClones.remove(cell)
            } else if cellsWithClones.insert(cell).inserted {
                cluster.log.error("a clone runs as this edge too", metadata: ["cell": "\(cell)"])
            }
            unhosted[cell] = response.unhostedAccounts
            if let unknown = response.unhostedAccounts {
                let known: [String] = (report.unknownAccounts ?? []).filter { !unknown.contains($0) }
                cluster.router.context.knownAccounts.note(known.compactMap { AccountID($0) })
            }
            settled[cell] = (report, response.revocations, 0)
            // The next report repeats an exchange that fails.
            if onSuccessions(response.successions, cell, address) { settled[cell] = nil }
            if let renewal, renewal.registrar.has(reply.identity) {
                if response.wantsDiagnosis == true { selfCheck.sendDiagnosis(to: address) }
                guardrails.heard(digest: response.guardrails)
                if group.heard(labels: response.labels) { settled[cell] = nil }
                if response.hasCredentials { settled[cell] = nil }
                renewal.reported(to: address, hasCredentials: response.hasCredentials, over: cluster.links)
            }
            guard response.revocations != relay.set.digests, pauses[cell] == nil, synchronizing.insert(cell).inserted
            else { return }
            relay.synchronize(with: address, over: cluster.links) { [self] outcome in
                if outcome.problem != nil { pauses[cell] = 6 }
                synchronizing.remove(cell)
            }
        }
    }

    private func tellAgent(_ reply: PeerReply?, _ response: EdgeReport.Response?) {
        if let reply, reply.status != 503, renewal?.registrar.has(reply.identity) == true {
            agent?.heard(response?.fleet)
        } else if cluster.forwarder.gate.isClosed {
            _ = cluster.router.clock.schedule(after: .milliseconds(500), for: .node) { [weak self] in
                if let self, let cell = registrar?.cell, busy[cell] == nil { reportToRegistrar() }
            }
        }
    }

    /// The address of the uplink to each cell.
    private var leaders: [CellIdentity: PeerAddress] {
        let open = cluster.keeper?.open ?? []
        return cluster.dialled.reduce(into: [:]) { leaders, status in
            guard status.isUp, let node = status.peer else { return }
            let cell = CellIdentity(of: node)
            if leaders[cell] == nil || open.contains(status.address) {
                leaders[cell] = status.address
            }
        }
    }

    private func makeReport(for cell: CellIdentity) -> EdgeReport {
        let certificates = cluster.certificates
        let (reloads, chain) = (certificates.status.reloads, certificates.ownChain)
        var report =
            cached.flatMap { $0.reloads == reloads ? $0.report : nil }
            ?? EdgeReport(
                backlog: 0,
                expires: chain.map(\.notAfter.milliseconds).min() ?? 0,
                certificate: chain.first?.fingerprint ?? "",
                trust: Signer.trust(in: NodeTrustStore(certificates))
            )
        report.retentionHours = cluster.configuration.uplink?.retentionHours
        cached = (reloads, report)
        report.health = selfCheck.health
        if isRegistrar(cell) {
            report.fleet = agent?.status ?? .unmanaged
            report.guardrails = guardrails.excerptDigest
        }
        report.backlog = Int(clamping: cluster.router.eventsWaitingForOtherCells.values.reduce(0, +))
        report.keptLetters = cluster.router.keptLetterTotal
        addUnknownAccounts(to: &report)
        return report
    }

    /// Those of the template come first, because a rollout depends on them.
    private func addUnknownAccounts(to report: inout EdgeReport) {
        let router: EventRouter = cluster.router
        let unknown: Set<String> = Set(
            router.unknownAccounts(ofRevisions: router.catalog.state.revisions.keys).map(\.description)
        )
        guard !unknown.isEmpty else { return }
        let declared: [String] = unknown.intersection(agent?.targetAccounts ?? []).sorted()
        report.unknownAccounts = Array(
            (declared + unknown.subtracting(declared).sorted()).prefix(EdgeReport.maximumAccounts)
        )
        if !declared.isEmpty { report.fleet?.unknownAccounts = Array(declared.prefix(EdgeReport.maximumAccounts)) }
    }
}
