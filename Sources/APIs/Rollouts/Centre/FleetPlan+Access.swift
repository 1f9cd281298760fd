import AccessReview
import SansIO

extension FleetPlan {
    /// What a change of its labels or variables does to the access on an edge. It names none of it, so each gain needs consent.
    package func access(on edge: String, after change: FleetChange, _ roster: FleetRoster) throws(FleetRefusal)
        -> AccessChange
    {
        var next: FleetPlan = self
        _ = try next.make(change, roster)
        let later: [EdgeAccess] = next.resources(of: edge, roster)
        // A Deny that goes with its resource opens nothing.
        let staying: Set<TextKey> = Set(later.map { TextKey($0.title) })
        let before: [AccessEntry] = resources(of: edge, roster).flatMap(\.entries).filter {
            !$0.kind.restricts || staying.contains(TextKey($0.holder))
        }
        return AccessChange(before: Set(before), after: Set(later.flatMap(\.entries)), request: .replacingAll)
    }

    /// Those of each revision that an enrolled edge may get. Until a rollout is complete, that can be an earlier one.
    private func resources(of edge: String, _ roster: FleetRoster) -> [EdgeAccess] {
        guard roster.accounts[edge] != nil, let name = template(of: edge), let rollout = rollouts[name] else {
            return []
        }
        let earlier: [Int64?] = rollout.isComplete ? [] : [rollout.former, edges[edge]?.assignment?.revision]
        let facts: EdgeFacts = facts(of: edge, roster)
        return ([rollout.revision] + earlier.compactMap(\.self)).flatMap { number -> [EdgeAccess] in
            // An edge gets nothing of a revision that cannot be filled in for it.
            guard let template = revisions[number]?.template, template.name == name,
                case .success(let state) = Result(catching: { try template.render(for: facts) })
            else { return [] }
            return state.resources.map(EdgeAccess.init)
        }
    }
}
