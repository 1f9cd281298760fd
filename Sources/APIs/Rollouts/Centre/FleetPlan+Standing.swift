/// How an edge relates to the latest revision of its template.
package struct EdgeStanding: Equatable, Sendable {
    package enum State: String, Codable, CaseIterable, Sendable {
        /// It has applied the revision.
        case current
        /// It has been given the revision, and has not reported the outcome.
        case pending
        /// The rollout has not reached it.
        case waiting
        case failed
        /// It has not opted in, or runs an earlier release.
        case unmanaged
        /// It has a state that the cell has lost in a restore, and keeps it until the next `apply`.
        case ahead
    }

    package var template: String
    package var state: State
    /// The revision that it has been given.
    package var revision: Int64?
    package var error: String?
    /// The resources that left the template but were not deleted.
    package var kept: [String] = []

    /// An edge that is ahead counts too, because it no longer follows its template.
    package var isBehind: Bool { state != .current }
}

extension FleetPlan {
    /// Nil if no template selects the edge.
    package func standing(of name: String) -> EdgeStanding? { template(of: name).map { standing(of: name, in: $0) } }

    func standing(of name: String, in template: String) -> EdgeStanding {
        let (edge, latest) = (edges[name] ?? Edge(), rollouts[template]?.revision ?? 0)
        var standing = EdgeStanding(template: template, state: .waiting, revision: edge.assignment?.revision)
        standing.kept = edge.status?.kept ?? []
        if edge.status?.outcome == .unmanaged {
            (standing.state, standing.revision) = (.unmanaged, nil)
        } else if edge.isAhead(of: latest, edge.status) {
            (standing.state, standing.revision) = (.ahead, nil)
        } else if let assignment = edge.assignment {
            let status = edge.status.flatMap { $0.serial == assignment.serial ? $0 : nil }
            standing.error = assignment.problem ?? status?.failure
            if edge.isAhead(of: assignment.revision, edge.status) { standing.revision = nil }
            if assignment.revision == latest {
                standing.state = standing.error != nil ? .failed : status == nil ? .pending : .current
            }
        }
        return standing
    }
}

extension FleetStatus {
    fileprivate var failure: String? {
        guard outcome != .applied else {
            return unknownAccounts?.first.map { "a target leads to account \($0), which no cell is known to host" }
        }
        let cause = outcome == .failed && error != nil ? nil : outcome.rawValue
        return [cause, line.map { "line \($0)" }, error].compactMap { $0 }.joined(separator: ": ")
    }
}
