import AdminAPI
import Foundation
import NIOCore
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import SansIO
import TLS

/// `busbar doctor` on a member: each member examines itself, and the one that was asked compares their reports. It needs no leader.
/// Belongs to the shard.
final class MemberDoctor {
    private struct Report: Codable, Sendable {
        var diagnosis: Diagnosis
        var facts: MemberFacts
    }

    /// Where a member asks another one for its report.
    static let path: String = "/cell/v1/doctor"
    private static let timeout: Duration = .seconds(15)

    /// Nil unless this member leads.
    var leading: (core: NodeCore, joins: JoinService, placement: LeaderReturn)?
    /// The certificates of all listeners.
    var certificates: [CertificateStore] = []

    private let setup: CellSetup
    private let links: any PeerLinkPort
    private let gate: AdminGate
    private let state: CellStateEndpoints
    private let file: String?
    private let run: SharedRun<Report> = SharedRun()

    init(_ setup: CellSetup, links: any PeerLinkPort, gate: AdminGate, state: CellStateEndpoints, file: String?) {
        (self.setup, self.links, self.gate, self.state, self.file) = (setup, links, gate, state, file)
    }

    /// Answers `GET /doctor`.
    func answer(_: NoInput, _ reply: AdminReply<Diagnosis>) {
        let (others, own, cell) = (setup.others, setup.configuration.node, setup.configuration.cell)
        var (diagnosis, facts, left) = (Diagnosis(), [String: MemberFacts](), others.count + 1)
        var failures: [Finding] = []
        let checks = CellChecks(status: setup.board.status, cell: cell)
        let take = { (name: String, report: Report?) in
            if let report { diagnosis.add(report.diagnosis) }
            facts[name] = report?.facts
            left -= 1
            guard left == 0 else { return }
            // The leader may have said the same, without the reason.
            diagnosis.findings.removeAll { found in
                failures.contains { $0.check == found.check && $0.subject == found.subject }
            }
            diagnosis.findings += failures + MemberFacts.compare(facts, cell: cell)
            reply.send(diagnosis.sorted)
        }
        run.join({ take(own, $0) }, start: examine)
        for other in others {
            links.exchange([], path: Self.path, with: other.address, timeout: Self.timeout) { result in
                let report = try? JSONDecoder().decode(Report.self, from: Data(result.get().body))
                if report == nil {
                    failures.append(checks.outdatedFinding(of: other.name) ?? Self.finding(of: other, result))
                }
                take(other.name, report)
            }
        }
    }

    /// Answers another member. The caller has checked its certificate.
    func report(_ reply: any HTTPReply) {
        let send = { (report: Report) in
            let body = try? JSONEncoder().encode(report)
            reply.send(body.map { HTTPResponse(status: 200, body: [UInt8]($0)) } ?? HTTPResponse(status: 500))
        }
        run.join(send, start: examine)
    }

    /// Why a member has sent no report.
    private static func finding(of other: MemberHistories.Other, _ result: Result<PeerReply, PeerLinkError>) -> Finding
    {
        switch result {
        case .failure(let error):
            Finding(
                .error,
                "member",
                other.name,
                "it is unreachable at \(other.address.endpoint): \(error.message)",
                remedy: CellChecks.memberRemedy
            )
        case .success(let reply) where reply.status == 403:
            Finding(
                .error,
                "member",
                other.name,
                "it does not know this node as a member",
                remedy: "Run `busbar doctor` there. One of the two was removed, or has lost its data."
            )
        case .success(let reply) where reply.status == 503:
            Finding(
                .error,
                "member",
                other.name,
                "it cannot take part in the cell: \(String(decoding: reply.body, as: UTF8.self))",
                remedy: "Run `busbar doctor` there."
            )
        case .success:
            Finding(
                .warning,
                "version",
                other.name,
                "it runs another version, and cannot be examined",
                remedy: "Complete the upgrade (docs/operations/high-availability.md)."
            )
        }
    }

    private func examine(completion: @escaping (Report) -> Void) {
        let node = NodeChecks(
            configuration: setup.configuration,
            file: file,
            certificates: certificates,
            integrity: setup.integrity,
            lastReload: state.lastReport,
            vocabulary: setup.configuration.vocabulary
        )
        SideWork(eventLoop: setup.shard).run { [setup, gate] () -> Report in
            let (findings, written) = node.run(now: .system)
            let remembers = setup.configuration.remembersMembers
            let cell = CellChecks(status: setup.board.status, cell: setup.configuration.cell, mayBeAlone: remembers)
            let all =
                findings + cell.findings + cell.check(configured: remembers ? nil : written?.cellMembers?.configured)
            return Report(
                diagnosis: Diagnosis(nodes: [setup.configuration.node], findings: all),
                facts: MemberFacts(
                    users: gate.accessInForce.users ?? [],
                    held: gate.heldSecrets() ?? HeldSecrets(),
                    roots: setup.certificates.authorities,
                    settings: written?.settings,
                    enrollment: written?.cluster?.enrollment
                )
            )
        } then: { [self] report in
            checkState { [self] findings in
                var diagnosis = report.diagnosis
                diagnosis.findings += findings + joinFindings + (leading?.placement.findings ?? [])
                diagnosis.findings += setup.keys.findings(of: setup.configuration.node)
                diagnosis.findings += setup.backupAccess.findings(of: setup.configuration.node)
                let finish = { (diagnosis: Diagnosis) in completion(Report(diagnosis: diagnosis, facts: report.facts)) }
                guard let core = leading?.core else { return finish(diagnosis) }
                core.diagnose(adding: diagnosis, completion: finish)
            }
        }
    }

    /// Compares this member's files with the replicated state.
    private func checkState(completion: @escaping ([Finding]) -> Void) {
        state.withState { [node = setup.configuration.node] state -> [Finding] in
            let remedy =
                "The cell's value is in effect. Make the file agree, or submit it with `busbar config reload --overwrite` there."
            let earlier: [String] = state.earlierEdits.compactMap(\.entry)
            let confirm: String =
                "The file is an earlier version, so the cell's value stays, without the grants that the file lacks. To apply the file, run \(ReloadRefusal.confirmation) there."
            let differences: [Finding] = state.differences.map { line in
                let isEarlier: Bool = earlier.contains { line.hasPrefix($0 + ":") }
                return Finding(.warning, "settings", node, line, remedy: isEarlier ? confirm : remedy)
            }
            return differences
                + state.writeFailures.map {
                    Finding(.warning, "configuration", node, $0, remedy: "Let the user of the node write the file.")
                }
        } then: { [node = setup.configuration.node] result in
            switch result {
            case .success(let findings): completion(findings)
            case .failure(let error):
                completion([
                    Finding(
                        .warning,
                        "settings",
                        node,
                        "its settings cannot be compared: \(error)",
                        remedy: "Run the command again."
                    )
                ])
            }
        }
    }

    private var joinFindings: [Finding] {
        (leading?.joins.admissions.awaited ?? []).map { awaited in
            Finding(
                .warning,
                "join",
                awaited.node,
                "it has used a token, but is not added: \(awaited.obstacle)",
                remedy: "Start it, and let the members reach its peer port."
            )
        }
    }
}
