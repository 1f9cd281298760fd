import EventModel
import SansIO
import StackResources

/// What no order of the steps makes safe.
extension Planner {
    func warnings(of ordered: [Step], retained: Set<TextKey>) -> [String] {
        let deleted: [Entry] = record.sortedEntries.filter { !taken.contains($0.key) && !retained.contains($0.key) }
        var warnings: [String] = ordered.warningsOfOrder() + ordered.warningsOfAccess(deleting: deleted)
        warnings +=
            warningsOfSteps + warningsOfLostDenies(retained: retained) + warningsOfPairs() + warningsOfConditions()
        for step in steps where step.filters?.isSafe == false && steps.contains(where: step.mayBeSupplied) {
            warnings.append(
                "\(step.resource.logicalID) cannot have both its former and its new filters while other resources change. "
                    + "It deletes the messages that do not match in between."
            )
        }
        let changesCode: Bool = steps.contains { $0.entry.type == Activity.function && $0.change != nil }
        for step in steps where changesCode && step.change?.reasons.contains("FunctionResponseTypes changes") == true {
            warnings.append(
                "\(step.resource.logicalID) and a function do not change at the same moment. Without ReportBatchItemFailures, "
                    + "the messages that the code reports as failed are deleted, so turn it on before the code relies on it."
            )
        }
        let awaited: [String] = deleted.filter { Activity.isNeededByRetries($0.type) }.map(\.logicalID)
        if !awaited.isEmpty {
            warnings.append(
                "Deliveries that are still waiting can become dead letters, because these are deleted or replaced: "
                    + "\(awaited.joined(separator: ", "))."
            )
        }
        return warnings
    }

    /// A new pipe or mapping starts before the one that it replaces is deleted.
    func warningsOfRivals(of step: Step, _ wanted: Wanted) -> [String] {
        let type: String = step.entry.type
        guard step.kind == .create, let source = FilterChange.source(of: type, in: wanted.known) else { return [] }
        let filters: [JSONValue] = FilterChange.filters(of: type, in: wanted.settings.properties)
        let rivals: [Entry] = former.sortedEntries.filter { (entry: Entry) -> Bool in
            let properties: JSONObject = entry.latest.properties
            return entry.key != step.entry.key && FilterChange.source(of: entry.type, in: properties) == source
                && FilterChange.filters(of: entry.type, in: properties) != filters
        }
        return rivals.map {
            "The new \(step.resource.logicalID) and the former \($0.logicalID) read one queue with different filters. "
                + "Each deletes the messages that it does not match, so change the filters in a deployment of their own."
        }
    }

    /// A Deny binds identities to resources. It is kept for a former one of either, but not for each pair of former and new ones.
    private func warningsOfPairs() -> [String] {
        let leaving: [Entry] = former.sortedEntries.filter { $0.role == .current && !taken.contains($0.key) }
        let identities: [Entry] = leaving.filter { $0.type.hasBytePrefix("AWS::IAM::") }
        guard !identities.isEmpty else { return [] }
        return former.sortedEntries.filter { !$0.denyTexts.isEmpty }.compactMap { (carrier: Entry) -> String? in
            let resources: [Entry] = leaving.filter {
                !$0.type.hasBytePrefix("AWS::IAM::") && ($0.key == carrier.key || carrier.refers(to: $0))
            }
            let bound: [Entry] = identities.filter {
                $0.key == carrier.key || carrier.refers(to: $0) || $0.dependencies.contains(carrier.logicalID)
            }
            guard !resources.isEmpty, !bound.isEmpty else { return nil }
            let ids: String = (resources + bound).map(\.logicalID).joined(separator: ", ")
            return
                "A Deny of \(carrier.logicalID) involves \(ids), which are replaced or removed together. It may not protect "
                + "a resource that is left over, or not yet deleted. To keep it in force, change one at a time."
        }
    }

    private func warningsOfLostDenies(retained: Set<TextKey>) -> [String] {
        var warnings: [String] = []
        for entry in former.sortedEntries where !taken.contains(entry.key) {
            let stays: Bool = retained.contains(entry.key) || request.abandons.contains(entry.logicalID)
            let denies: LingeringDenies = LingeringDenies(for: [entry])
            for step in steps where step.access.removesDeny {
                let isLost: Bool =
                    denies.isNamed(by: step.entry)
                    ? stays || !LingeringDenies.canKeep(in: step.entry) : step.entry.hasDeny(withPatternOf: entry)
                // `notes` has the policies that move from a retained resource to its replacement.
                let isNoted: Bool = replaced[entry.key] != nil && retained.contains(entry.key)
                guard isLost || (stays && !isNoted && step.entry.isPolicy(of: entry)) else { continue }
                warnings.append(
                    "The former \(entry.logicalID) loses the Deny that \(step.resource.logicalID) has for it, "
                        + (stays ? "although it stays." : "before it is deleted.")
                )
            }
        }
        return warnings
    }

    /// A condition is not evaluated, so the order of a policy and of what it tests is open.
    private func warningsOfConditions() -> [String] {
        let denying: [Entry] = former.sortedEntries.filter { !$0.denyTexts.isEmpty }
        let testsTags: Bool = denying.contains { $0.denyTexts.contains { $0.lowercased().contains("tag/") } }
        let changes: [StackChange] = steps.compactMap(\.change).filter { $0.action == .update }
        let changesAccess: Bool = steps.contains { $0.access.restricts || $0.access.addsAllow }
        let tested: [StackChange] = changes.filter { (change: StackChange) -> Bool in
            if change.reasons.contains("Tags changes"), testsTags, changesAccess { return true }
            return change.reasons.contains("Path changes")
                && denying.contains { $0.dependencies.contains(change.logicalID) }
        }
        guard !tested.isEmpty else { return [] }
        let ids: String = tested.map(\.logicalID).joined(separator: ", ")
        return ["A Deny may test the tags or the path of \(ids). It may not apply while the deployment changes them."]
    }
}

extension Entry {
    fileprivate var denyTexts: [String] {
        guard Activity.hasStatements(type) else { return [] }
        return JSONValue.object(earliest.properties).denyStatements.map(\.text)
    }

    /// Whether it is attached to the resource, or has a Deny that mentions it.
    fileprivate func refers(to entry: Entry) -> Bool { hasDeny(for: entry) || hasDeny(withPatternOf: entry) }

    /// Whether a Deny has a wildcard behind the name or the id of a resource that it refers to.
    fileprivate func hasDeny(withPatternOf entry: Entry) -> Bool {
        guard dependencies.contains(entry.logicalID), !isPolicy(of: entry) else { return false }
        let names: [String] = [entry.name, entry.identity?.attributes["RoleId"]?.string].compactMap { $0 }
        let patterns: [String] = names.flatMap { [$0 + "*", $0 + "/*", $0 + ":*"] }
        return denyTexts.contains { (text: String) -> Bool in patterns.contains { text.contains($0) } }
    }
}
