import Accounting
import AdminAPI
import Assembly
import Authorization
import EmbeddedStore
import EventModel
import NodeCluster
import NodeSettings
import NodeSupport
import PeerProtocol
import Router
import SansIO
import StorePorts
import Transport

/// The checks of `busbar doctor` that need a serving node.
extension NodeCore {
    /// Applies to each step, so it must exceed the round trip of a slow link.
    private static let probeTimeout: Duration = .seconds(5)
    private static let allProbesTimeout: Duration = .seconds(10)
    private static let maximumTargets: Int = 20
    private static let maximumProbes: Int = 256

    /// Answers `GET /doctor` as a lone node. A member of a cell replaces the route.
    func serveDoctor(file: String?, side: SideWork) {
        let run = SharedRun<Diagnosis>()
        admin.routes.serve(\.doctor) { [unowned self] _, reply in
            run.join({ reply.send($0.sorted) }, start: { examine(file: file, side: side, completion: $0) })
        }
    }

    /// Runs all checks of a lone node.
    func examine(file: String?, side: SideWork, completion: @escaping (Diagnosis) -> Void) {
        let checks = NodeChecks(
            configuration: configuration,
            file: file,
            certificates: admin.certificates,
            integrity: store.integrity,
            lastReload: admin.reloads.last,
            vocabulary: router.decider.vocabulary
        )
        side.run {
            checks.run(now: .system).findings
        } then: { [self] findings in
            let all = findings + (admin.encryption?.keys.findings(of: configuration.node) ?? [])
            diagnose(adding: Diagnosis(nodes: [configuration.node], findings: all), completion: completion)
        }
    }

    /// Checks the intake and the other cells, and connects to each of their nodes.
    package func diagnose(adding found: Diagnosis, completion: @escaping (Diagnosis) -> Void) {
        guard let encryption = admin.encryption else { return diagnoseServing(adding: found, completion: completion) }
        encryption.checkSchedules(of: configuration.cell) { [self] findings in
            var diagnosis = found
            diagnosis.findings += findings
            diagnoseServing(adding: diagnosis, completion: completion)
        }
    }

    private func diagnoseServing(adding found: Diagnosis, completion: @escaping (Diagnosis) -> Void) {
        var diagnosis = found
        diagnosis.findings += servingFindings + (fleet?.findings ?? [])
        diagnosis.findings += admin.encryption?.findings(of: configuration.cell) ?? []
        diagnosis.findings += admin.rotation?.findings(of: configuration.cell) ?? []
        diagnosis.findings += admin.offsite?().findings(of: configuration.cell) ?? []
        diagnosis.add(admin.kits?.diagnosis ?? Diagnosis())
        AdviceCheck(parts, cell: configuration.cell).run { [self] findings in
            diagnosis.findings += findings
            AccessCheck(router, cell: configuration.cell).run { [self] findings in
                diagnosis.findings += findings
                TimeZoneCheck.run(router.schedules, cell: configuration.cell) { [self] findings in
                    diagnosis.findings += findings
                    diagnosePolicies(adding: diagnosis, completion: completion)
                }
            }
        }
    }

    private func diagnosePolicies(adding found: Diagnosis, completion: @escaping (Diagnosis) -> Void) {
        var diagnosis = found
        StoredPolicyCheck(parts, cell: configuration.cell).run { [self] findings in
            diagnosis.findings += findings
            guard let cluster else { return completion(diagnosis) }
            OpenPolicyCheck(router, cell: configuration.cell).run { [self] findings in
                diagnosis.findings += findings
                diagnose(cluster, adding: diagnosis, completion: completion)
            }
        }
    }

    private func diagnose(_ cluster: ClusterNode, adding found: Diagnosis, completion: @escaping (Diagnosis) -> Void) {
        var diagnosis = found
        let remote = RemoteChecks(ClusterEndpoints(cluster: cluster).view, own: cluster.identity, now: router.now)
        let outside = remote.diagnosis
        diagnosis.remotes += outside.remotes
        // The fleet may have said the same about an edge.
        diagnosis.addUnlessCovered(outside.findings) { "\($0.check) \($0.subject)" }
        let configured = cluster.configuredCells.flatMap(\.nodes).map {
            PeerAddress(endpoint: $0.endpoint, uri: $0.identity.uri)
        }
        var seen: Set<PeerAddress> = []
        let peers = (configured + remote.addresses).filter { seen.insert($0).inserted }.prefix(Self.maximumProbes)
        guard !peers.isEmpty else { return completion(diagnosis) }
        var probes: [(peer: PeerAddress, failure: String?)] = []
        var isOver = false
        let finish = {
            guard !isOver else { return }
            isOver = true
            diagnosis.add(RemoteChecks.check(probes: probes))
            let unfinished = peers.filter { peer in !probes.contains { $0.peer == peer } }
            diagnosis.findings += RemoteChecks.check(unfinished: Array(unfinished), after: Self.allProbesTimeout)
            completion(diagnosis)
        }
        _ = router.clock.schedule(after: Self.allProbesTimeout, for: .node, finish)
        for peer in peers {
            // Any response, even status 404, proves the address and both certificates.
            cluster.links.exchange([], path: "/", with: peer, timeout: Self.probeTimeout) { result in
                if case .failure(let error) = result {
                    probes.append((peer, error.message))
                } else {
                    probes.append((peer, nil))
                }
                if probes.count == peers.count { finish() }
            }
        }
    }

    private var servingFindings: [Finding] {
        let (cell, node) = (configuration.cell, configuration.node)
        var findings = MemoryCheck.findings(router.ledger.memory, brake: router.context.brake, node: node)
        findings += OrderCheck.findings(router) + BrokerCheck.findings(parts) + KeptLetterCheck.findings(router)
        findings += SubscriberCheck.findings(router) + SubscriberCheck.findings(parts.health)
        if let problem = cluster?.clockCheck?.problem {
            findings.append(
                Finding(.error, "clock", node, "it has no uplink: \(problem)", remedy: EdgeClockCheck.remedy)
            )
        }
        if router.isDraining {
            let remedy = "Run `busbar drain --cell --cancel` after the maintenance."
            findings.append(
                Finding(.error, "drained", cell, "the cell is drained, and refuses new events", remedy: remedy)
            )
        }
        if !store.takesAppends {
            let problem =
                "it refuses new events: its " + (store.statistics.isFull ? "disk is full" : "journal is at its limit")
            findings.append(
                Finding(
                    .error,
                    "intake",
                    node,
                    problem,
                    remedy: "Free disk space. `busbar top` shows the targets that fall behind."
                )
            )
        }
        for target in router.waitingTargets.filter({ $0.parked > 0 && $0.trouble != nil }).prefix(Self.maximumTargets) {
            let problem = "events in its retry queue: \(target.parked); \(target.trouble ?? "")"
            let remedy: String =
                if target.isUnreachable {
                    "Check that its cell runs, and that gossip.seeds, uplink.seeds or cells lead to a present member."
                } else if SuspensionNotice.isMentioned(in: problem) {
                    "They are delivered after `busbar tenant resume`, unless they reach their maximum age first."
                } else if problem.contains(PeerVerdict.fullTargetReason) {
                    "Run `busbar doctor` in the receiving cell, whose log names the full target. Other events go on."
                } else {
                    "The events are retried. If this cause lasts, run `busbar doctor` in the receiving cell."
                }
            findings.append(Finding(.warning, "forwarding", target.target, problem, remedy: remedy))
        }
        for account in router.catalog.state.moving.sorted() {
            let remedy = "If this lasts, `busbar account move` shows what the move waits for."
            findings.append(Finding(.warning, "move", cell, "account \(account) is frozen for a move", remedy: remedy))
        }
        return findings + hostFindings
    }

    private var hostFindings: [Finding] {
        let state = router.catalog.state
        // During a move, both cells announce the account for a moment.
        let contested = cluster?.contestedAccounts(hosting: state.accounts).filter {
            !state.moving.contains($0.account)
        }
        return (contested ?? []).prefix(Self.maximumTargets).map { account, cells in
            let problem = "the cells \(cells.joined(separator: " and ")) host it, so some of its events miss its rules"
            let remedy = "Run `busbar tenant remove \(account)` in the cell that has the wrong copy."
            return Finding(.error, "hosts", "account \(account)", problem, remedy: remedy)
        }
    }
}
