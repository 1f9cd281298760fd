import EventModel
import SansIO
import Trust

/// What an operator can do to a ``FleetPlan``.
package enum FleetChange: Sendable {
    case apply(FleetTemplate, selector: [String: String], canaries: Int)
    case rollback(String, canaries: Int)
    case resume(String)
    case remove(String)
    /// A nil value removes its key. An edge that is only invited is not in the roster yet.
    case edit(edge: String, labels: [String: String?], variables: [String: String?], isInvited: Bool)
    /// Brings back labels that a restore has lost, unless the edge has later ones.
    case restore(edge: String, EdgeLabels)
}

package struct FleetRefusal: Error, CustomStringConvertible {
    package let description: String
    package let status: Int

    package init(_ description: String, status: Int = 409) { (self.description, self.status) = (description, status) }
}

/// The `KEY=VALUE` of labels, variables and selectors.
package enum FleetPairs {
    /// With `mayRemove`, `KEY-` gives a nil value.
    package static func parse(_ texts: [String], mayRemove: Bool) throws(FleetRefusal) -> [String: String?] {
        var pairs: [String: String?] = [:]
        for text in texts {
            let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            let isRemoval = mayRemove && parts.count == 1 && text.hasSuffix("-")
            let key = isRemoval ? String(text.dropLast()) : parts[0]
            guard isRemoval || parts.count == 2, Placeholders.isName(key), !text.utf8.contains(where: { $0 < 0x20 })
            else {
                let rule = "a key has 1 to 64 letters, digits, '.', '_' and '-', and a value no control characters"
                let form = mayRemove ? "KEY=VALUE or KEY-" : "KEY=VALUE"
                throw FleetRefusal("'\(text.prefix(80))' is not \(form); \(rule)", status: 400)
            }
            // Otherwise a variable could name the file of a secret.
            guard !text.contains("${") else { throw FleetRefusal("\(key) cannot contain a placeholder", status: 400) }
            guard pairs.updateValue(isRemoval ? nil : parts[1], forKey: key) == nil else {
                throw FleetRefusal("\(key) is given twice", status: 400)
            }
        }
        return pairs
    }

    package static func texts(_ pairs: [String: String]) -> [String] { pairs.map { "\($0)=\($1)" }.sorted() }
}

extension FleetPlan {
    static let maximumTemplates: Int = 64
    static let maximumEdges: Int = 65_536
    /// Of a selector, and of the labels and variables of an edge together.
    static let maximumPairBytes: Int = 4_096
    /// A serial that is further ahead of the clock, in seconds, does not raise the revisions.
    private static let maximumLead: Int64 = 100 * 365 * 86_400

    /// Makes a change, and returns what it means for the edges. After an error, the plan must be dropped.
    mutating func make(_ change: FleetChange, _ roster: FleetRoster) throws(FleetRefusal) -> FleetPreview {
        let before = self
        var started: String?
        switch change {
        case .apply(let template, let selector, let canaries):
            started = try start(Revision(template, selector: selector), canaries: canaries, roster)
        case .rollback(let name, let canaries):
            guard let former = try rollout(name).former.flatMap({ revisions[$0] }) else {
                throw FleetRefusal("\(name) has no earlier revision that was rolled out; apply a corrected template")
            }
            started = try start(former, canaries: canaries, roster)
        case .resume(let name):
            guard try rollout(name).error != nil else { throw FleetRefusal("the rollout of \(name) is not stopped") }
            let failed = edges.keys.filter {
                standing(of: $0).map { ($0.template, $0.state) == (name, .failed) } == true
            }
            rollouts[name]?.excused = Set(failed)
            rollouts[name]?.error = nil
        case .remove(let name):
            _ = try rollout(name)
            rollouts[name] = nil
        case .edit(let name, let labels, let variables, let isInvited):
            guard isInvited || roster.accounts[name] != nil || edges[name] != nil else {
                throw FleetRefusal("this cell has not enrolled an edge \(name.prefix(80))", status: 404)
            }
            try edit(name, labels: labels, variables: variables, now: roster.now)
        case .restore(let name, let lost):
            guard lost.edited > edges[name]?.edited ?? -1 else { break }
            edges[name, default: Edge()].labels = lost.labels
            edges[name]?.variables = lost.variables
            edges[name]?.edited = lost.edited
        }
        try select()
        var preview = try FleetPreview(from: before, to: self, roster)
        if case .apply(let template, _, _) = change {
            preview.warnings = TemplateAdvice(template).warnings + preview.warnings
        }
        if let started {
            if preview.edges == 0 { try checkWithoutEdge(started) }
            // If nothing changes for any edge, each may be a canary.
            if preview.unaffected.count < preview.edges { rollouts[started]?.unaffected = preview.unaffected }
            preview.revision = rollouts[started]?.revision
        }
        return preview
    }

    package func rollout(_ name: String) throws(FleetRefusal) -> Rollout {
        guard let rollout = rollouts[name] else {
            throw FleetRefusal("there is no template \(name.prefix(80)); `busbar fleet status` lists them", status: 404)
        }
        return rollout
    }

    /// Returns the name of the template, or nil if its edges have this content already.
    private mutating func start(_ revision: Revision, canaries: Int, _ roster: FleetRoster) throws(FleetRefusal)
        -> String?
    {
        let (name, last) = (revision.template.name, rollouts[revision.template.name])
        guard !revision.selector.isEmpty, Self.size(of: revision.selector) <= Self.maximumPairBytes else {
            throw FleetRefusal("a selector has at least one label and at most 4096 bytes", status: 400)
        }
        guard (1...1_000).contains(canaries) else { throw FleetRefusal("there are 1 to 1000 canaries", status: 400) }
        guard last != nil || rollouts.count < Self.maximumTemplates else {
            throw FleetRefusal("a cell has at most \(Self.maximumTemplates) templates")
        }
        let present = last.flatMap { revisions[$0.revision] }
        let isSame =
            present?.template == revision.template && present?.selector.hasSameTexts(as: revision.selector) == true
        let needsRepair = { [self] (edge: String) in
            standing(of: edge).map { $0.template == name && [.failed, .ahead].contains($0.state) } == true
        }
        if isSame, last?.error == nil, last?.canaries == canaries, !roster.accounts.keys.contains(where: needsRepair) {
            return nil
        }
        let reported = roster.accounts.keys.compactMap { (roster.statuses[$0] ?? edges[$0]?.status)?.serial }
        stamp = max(stamp + 1, roster.now, (reported.filter { $0 < roster.now + Self.maximumLead }.max() ?? 0) + 1)
        revisions[stamp] = revision
        // Repeating a revision must not make a rollback lose the one before it.
        let former = last?.isComplete == true && !(isSame && last?.former != nil) ? last?.revision : last?.former
        rollouts[name] = Rollout(revision: stamp, former: former, canaries: canaries)
        return name
    }

    private mutating func edit(_ name: String, labels: [String: String?], variables: [String: String?], now: Int64)
        throws(FleetRefusal)
    {
        guard Placeholders.isName(name) else { throw FleetRefusal("that is no name of an edge", status: 400) }
        var edge = edges[name] ?? Edge()
        for (key, value) in labels { edge.labels[key] = value }
        for (key, value) in variables { edge.variables[key] = value }
        guard Self.size(of: edge.labels) + Self.size(of: edge.variables) <= Self.maximumPairBytes else {
            throw FleetRefusal("the labels and variables of an edge have at most \(Self.maximumPairBytes) bytes")
        }
        guard edge != edges[name] ?? Edge() else { return }
        // An edge without labels keeps its row, so that no other node brings the former ones back.
        edge.edited = max(now * 1_000, edge.edited + 1)
        edges[name] = edge
        guard edges.count <= Self.maximumEdges else { throw FleetRefusal("too many names have labels or variables") }
    }

    /// Checks a template as far as possible before its first edge is enrolled.
    private func checkWithoutEdge(_ name: String) throws(FleetRefusal) {
        guard let revision = revisions[try rollout(name).revision], let account = AccountID("111122223333") else {
            return
        }
        let edge = EdgeFacts(name: "any-edge", accounts: [account], labels: revision.selector)
        do { try revision.template.check(for: edge) } catch {
            // An error that names the edge is about what a real one may have.
            guard !error.message.split(whereSeparator: { " :".contains($0) }).contains("any-edge") else { return }
            throw FleetRefusal("template \(name), \(error)", status: 400)
        }
    }

    private static func size(of pairs: [String: String]) -> Int {
        pairs.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count + 2 }
    }
}
