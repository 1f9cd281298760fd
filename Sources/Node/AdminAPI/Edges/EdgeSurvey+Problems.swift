import Enrollment
import EventModel
import Membership
import NodeSettings
import Rollouts
import SansIO

/// Which edges need attention. An absent edge keeps the problems of its last contact.
extension EdgeSurvey {
    /// For each problem, the most edges with a finding of their own, and the most that are named in findings or metrics.
    static let maximumFindings: Int = 100
    static let maximumNames: Int = 1_000

    func has(_ kind: EdgeProblem.Kind, _ uri: String) -> Bool {
        guard records[uri]?.revoked == nil else { return false }
        switch kind {
        case .absent: return connected[uri] == nil && !excused.contains(uri)
        case .full: return contact(of: uri)?.health?.full != nil
        case .skewed: return skew(of: uri) != nil
        case .expiring:
            let notice = records[uri] == nil ? RemoteChecks.certificateNotice : lifetime * 3 / 10
            return expiry(of: uri) ?? .max < (now + notice).milliseconds
        case .unrouted: return contact(of: uri)?.unhostedAccounts?.isEmpty == false
        case .behind: return standings[uri]?.isBehind == true
        }
    }

    /// A new leader has no comparison of its own for the first minute.
    private func skew(of uri: String) -> Int64? { clocks[uri].map(\.skew) ?? records[uri]?.skew }

    func problem(_ kind: EdgeProblem.Kind, of uri: String) -> EdgeProblem {
        func text(_ time: Int64) -> String { CivilTime(Timestamp(milliseconds: time)).iso8601 }
        let earlier = connected[uri] == nil ? "at its last contact: " : ""
        let detail: String
        switch kind {
        case .absent:
            let last = contact(of: uri).map { "its last report was at \(text($0.time))" } ?? "it has never reported"
            detail = "the edge is not connected; \(last); waiting events: \(waiting(for: uri))"
        case .full:
            detail = earlier + (contact(of: uri)?.health?.full ?? .other).refusal
        case .skewed:
            let seconds = skew(of: uri) ?? 0
            detail = earlier + "its clock is \(seconds.magnitude) s \(seconds < 0 ? "behind" : "ahead of") this cell's"
        case .expiring:
            let end = expiry(of: uri) ?? 0
            detail =
                "it has not renewed its certificate, which \(end < now.milliseconds ? "expired" : "expires") at \(text(end))"
        case .unrouted:
            let accounts: String = contact(of: uri)?.unhostedAccounts?.joined(separator: ", ") ?? ""
            detail = earlier + "its targets lead to accounts that no cell is known to host: \(accounts)"
        case .behind:
            detail = standings[uri]?.lag.harmless(bytes: 1_024) ?? ""
        }
        return EdgeProblem(kind: kind, detail: detail)
    }

    /// For each kind of problem, the URIs of the edges that have it, in order.
    private var afflicted: [(kind: EdgeProblem.Kind, uris: [String])] {
        let all = uris
        return EdgeProblem.Kind.allCases.map { kind in (kind, all.filter { has(kind, $0) }.sorted()) }
    }

    /// Edges of other CAs may share a name, so theirs is qualified.
    private func name(of uri: String) -> String {
        NodeIdentity(uri: uri).map { records[uri] == nil ? RemoteChecks.name($0) : $0.node } ?? uri
    }

    func findings(of cell: String) -> [Finding] {
        afflicted.flatMap { (kind: EdgeProblem.Kind, uris: [String]) -> [Finding] in
            let findings = uris.prefix(Self.maximumFindings).map { uri -> Finding in
                let isEnrolled = records[uri] != nil
                let failsNow = connected[uri] != nil && (kind == .full || kind == .skewed)
                return Finding(
                    failsNow ? .error : .warning,
                    kind.check(isEnrolled: isEnrolled),
                    NodeIdentity(uri: uri).map(RemoteChecks.name) ?? uri,
                    problem(kind, of: uri).detail,
                    remedy: kind.remedy(for: isEnrolled ? name(of: uri) : nil)
                )
            }
            let rest = uris.dropFirst(Self.maximumFindings).map(name)
            guard !rest.isEmpty else { return findings }
            let names = ShortList.text(rest, limit: Self.maximumNames - Self.maximumFindings)
            let (text, remedy) = ("further edges are \(kind.rawValue): \(names)", "Run `busbar edge list --unhealthy`.")
            return findings + [Finding(.warning, kind.check(isEnrolled: true), cell, text, remedy: remedy)]
        }
    }

    func addMetrics(to page: inout MetricsPage) {
        page.family("busbar_edge_kept_letters")
        let keeping: [String] = uris.filter { records[$0]?.revoked == nil && contact(of: $0)?.keptLetters ?? 0 > 0 }
            .sorted()
        for uri in keeping.prefix(Self.maximumNames) {
            page.sample("busbar_edge_kept_letters", [("edge", name(of: uri))], contact(of: uri)?.keptLetters ?? 0)
        }
        let afflicted = afflicted
        page.family("busbar_edges_unhealthy")
        for (kind, uris) in afflicted {
            page.sample("busbar_edges_unhealthy", [("problem", kind.rawValue)], uris.count)
        }
        page.family("busbar_edge_problem")
        for (kind, uris) in afflicted {
            for uri in uris.prefix(Self.maximumNames) {
                page.sample("busbar_edge_problem", [("edge", name(of: uri)), ("problem", kind.rawValue)], 1)
            }
        }
    }
}

extension EdgeProblem.Kind {
    fileprivate func check(isEnrolled: Bool) -> String {
        switch self {
        case .absent: "edge"
        case .full: "intake"
        case .skewed: "clock"
        case .expiring: isEnrolled ? "enrollment" : "certificate"
        case .unrouted: "edge"
        case .behind: "template"
        }
    }

    /// `edge` is nil unless this cell has enrolled it.
    fileprivate func remedy(for edge: String?) -> String {
        let doctor = edge.map { "`busbar doctor --edge \($0)`" } ?? "`busbar doctor` there"
        return switch self {
        case .absent:
            "Check its power and its network, and run `busbar doctor` there. Revoke it if it is gone for good."
        case .full: "Free disk space on the edge, or repair the targets that its backlog waits for."
        case .skewed: "Set its clock, for example with NTP."
        case .expiring where edge == nil: "Renew it (docs/operations/encryption.md#certificates)."
        case .expiring:
            "Bring it online within enrollment.graceDays after the expiry, or revoke it. If it is online, run \(doctor)."
        case .unrouted: "Correct the account in its template or its rules, and then redrive its kept letters."
        case .behind: "See `busbar fleet status` (docs/operations/fleet.md)."
        }
    }
}

extension EdgeStanding {
    fileprivate var lag: String {
        let reason =
            switch state {
            case .unmanaged: "it has not opted in with uplink.fleet, or runs an earlier release"
            case .waiting: "the rollout has not reached it"
            case .pending: "it has not confirmed the latest revision"
            case .ahead:
                "it has a state that this cell has lost in a restore, and ignores the template until the next apply"
            case .failed, .current: error ?? state.rawValue
            }
        return "it is behind the template \(template): \(reason)"
    }
}

extension EdgeHealth.Resource {
    fileprivate var refusal: String {
        switch self {
        case .disk: "it refuses new events: its disk is full"
        case .journal: "it refuses new events: its journal is at its limit"
        case .queue: "it refuses or evicts events: a backlog for another cell is at its limit"
        case .other: "it refuses new events"
        }
    }
}
