import Consensus
import Replication
import StorePorts

/// Checks what a member knows of its cell.
package struct CellChecks {
    package let status: CellStatus
    package let cell: String
    /// Whether a cell of one member is a single node by intent.
    private let mayBeAlone: Bool

    package init(status: CellStatus, cell: String, mayBeAlone: Bool = false) {
        (self.status, self.cell, self.mayBeAlone) = (status, cell, mayBeAlone)
    }

    package var findings: [Finding] { ownFindings + (status.isActive ? leaderFindings : []) }

    /// Compares `cell.members` of the file with the actual members.
    package func check(configured: [String]?) -> [Finding] {
        let actual = status.members.map(\.member).sorted { $0.name < $1.name }
        guard let configured, actual.count > 1, configured != actual.map({ "\($0.name) \($0.endpoint)" }) else {
            return []
        }
        let mapping = actual.map { "\($0.name): \"\($0.endpoint)\"" }.joined(separator: ", ")
        let problem = "cell.members in its configuration does not name the present members"
        return [Finding(.warning, "members", status.node, problem, remedy: "Write members: {\(mapping)}")]
    }

    /// Nil unless that member is refused for its version.
    package func outdatedFinding(of name: String) -> Finding? {
        guard status.members.contains(where: { $0.member.name == name && $0.isOutdated }) else { return nil }
        return Finding(
            .error,
            "member",
            name,
            "it \(StoreMark.outdatedMember)",
            remedy: "See docs/operations/upgrades.md."
        )
    }

    private var ownFindings: [Finding] {
        var findings = status.problems.map { Self.finding($0, of: status.node) }
        guard status.members.contains(where: { $0.member.name == status.node }) else {
            let problem = "it takes no part in the cell: \(status.obstacle ?? "it is starting, or was removed")"
            let remedy =
                "Start all members of a new cell. To add it to a running cell, see docs/operations/high-availability.md."
            return findings + [Finding(.error, "member", status.node, problem, remedy: remedy)]
        }
        for other in status.awaitedMembers {
            guard let progress = other.catchUp else { continue }
            let problem: String = "it is elected, but cannot serve while \(other.member.name) \(progress.text)"
            let remedy: String = Self.remedy(for: progress, of: other.member.name)
            findings.append(Finding(.error, "leader", status.node, problem, remedy: remedy))
        }
        if status.active == nil, status.awaitedMembers.isEmpty {
            let own: CatchUpProgress? = status.members.first { $0.member.name == status.node }?.catchUp
            let remedy: String =
                own.map { Self.remedy(for: $0, of: status.node) }
                ?? "Start a majority of the members. If they run, check the network, and that none has revoked this node."
            findings.append(
                Finding(.error, "leader", status.node, "it knows no leader, so it cannot serve", remedy: remedy)
            )
        }
        return findings
    }

    private var leaderFindings: [Finding] {
        var findings: [Finding] = []
        for other in status.members where !other.isActive {
            let name = other.member.name
            if let finding = outdatedFinding(of: name) {
                findings.append(finding)
            } else if let progress = other.catchUp, other.member.votes || progress.stage == .space,
                status.trouble(of: other) == progress.text
            {
                findings.append(Self.finding(progress, of: name))
            } else if !other.member.votes {
                findings.append(
                    Finding(
                        .warning,
                        "member",
                        name,
                        "it is joining, and does not vote yet",
                        remedy: "Wait. `busbar cell status` shows its progress."
                    )
                )
            } else if let trouble = status.trouble(of: other) {
                findings.append(Finding(.error, "member", name, "it \(trouble)", remedy: Self.memberRemedy))
            }
        }
        if let spare = status.spareMembers, spare <= 0, !mayBeAlone || status.members.count > 1 {
            let isSmall = status.members.count { $0.member.votes } < 3
            let remedy =
                isSmall
                ? "Add a member with `busbar cell invite`." : "Bring the other members back before any maintenance."
            findings.append(
                Finding(
                    isSmall ? .warning : .error,
                    "quorum",
                    cell,
                    "the cell cannot lose another member",
                    remedy: remedy
                )
            )
        }
        return findings
    }

    package static let memberRemedy: String =
        "Check its process, disk and network. If its machine is lost, replace it (docs/operations/high-availability.md)."

    private static func finding(_ progress: CatchUpProgress, of node: String) -> Finding {
        let remedy: String = remedy(for: progress, of: node)
        return Finding(
            progress.stage == .space ? .error : .warning,
            "member",
            node,
            "it \(progress.text)",
            remedy: remedy
        )
    }

    private static func remedy(for progress: CatchUpProgress, of node: String) -> String {
        progress.stage == .space
            ? "Free that much space in the data directory of \(node), or enlarge its disk. It continues by itself."
            : "Wait, and stop no other member. `busbar cell status` shows the progress."
    }

    private static func finding(_ problem: MemberProblem, of node: String) -> Finding {
        let cause = problem.cause
        return Finding(
            cause.isPlanned ? .warning : .error,
            cause.rawValue,
            node,
            "it is unfit to lead: \(problem.text)",
            remedy: problem.remedy
        )
    }
}
