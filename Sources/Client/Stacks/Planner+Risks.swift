import EventModel
import SansIO
import StackCalls
import StackResources
import StackTemplates

/// What a plan tells beside its changes.
struct Warnings {
    /// What might happen.
    var notes: [String] = []
    /// See ``StackPlan/risks``.
    var risks: [String] = []

    mutating func add(_ other: Warnings) {
        notes += other.notes
        risks += other.risks
    }
}

/// A risk names its evidence (decision 98). Anything else is a note.
extension Planner {
    /// The entries that are deleted, replaced, retained or abandoned.
    var leavingEntries: [Entry] { former.sortedEntries.filter { !taken.contains($0.key) } }

    /// After all steps and removals.
    mutating func warnings() throws(StackError) -> Warnings {
        var warnings: Warnings = Warnings(notes: notesOnPossibleGaps() + notesOnSubscribers, risks: risksOfSteps)
        warnings.risks += try risksOfDetachedPolicies()
        warnings.risks += try risksOfTakeovers()
        warnings.risks += risksOfOutsideTargets() + risksOfStaleReferences() + risksOfMovedEvents()
        warnings.add(try warningsOfRenamings())
        warnings.add(try warningsOfWaitingEvents())
        for step in steps where step.change != nil { warnings.add(try warningsOfFilters(of: step)) }
        return warnings
    }

    private func notesOnPossibleGaps() -> [String] {
        var notes: [String] = []
        let narrowed: [String] = steps.filter { $0.matching?.narrows == true }.map(\.resource.logicalID)
        if !narrowed.isEmpty {
            let ids: String = narrowed.joined(separator: ", ")
            notes.append("These may pass on fewer events, also of those that are already on their way: \(ids).")
        }
        let lifting: [String] =
            steps.filter(\.access.removesDeny).map(\.resource.logicalID)
            + leavingEntries.filter { $0.denies && survey.deletes($0) }.map(\.logicalID)
        if !lifting.isEmpty {
            let ids: String = lifting.joined(separator: ", ")
            notes.append("A Deny of these changes or goes, perhaps before all that it restricts does: \(ids).")
        }
        return notes
    }

    /// Between the updates of two rules that each gain and lose, an event that moves from one to the other may reach neither.
    private func risksOfMovedEvents() -> [String] {
        let rules: [(id: String, exchange: RuleChange.Exchange)] = steps.compactMap { step in
            step.matching?.exchange.map { (step.resource.logicalID, $0) }
        }
        return rules.compactMap { giver -> String? in
            guard let taker = rules.first(where: { $0.id != giver.id && giver.exchange.handsOver(to: $0.exchange) })
            else { return nil }
            return
                "\(taker.id) takes over events from \(giver.id), and both gain and lose something, so an event could reach neither. "
                + "To avoid that, first deploy them with both their former and their new events and targets."
        }
    }

    /// A resource that spells out the ARN of another, or that is skipped, does not notice its deletion or replacement.
    private func risksOfStaleReferences() -> [String] {
        let ids: [String] = replaced.keys.compactMap { former.entries[$0]?.logicalID }
        var risks: [String] = selection.kept.filter { $0.dependencies.contains(where: ids.contains) }.map {
            "\($0.logicalID) is skipped, but refers to a resource that is replaced. The new one would be without it."
        }
        for entry in leavingEntries where survey.deletes(entry) {
            guard let arn = entry.arn, arn.hasBytePrefix("arn:") else { continue }
            let users: [Step] = steps.filter { (step: Step) -> Bool in
                let text: String = JSONValue.object(step.change == nil ? step.entry.latest.properties : step.goal).text
                return !Activity.hasStatements(step.entry.type)
                    && ["\"", ":"].contains { text.contains("\"" + arn + $0) }
            }
            guard !users.isEmpty else { continue }
            let names: String = users.map(\.resource.logicalID).joined(separator: ", ")
            risks.append(
                "\(entry.logicalID) is deleted, but these still spell out its ARN: \(names). To avoid that, change them too."
            )
        }
        return risks
    }

    /// The deliveries that wait for a target which is deleted.
    private func warningsOfWaitingEvents() throws(StackError) -> Warnings {
        let targets: [Entry] = leavingEntries.filter { Activity.isTarget($0.type) && survey.deletes($0) }
        guard let first = targets.first else { return Warnings() }
        let site: ResourceSite = survey.inspector.site
        let backlogs: TargetBacklogs? = try survey.readIfAllowed(first) { () throws(CallFailure) -> TargetBacklogs in
            try site.targetBacklogs()
        }
        var warnings: Warnings = Warnings()
        if backlogs?.isComplete != true {
            let ids: String = targets.map(\.logicalID).joined(separator: ", ")
            warnings.notes.append(
                "Events may be waiting for these, which are deleted; busbar:GetMap does not tell: \(ids)."
            )
        }
        for entry in targets {
            guard let arn = entry.arn else { continue }
            let waiting: [TargetBacklogs.Target] = (backlogs?.targets ?? []).filter {
                ($0.arn + ":").hasBytePrefix(arn + ":")
            }
            let count: Int = waiting.reduce(0) { $0 + $1.count }
            guard count > 0 else { continue }
            warnings.risks.append(
                "\(count == 1 ? "1 event waits" : "\(count) events wait") for \(entry.logicalID), which is deleted. "
                    + "To avoid that, keep it until they have passed."
            )
        }
        return warnings
    }

    /// A pipe or a mapping deletes what its filters do not match, also if it is waiting already, or is meant for another reader.
    private mutating func warningsOfFilters(of step: Step) throws(StackError) -> Warnings {
        let filters: [JSONValue] = RuleChange.filters(in: step.goal)
        guard let queue = RuleChange.queue(of: step.entry.type, in: step.goal), let arn = queue.string,
            arn.hasBytePrefix("arn:"), !filters.isEmpty
        else { return Warnings() }
        let formers: [JSONObject] = former.sortedEntries.filter {
            $0.role == .current && RuleChange.queue(of: $0.type, in: $0.earliest.properties) == queue
        }.map { blueprint.vault.comparable($0.earliest) }
        let id: String = step.resource.logicalID
        var warnings: Warnings = Warnings()
        if RuleChange(of: step.entry.type, from: formers, to: step.goal)?.narrows == true {
            let site: ResourceSite = survey.inspector.site
            let count: Int = try survey.read(step.entry) { () throws(CallFailure) -> Int in
                try site.messageCount(ofQueue: arn)
            }
            if count > 0 {
                warnings.risks.append(
                    "\(id) gets narrower filters while its queue has \(count == 1 ? "1 message" : "\(count) messages"), "
                        + "and deletes those that do not match. To avoid that, let them pass first."
                )
            }
        }
        if step.kind == .create || RuleChange.filters(in: step.entry.earliest.properties).isEmpty {
            warnings.add(try warningsOfOtherReaders(of: queue, beside: step))
        }
        return warnings
    }
}
