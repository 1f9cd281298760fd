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
            risks(of: writes, retained: retained) + ordered.risksOfAdoptions() + risksOfPairs()
            + risksOfConditions(beside: writes)
        warnings.risks += risksOfNarrowing(beside: senders) + ordered.risksOfHandovers() + ordered.risksOfNewCode()
        warnings.risks += risksOfSteps + risksOfConsumers() + risksOfFilteredReaders()
        warnings.risks +=
            risksOfKeys() + risksOfSkips(deleting: deleted)
        warnings.risks += risksOfLateDenies(in: ordered) + risksOfSecrets()
        warnings.risks +=
            risksOfUnreadPolicies() + risksOfQueues(beside: senders) + risksOfVariables()
        warnings.risks += risksOfStrandedMessages(beside: senders)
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
        let changesCode: Bool = steps.contains {
            $0.changesCode || ($0.entry.type == Activity.function && $0.change != nil)
        }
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

    /// Variables change before the code, so the former code sends to the new place for a moment. A version has both at once.
    private func risksOfVariables() -> [String] {
        let places: [JSONValue] = former.sortedEntries.filter {
            ["AWS::Events::EventBus", "AWS::SQS::Queue"].contains($0.type)
        }
        .compactMap(\.identity).flatMap { [.string($0.reference)] + $0.attributes.members.map(\.value) }
        let aliased: [String] = steps.filter { $0.entry.type == "AWS::Lambda::Alias" }.flatMap(
            \.resource.source.dependencies
        )
        return steps.filter { $0.changed.contains("Code") && !$0.isNew }.compactMap { (step: Step) -> String? in
            let id: String = step.resource.logicalID
            let isInvokedDirectly: Bool = steps.contains {
                Activity.brake(of: $0.entry.type) != nil && $0.resource.source.dependencies.contains(id)
            }
            let before: JSONObject = step.entry.earliest.properties["Environment"]?.object?["Variables"]?.object ?? [:]
            let after: JSONObject = step.goal["Environment"]?.object?["Variables"]?.object ?? [:]
            let moving: JSONObject.Member? = before.members.first { (variable: JSONObject.Member) -> Bool in
                guard let value = after[variable.key], value != variable.value else { return false }
                return places.contains(variable.value) || places.contains(value)
                    || (variable.value == "default" && !value.isKnown)
            }
            guard let moving, isInvokedDirectly || !aliased.contains(id) else { return nil }
            return
                "The former code of \(id) would send to the new \(moving.key) for a moment, where its events may match nothing. "
                + "To avoid that, give the new code a variable of its own, or change them in separate deployments."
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
}

extension Entry {
    var denyTexts: [String] {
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
