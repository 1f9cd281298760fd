extension FleetPlan {
    /// How many seconds an edge without an outcome holds up a rollout: a canary or a connected edge, and any other.
    static let patience: (long: Int64, short: Int64) = (600, 30)
    private static let waveGrowth: Int = 4
    private static let maximumSerials: Int = 16

    /// Bounds the rows that one step writes, and the bytes that it renders.
    private struct Budget {
        var rows: Int = 200
        var bytes: Int = 2 << 20

        var isSpent: Bool { rows <= 0 || bytes <= 0 }
    }

    /// Takes in the reports, and moves each rollout on. Returns whether work is left for another step.
    mutating func advance(_ roster: FleetRoster) -> Bool {
        var budget = Budget()
        var members: [String: [String]] = [:]
        for name in edges.keys.sorted() {
            // No edge is given anything while a failure may be among the reports that are left.
            guard !budget.isSpent else { return true }
            guard roster.accounts[name] != nil, let template = template(of: name) else {
                assign(nil, to: name, roster, &budget)
                continue
            }
            members[template, default: []].append(name)
            guard let status = roster.statuses[name], status != edges[name]?.status else { continue }
            edges[name]?.status = status
            budget.rows -= 1
        }
        for template in rollouts.keys.sorted() {
            let names = members[template] ?? []
            let admitted = Set(steer(template, names, roster))
            guard let rollout = rollouts[template] else { continue }
            // Connected edges come first, because their backlog may be waiting.
            for name in names.filter(roster.isReachable) + names.filter({ !roster.isReachable($0) }) {
                guard !budget.isSpent else { return true }
                let isDue = rollout.isComplete || admitted.contains(name)
                let revision = isDue ? rollout.revision : interim(for: name, in: template, roster)
                assign(revision, to: name, roster, &budget)
            }
        }
        let used = rollouts.values.flatMap { [$0.revision, $0.former] } + edges.values.map { $0.assignment?.revision }
        for number in Set(revisions.keys).subtracting(used.compactMap { $0 }) { revisions[number] = nil }
        return false
    }

    /// Changes the phase of a rollout, and returns the edges that it reaches next.
    private mutating func steer(_ template: String, _ names: [String], _ roster: FleetRoster) -> [String] {
        guard var rollout = rollouts[template], !rollout.isComplete, rollout.error == nil else { return [] }
        defer { rollouts[template] = rollout }
        // The affected edges may have been revoked or relabelled since.
        if names.allSatisfy(rollout.unaffected.contains) { rollout.unaffected = [] }
        var (reached, succeeded, awaited, absent) = (0, 0, 0, 0)
        var (suspects, others): ([String], [String]) = ([], [])
        // To resume says that these accounts are still to come. Otherwise, no canary could ever succeed.
        let expected: Set<String> = Set(rollout.excused.flatMap { edges[$0]?.status?.unknownAccounts ?? [] })
        for name in names {
            let (standing, assignment) = (standing(of: name, in: template), edges[name]?.assignment)
            switch standing.state {
            case .unmanaged, .ahead: continue
            case .waiting where !roster.isReachable(name): absent += 1
            case .waiting where rollout.unaffected.contains(name): continue
            case .waiting: if standing.error == nil { others.append(name) } else { suspects.append(name) }
            case .current: succeeded += 1
            case .pending:
                // A canary may be offline because of the revision, so it is not replaced at once.
                let isLong = rollout.quota == 0 || roster.connected.contains(name)
                let age = abs(roster.now - (assignment?.time ?? 0))
                if age < (isLong ? Self.patience.long : Self.patience.short) { awaited += 1 }
            case .failed where assignment?.problem == nil && edges[name]?.status?.lacksOnly(expected) == true:
                succeeded += 1
            case .failed where assignment?.problem != nil || rollout.excused.contains(name): break
            case .failed:
                rollout.error = "\(name): \(standing.error ?? "")"
                return []
            }
            if standing.state != .waiting { reached += 1 }
        }
        // Edges that the last revision has broken have least to lose, and most to gain.
        let candidates = suspects + others
        if rollout.quota == 0 {
            guard awaited == 0, succeeded >= (candidates.isEmpty ? 1 : rollout.canaries) else {
                return Array(candidates.prefix(max(0, rollout.canaries - succeeded - awaited)))
            }
            rollout.quota = reached
        }
        if awaited == 0, candidates.isEmpty, absent == 0 || !roster.isSettling {
            (rollout.isComplete, rollout.excused, rollout.unaffected) = (true, [], [])
        } else if awaited == 0, reached >= rollout.quota {
            rollout.quota = reached * Self.waveGrowth
        }
        return Array(candidates.prefix(max(0, rollout.quota - reached)))
    }

    /// The revision of an edge while the rollout of its template is not complete.
    private func interim(for name: String, in template: String, _ roster: FleetRoster) -> Int64? {
        guard let edge = edges[name], let rollout = rollouts[template] else { return nil }
        if let held = edge.assignment, revisions[held.revision]?.template.name == template {
            let isProven = held.revision <= rollout.former ?? 0
            let isUnderWay = held.revision == rollout.revision && rollout.error == nil
            let hasIt = edge.serials.contains { $0 == edge.status?.serial && $0 >= held.revision }
            // An edge that went offline before it fetched a revision must not get it after that has failed elsewhere.
            if isProven || isUnderWay || hasIt || roster.connected.contains(name) { return held.revision }
        }
        return rollout.former.flatMap { revisions[$0]?.selects(edge.labels) == true ? $0 : nil }
    }

    private mutating func assign(_ number: Int64?, to name: String, _ roster: FleetRoster, _ budget: inout Budget) {
        guard number != nil || edges[name]?.assignment != nil else { return }
        let facts = facts(of: name, roster)
        guard var edge = edges[name], edge.assignment?.revision != number || edge.assignment?.facts ?? facts != facts
        else { return }
        budget.rows -= 1
        edge.assignment = nil
        if let number, let revision = revisions[number] {
            budget.bytes -= revision.bytes
            let serial = max(number, roster.now, (edge.serials.last ?? 0) + 1)
            var assignment = Assignment(revision: number, serial: serial, facts: facts, time: roster.now)
            do { assignment.digest = try revision.template.render(for: facts).digest } catch {
                assignment.problem = "\(error)"
            }
            let known = edge.serials.filter { $0 == edge.status?.serial }
            edge.serials = Set(known + edge.serials.suffix(Self.maximumSerials) + [serial]).sorted()
            (edge.assignment, stamp) = (assignment, max(stamp, serial))
        }
        edges[name] = edge
    }
}

extension FleetStatus {
    fileprivate func lacksOnly(_ accounts: Set<String>) -> Bool {
        outcome == .applied && accounts.isSuperset(of: unknownAccounts ?? [])
    }
}
