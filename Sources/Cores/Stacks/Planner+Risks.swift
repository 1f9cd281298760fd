import EventModel
import SansIO
import StackResources
import StackTemplates

/// What a plan tells beside its changes.
struct Warnings {
    var notes: [String] = []
    /// See ``StackPlan/risks``.
    var risks: [String] = []
    var effects: PlanEffects = PlanEffects()
}

/// What no order of the steps makes safe.
extension Planner {
    func warnings(of ordered: [Step], retained: Set<TextKey>) -> Warnings {
        let deleted: [Entry] = record.sortedEntries.filter { !taken.contains($0.key) && !retained.contains($0.key) }
        let obstacles: [Entry] = steps.flatMap(\.obstacles).compactMap { record.entries[$0] }
        let writes: [AccessWrite] = accessWrites(deleting: deleted + obstacles)
        let senders: [ChangedSender] = changedSenders
        var warnings: Warnings = ordered.warningsOfOrder()
        warnings.effects = effects(deleting: deleted + obstacles, writes: writes, senders: senders)
        warnings.risks +=
            risks(of: writes) + ordered.risksOfAdoptions() + risksOfPairs() + risksOfConditions(beside: writes)
        warnings.risks += risksOfNarrowing(beside: senders) + ordered.risksOfHandovers() + ordered.risksOfNewCode()
        warnings.risks += risksOfSteps + risksOfConsumers() + risksOfFilteredReaders()
        warnings.risks += risksOfReplacedBuses() + risksOfKeys() + risksOfSkips(deleting: deleted)
        warnings.risks += risksOfLateDenies(in: ordered) + risksOfReplacedFunctions() + risksOfSecrets()
        let awaited: [String] = deleted.filter { Activity.isNeededByRetries($0.type) }.map(\.logicalID)
        if !awaited.isEmpty {
            warnings.notes.append(
                "Deliveries that are still waiting can become dead letters, or stay under a function's former name, because these are deleted or replaced: "
                    + "\(awaited.joined(separator: ", "))."
            )
        }
        return warnings
    }

    /// Pipes and mappings delete messages.
    private func risksOfConsumers() -> [String] {
        var risks: [String] = []
        for step in steps where step.filters?.isSafe == false && steps.contains(where: step.mayBeSupplied) {
            risks.append(
                "\(step.resource.logicalID) cannot have both its former and its new filters while other resources change. "
                    + "It deletes the messages that do not match in between."
            )
        }
        let changesCode: Bool = steps.contains { $0.entry.type == Activity.function && $0.change != nil }
        // A mapping that is replaced or removed polls until the end.
        let leaving: [Bool] = former.sortedEntries.filter { !taken.contains($0.key) }
            .compactMap { FilterChange.reportsFailures($0.type, $0.latest.properties) }
        for step in steps where changesCode {
            guard let reports = step.reportsFailures,
                step.changed.contains("FunctionResponseTypes") || leaving.contains(!reports)
            else { continue }
            risks.append(
                "\(step.resource.logicalID) and a function do not change at the same moment. Without ReportBatchItemFailures, "
                    + "the messages that the code reports as failed are deleted, so turn it on in an earlier deployment than the code, and off in a later one."
            )
        }
        return risks
    }

    private func risksOfReplacedBuses() -> [String] {
        let bus: String = "AWS::Events::EventBus"
        guard steps.contains(where: { $0.entry.type == bus && $0.isNew }) else { return [] }
        return leavingEntries.filter { $0.role == .current && $0.type == bus }.map {
            "The bus \($0.logicalID) is replaced, and what is still sent to the former one finds no rule. "
                + "To avoid that, add another bus with its rules, move the senders, and then remove this one."
        }
    }

    /// No call tells whether events wait for a function.
    private func risksOfReplacedFunctions() -> [String] {
        guard steps.contains(where: { $0.entry.type == Activity.function && $0.isNew }) else { return [] }
        let senders: [Entry] = former.sortedEntries.filter {
            $0.role == .current && Activity.sends($0.type)
                && FilterChange.source(of: $0.type, in: $0.latest.properties) == nil
        }
        let moving: Set<TextKey> = Set(steps.filter { !$0.isNew && !$0.newNeeds.isEmpty }.map(\.entry.key))
        let invoked: Set<TextKey> = Set(
            senders.flatMap { (sender: Entry) -> [TextKey] in
                forwarding.functions(behind: sender).map(\.key).filter {
                    replaced[$0] != nil || moving.contains(sender.key)
                }
            }
        )
        return leavingSubjects.filter { $0.role == .current && invoked.contains($0.key) }.map {
            "The function \($0.logicalID) is replaced, and the events that wait for it do not reach the new one. "
                + "To avoid that, add another function, move the senders, and remove this one when nothing waits."
        }
    }

    /// A destination and its connection do not change at the same moment.
    private func risksOfSecrets() -> [String] {
        let connections: [String] = steps.filter { $0.changed.contains("AuthParameters") }.map(\.resource.logicalID)
        let moving: [Step] = steps.filter { (step: Step) -> Bool in
            step.entry.type == "AWS::Events::ApiDestination" && step.changed.contains("InvocationEndpoint")
                && step.resource.source.dependencies.contains(where: connections.contains)
        }
        let leaving: [Entry] = leavingSubjects.filter {
            $0.type == "AWS::Events::ApiDestination" && $0.dependencies.contains(where: connections.contains)
        }
        return (moving.map(\.entry) + leaving).map {
            "The former URL of \($0.logicalID) would get the new secret of its connection. "
                + "To avoid that, add another connection and destination, and move the senders."
        }
    }

    /// A new pipe or mapping starts before the one that it replaces is deleted.
    func risksOfRivals(of step: Step, _ wanted: Wanted) -> [String] {
        let type: String = step.entry.type
        guard step.kind == .create, let source = FilterChange.source(of: type, in: wanted.known) else { return [] }
        let filters: [JSONValue] = FilterChange.filters(of: type, in: wanted.settings.properties)
        let rivals: [Entry] = former.sortedEntries.filter { (entry: Entry) -> Bool in
            let properties: JSONObject = entry.latest.properties
            return entry.key != step.entry.key && FilterChange.source(of: entry.type, in: properties) == source
                && (FilterChange.filters(of: entry.type, in: properties) != filters
                    || filters.contains(where: \.hasSecret))
        }
        return rivals.map {
            "The new \(step.resource.logicalID) and the former \($0.logicalID) read one queue with different filters. "
                + "Each deletes the messages that it does not match, so change the filters in a deployment of their own."
        }
    }

    /// A Deny binds identities to resources. It is kept for a former one of either, but not for each pair of former and new ones.
    private func risksOfPairs() -> [String] {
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

    /// A skipped resource does not follow a replacement, and still needs what it refers to.
    private func risksOfSkips(deleting deleted: [Entry]) -> [String] {
        let ids: [String] = replaced.keys.compactMap { former.entries[$0]?.logicalID }
        let risks: [String] = selection.kept.filter { $0.dependencies.contains(where: ids.contains) }.map {
            "\($0.logicalID) is skipped, but refers to a resource that is replaced. The new one would be without it."
        }
        let removed: [Entry] = deleted.filter { !ids.contains($0.logicalID) }
        return risks
            + selection.kept.filter { !$0.type.hasSuffix("Policy") }.risksOfOutlasting(removed, through: forwarding)
    }

    /// A resource cannot leave a disabled key, and a key changes before its users, also in a rollback.
    private func risksOfKeys() -> [String] {
        steps.filter { $0.entry.type == "AWS::KMS::Key" && $0.changed.contains("Enabled") }.compactMap {
            (key: Step) -> String? in
            let users: [Step] = steps.filter { (step: Step) -> Bool in
                !step.isNew && step.changed.contains { $0.lowercased().hasBytePrefix("kms") }
            }
            guard !users.isEmpty else { return nil }
            let ids: String = users.map(\.resource.logicalID).joined(separator: ", ")
            return
                "\(key.resource.logicalID) is enabled or disabled while the key of \(ids) changes, which can leave that unusable. "
                + "To avoid that, enable a key in an earlier deployment, and disable it in a later one."
        }
    }

    /// A condition is not evaluated, so the order of a policy and of what it tests is open.
    private func risksOfConditions(beside writes: [AccessWrite]) -> [String] {
        let denying: [Entry] = former.sortedEntries.filter { !$0.denyTexts.isEmpty }
        let denies: [String] = denying.flatMap(\.denyTexts) + steps.flatMap(\.denies).map(\.text)
        let testsTags: Bool = denies.contains { $0.lowercased().contains("tag/") }
        let changesAccess: Bool = !writes.isEmpty
        let tested: [Step] = steps.filter { (step: Step) -> Bool in
            if step.changed.contains("Tags"), testsTags, changesAccess || step.exchangesTags { return true }
            return step.changed.contains("Path")
                && denying.contains { $0.dependencies.contains(step.resource.logicalID) }
        }
        guard !tested.isEmpty else { return [] }
        let ids: String = tested.map(\.resource.logicalID).joined(separator: ", ")
        return [
            "A Deny may test the tags or the path of \(ids). It may not apply while the deployment changes them. "
                + "To avoid that, add a Deny for both forms first, and add and remove tags in separate deployments."
        ]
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
