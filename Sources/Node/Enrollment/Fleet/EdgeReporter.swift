import Cluster
import Logging
import Membership
import NodeCluster
import NodeSettings
import NodeSupport
import Router
import SansIO
import TLS
import Transport

/// Sends an edge's reports over the connections of its uplinks, and fetches what the responses announce. Belongs to the shard.
package final class EdgeReporter {
    /// Nil for an edge with a certificate from an outside CA.
    package let renewal: CertificateRenewal?
    package let selfCheck: EdgeSelfCheck
    /// Whether a cell that this edge is connected to has seen a clone of it.
    package var isCloned: Bool { leaders.keys.contains(where: cellsWithClones.contains) }

    private let cluster: ClusterNode
    private let relay: RevocationRelay
    private var cellsWithClones: Set<CellIdentity> = []
    private var busy: Set<CellIdentity> = []
    /// The ticks to skip for a cell with which the lists did not converge, because each attempt transfers one.
    private var pauses: [CellIdentity: Int] = [:]
    /// The last report, and the certificate store's number of reloads at that time.
    private var cached: (reloads: UInt64, report: EdgeReport)?

    /// The last report to each cell whose response has left nothing to do, and the ticks since then.
    private var settled: [CellIdentity: (report: EdgeReport, revocations: [String], age: Int)] = [:]

    init(_ cluster: ClusterNode, _ relay: RevocationRelay, renewal: CertificateRenewal?) {
        (self.cluster, self.relay, self.renewal) = (cluster, relay, renewal)
        selfCheck = EdgeSelfCheck(cluster)
    }

    func tick() {
        cluster.restFollower()
        let leaders = leaders
        pauses = pauses.mapValues { $0 - 1 }.filter { $0.value > 0 }
        renewal?.tick(isConnected: leaders.keys.contains { "\($0)" == renewal?.registrar.cell })
        settled = settled.filter { leaders[$0.key] != nil }.mapValues { ($0.report, $0.revocations, $0.age + 1) }
        for (cell, address) in leaders where !busy.contains(cell) && isDue(cell) {
            busy.insert(cell)
            send(to: address, of: cell) { [self] in busy.remove(cell) }
        }
    }

    private func isDue(_ cell: CellIdentity) -> Bool {
        guard cluster.keeper?.takeReportRequest(of: cell) == false, let last = settled[cell],
            last.revocations == relay.set.digests
        else { return true }
        let ticks = cluster.configuration.isMetered ? (backlog: 30, unchanged: 360) : (backlog: 6, unchanged: 60)
        var report = makeReport()
        // The backlog changes with every event in flight.
        if last.age < ticks.backlog { report.backlog = last.report.backlog }
        return report != last.report || last.age >= ticks.unchanged
    }

    private func send(to address: PeerAddress, of cell: CellIdentity, completion: @escaping () -> Void) {
        let report = makeReport()
        settled[cell] = nil
        cluster.links.exchange(report.jsonBytes, path: EdgeReport.path, with: address, timeout: .seconds(60)) {
            [self] in
            // The uplink reports a broken link, and an earlier release takes no reports.
            guard let reply = try? $0.get(), reply.status == 200, let response = EdgeReport.Response(json: reply.body)
            else {
                return completion()
            }
            if response.isCloned != true {
                cellsWithClones.remove(cell)
            } else if cellsWithClones.insert(cell).inserted {
                cluster.log.error("a clone runs as this edge too", metadata: ["cell": "\(cell)"])
            }
            settled[cell] = (report, response.revocations, 0)
            if let renewal, renewal.isRegistrar(reply.identity) {
                if response.wantsDiagnosis == true { selfCheck.sendDiagnosis(to: address) }
                if response.hasCredentials { settled[cell] = nil }
                renewal.reported(to: address, hasCredentials: response.hasCredentials)
            }
            guard response.revocations != relay.set.digests, pauses[cell] == nil else { return completion() }
            relay.synchronize(with: address, over: cluster.links) { [self] problem in
                if problem != nil { pauses[cell] = 6 }
                completion()
            }
        }
    }

    /// The address of the uplink to each cell.
    private var leaders: [CellIdentity: PeerAddress] {
        cluster.dialled.reduce(into: [:]) { leaders, status in
            guard status.isUp, let node = status.peer else { return }
            let cell = CellIdentity(of: node)
            if leaders[cell] == nil || cluster.follower[cell]?.leader?.identity == node {
                leaders[cell] = status.address
            }
        }
    }

    private func makeReport() -> EdgeReport {
        let certificates = cluster.certificates
        let (reloads, chain) = (certificates.status.reloads, certificates.ownChain)
        var report =
            cached.flatMap { $0.reloads == reloads ? $0.report : nil }
            ?? EdgeReport(
                backlog: 0,
                expires: chain.map(\.notAfter.milliseconds).min() ?? 0,
                certificate: chain.first?.fingerprint ?? "",
                trust: EdgeReport.trust(of: certificates)
            )
        report.retentionHours = cluster.configuration.uplink?.retentionHours
        cached = (reloads, report)
        report.health = selfCheck.health
        report.backlog = Int(clamping: cluster.router.eventsWaitingForOtherCells.values.reduce(0, +))
        return report
    }
}
