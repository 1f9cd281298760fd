import Advice
import EventModel

/// What a change of the plan means for the enrolled edges.
package struct FleetPreview: Sendable {
    /// Edges that change in the same way.
    package struct Group: Sendable {
        package var edges: [String]
        /// The diff of the first edge. Those of the others differ at most in their values.
        package var lines: [String]
    }

    /// The revision that the change has made.
    package var revision: Int64?
    /// How many edges get another revision, or the same one with other values.
    package var edges: Int = 0
    package var groups: [Group] = []
    /// The edges for which that changes nothing.
    package var unaffected: Set<String> = []
    /// The edges that no template selects any more.
    package var released: [String] = []
    /// The edges that give up a state which the cell has lost in a restore, so that their diff is incomplete.
    package var ahead: [String] = []
    /// How many edges were neither checked nor compared, so that the response comes in time.
    package var unchecked: Int = 0
    /// The ARNs of some targets, with the lines of their rules.
    var destinations: [String: Int?] = [:]
    /// The ARNs of the same targets and of their dead-letter queues.
    package var targetARNs: Set<String> = []
    /// The ``TemplateAdvice`` on an applied template, and on the values of the edges that were checked.
    package var warnings: [String] = []

    /// The bytes of templates that one preview renders.
    private static let budget: Int = 8 << 20
    private static let maximumDestinations: Int = 2_000
    private static let maximumGroups: Int = 20
    private static let maximumLines: Int = 5_000

    /// Throws if the result is invalid for an edge.
    init(from old: FleetPlan, to new: FleetPlan, _ roster: FleetRoster) throws(FleetRefusal) {
        var budget = Self.budget
        var places: [[String]: Int] = [:]
        var advice: [Int64: TemplateAdvice] = [:]
        let names = roster.accounts.keys.sorted()
        for name in names.filter(roster.isReachable) + names.filter({ !roster.isReachable($0) }) {
            let was = old.template(of: name).flatMap { old.rollouts[$0]?.revision }
            guard let number = new.template(of: name).flatMap({ new.rollouts[$0]?.revision }),
                let revision = new.revisions[number]
            else {
                if was != nil { released.append(name) }
                continue
            }
            let (facts, edge) = (new.facts(of: name, roster), old.edges[name] ?? FleetPlan.Edge())
            guard number != was || facts != old.facts(of: name, roster) else { continue }
            let status = roster.statuses[name] ?? edge.status
            edges += 1
            if edge.isAhead(of: edge.assignment?.revision ?? was ?? 0, status), !edge.isAhead(of: number, status) {
                ahead.append(name)
            }
            guard budget > 0 else {
                unchecked += 1
                continue
            }
            budget -= revision.bytes + (edge.assignment.flatMap { old.revisions[$0.revision]?.bytes } ?? 0)
            let state: EdgeState
            do { state = try revision.template.check(for: facts) } catch {
                throw FleetRefusal("template \(revision.template.name), \(error) (for the edge \(name))", status: 400)
            }
            let own: TemplateAdvice = advice[number] ?? TemplateAdvice(revision.template)
            advice[number] = own
            warn(of: own.warnings(for: facts), in: revision.template, at: name)
            for rule in state.resources where destinations.count < Self.maximumDestinations {
                if targetARNs.count < Self.maximumDestinations { targetARNs.formUnion(rule.targetARNs) }
                for arn in (rule.fields["Targets"]?.array ?? []).compactMap({ $0.object?["Arn"]?.string }) {
                    destinations[arn] = rule.line
                }
            }
            if status?.outcome == .unmanaged || status?.outcome == .applied && status?.digest == state.digest {
                unaffected.insert(name)
            }
            let changes = state.diff(from: edge.assignment.flatMap(old.state) ?? EdgeState())
            guard !changes.isEmpty else { continue }
            // Names may contain placeholders, so only the actions and kinds count.
            let shape = changes.map { "\($0.action.rawValue)\($0.subject.prefix { $0 != " " }) \($0.details.count)" }
            if let place = places[shape] ?? (groups.count > Self.maximumGroups ? Self.maximumGroups : nil) {
                groups[place].edges.append(name)
            } else {
                var lines = groups.count < Self.maximumGroups ? changes.flatMap(\.lines) : ["(other changes)"]
                if lines.count > Self.maximumLines { lines[Self.maximumLines...] = ["(more changes)"] }
                places[shape] = groups.count
                groups.append(Group(edges: [name], lines: lines))
            }
        }
    }

    /// Names only the first edge to which a warning applies.
    private mutating func warn(of found: [String], in template: FleetTemplate, at edge: String) {
        for text in found where warnings.count < Advice.maximumCount {
            let warning: String = "template \(template.name), \(text)"
            if !warnings.contains(where: { $0.utf8.starts(with: warning.utf8) }) {
                warnings.append("\(warning) (for the edge \(edge))")
            }
        }
    }
}
