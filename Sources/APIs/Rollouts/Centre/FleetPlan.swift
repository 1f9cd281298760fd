import EventModel
import SansIO

/// Which edge shall have which revision of which template. A value without I/O, so that it can change beside the shard.
package struct FleetPlan: Sendable {
    /// A template with its selector. It never changes.
    package struct Revision: Sendable {
        package let template: FleetTemplate
        package let selector: [String: String]
        /// The size of the template, as a measure of the work to render it.
        let bytes: Int

        init(_ template: FleetTemplate, selector: [String: String]) {
            (self.template, self.selector, bytes) = (template, selector, template.content.bytes.count)
        }

        func selects(_ labels: [String: String]) -> Bool {
            selector.allSatisfy { labels[$0.key].hasSameTexts(as: $0.value) }
        }
    }

    /// The way of a template's latest revision to its edges.
    package struct Rollout: Equatable, Sendable {
        package var revision: Int64
        /// The last revision before it whose rollout was completed.
        package var former: Int64?
        var canaries: Int
        /// How many edges may have the revision by the end of the present wave. Zero while it is at its canaries.
        var quota: Int = 0
        var isComplete: Bool = false
        /// The failure that has stopped it.
        package var error: String?
        /// The edges whose failure the operator has accepted.
        var excused: Set<String> = []
        /// The edges for which the revision changes nothing, so that their success would prove nothing.
        var unaffected: Set<String> = []

        package var phase: RolloutPhase {
            error != nil ? .stopped : isComplete ? .complete : quota == 0 ? .canaries : .waves
        }
    }

    /// A revision as one edge gets it.
    struct Assignment: Equatable, Sendable {
        var revision: Int64
        var serial: Int64
        /// What it was rendered with, so that a serial always stands for the same state.
        var facts: EdgeFacts
        /// Seconds since 1970.
        var time: Int64
        var digest: String = ""
        /// Why it cannot be rendered for this edge.
        var problem: String?
    }

    package struct Edge: Equatable, Sendable {
        @TextKeys package var labels: [String: String] = [:]
        @TextKeys package var variables: [String: String] = [:]
        /// See `EdgeLabels.edited`.
        var edited: Int64 = 0
        var assignment: Assignment?
        var status: FleetStatus?
        /// The rising serials that the edge may have from this plan. Any other is from the time that a restore has lost.
        var serials: [Int64] = []

        /// Whether the edge has a state that this plan does not know, and that is newer than a revision.
        func isAhead(of revision: Int64, _ status: FleetStatus?) -> Bool {
            guard let status, status.serial > revision else { return false }
            return !serials.contains(status.serial)
        }
    }

    package internal(set) var rollouts: [String: Rollout] = [:]
    package internal(set) var revisions: [Int64: Revision] = [:]
    package internal(set) var edges: [String: Edge] = [:]
    /// The highest number that a revision or a serial has had.
    var stamp: Int64 = 0
    /// The template of each edge, so that the shard never evaluates selectors.
    private var selection: [String: String] = [:]

    package init() {}

    func template(of edge: String) -> String? { selection[edge] }

    /// Gives each edge the template with the highest priority among those that select it. Throws at a tie.
    mutating func select() throws(FleetRefusal) {
        let ranked = rollouts.values.compactMap { revisions[$0.revision] }.sorted {
            ($1.template.priority, $0.template.name) < ($0.template.priority, $1.template.name)
        }
        selection = [:]
        for name in edges.keys.sorted() {
            let labels = edges[name]?.labels ?? [:]
            let found = ranked.filter { $0.selects(labels) }.prefix(2).map(\.template)
            if found.count == 2, found[0].priority == found[1].priority {
                throw FleetRefusal(
                    "\(found[0].name) and \(found[1].name) would both select \(name) with the same priority; "
                        + "give one a higher `priority`"
                )
            }
            selection[name] = found.first?.name
        }
    }

    func facts(of name: String, _ roster: FleetRoster) -> EdgeFacts {
        let (edge, accounts) = (edges[name] ?? Edge(), roster.accounts[name] ?? [])
        return EdgeFacts(name: name, accounts: accounts, labels: edge.labels, variables: edge.variables)
    }

    /// What an edge shall fetch. `status` is its last report, which may not be stored yet.
    func assignment(of name: String, _ status: FleetStatus?) -> Assignment? {
        guard let edge = edges[name], let assignment = edge.assignment, assignment.problem == nil,
            !edge.isAhead(of: assignment.revision, status ?? edge.status)
        else { return nil }
        return assignment
    }

    func state(of assignment: Assignment) -> EdgeState? {
        try? revisions[assignment.revision]?.template.render(for: assignment.facts)
    }
}

package enum RolloutPhase: String, Codable, CaseIterable, Sendable {
    case canaries, waves, stopped, complete
}

/// What the cell knows about its edges at one moment.
package struct FleetRoster: Sendable {
    /// Of each edge that is enrolled and not revoked.
    package var accounts: [String: [AccountID]]
    package var connected: Set<String>
    /// The last reports to this leader.
    var statuses: [String: FleetStatus] = [:]
    /// Seconds since 1970.
    var now: Int64 = 0
    /// True for a while after a start or failover, when edges that seem offline may be about to reconnect.
    var isSettling: Bool = false

    package init(accounts: [String: [AccountID]], connected: Set<String>) {
        (self.accounts, self.connected) = (accounts, connected)
    }

    /// Whether an edge would fetch a state now.
    func isReachable(_ name: String) -> Bool {
        connected.contains(name) && statuses[name].map { $0.outcome != .unmanaged } == true
    }
}
