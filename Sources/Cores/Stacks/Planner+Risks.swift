import EventModel
import SansIO
import StackResources
import StackTemplates

/// What a plan tells beside its changes.
struct Warnings {
    var notes: [String] = []
    /// See ``StackPlan/risks``.
    var risks: [String] = []
}

/// What no order of the steps makes safe.
extension Planner {
    func warnings(of ordered: [Step], retained: Set<TextKey>) -> Warnings {
        let deleted: [Entry] = record.sortedEntries.filter { !taken.contains($0.key) && !retained.contains($0.key) }
        var warnings: Warnings = ordered.warningsOfOrder()
        warnings.risks +=
            ordered.risksOfAccess(deleting: deleted) + ordered.risksOfHandovers() + ordered.risksOfNewCode()
        warnings.risks += risksOfSteps + risksOfConsumers() + risksOfReplacements(retained: retained)
        warnings.risks +=
            risksOfLostDenies(retained: retained) + risksOfIdentities() + risksOfKeys() + risksOfPairs()
            + risksOfConditions()
        warnings.risks +=
            risksOfBroadDenies() + risksOfRenamedEvents() + risksOfFilteredReaders() + risksOfRenamedMessages()
        for step in steps where step.access.removesDeny {
            let exposed: [Entry] = deleted.filter { (entry: Entry) -> Bool in
                step.entry.protectsRemains(of: entry) && !step.keepsDenying(entry)
            }
            warnings.risks += exposed.map { $0.riskOfRemains(deniedBy: step.entry) }
        }
        let awaited: [String] = deleted.filter { Activity.isNeededByRetries($0.type) }.map(\.logicalID)
        if !awaited.isEmpty {
            warnings.notes.append(
                "Deliveries that are still waiting can become dead letters, or stay under a function's former name, because these are deleted or replaced: "
                    + "\(awaited.joined(separator: ", "))."
            )
        }
        return warnings
    }

    /// What a sender has sent in its former form may wait in the queue for any time.
    private func risksOfRenamedMessages() -> [String] {
        steps.filter { $0.filters?.narrows == true }.compactMap { (reader: Step) -> String? in
            let handlers: [TextKey] = forwarding.functions(behind: reader.entry).map(\.key)
            let senders: [Step] = steps.filter { (step: Step) -> Bool in
                (step.reshapesEvents || step.matching?.narrows == true) && step.source != reader.source
                    && !(step.changesCode
                        && forwarding.functions(behind: step.entry).contains { handlers.contains($0.key) })
            }
            let leaving: [Entry] = former.sortedEntries.filter {
                !taken.contains($0.key) && forwarding.reach(of: $0).readers.contains(reader.entry.key)
            }
            guard !senders.isEmpty || !leaving.isEmpty else { return nil }
            let ids: String = (senders.map(\.resource.logicalID) + leaving.map(\.logicalID)).joined(separator: ", ")
            return
                "\(reader.resource.logicalID) loses a filter while senders change: \(ids). It would delete their former messages "
                + "that are still in its queue. To avoid that, keep the filter until those have passed."
        }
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

    private func risksOfReplacements(retained: Set<TextKey>) -> [String] {
        var risks: [String] = []
        let bus: String = "AWS::Events::EventBus"
        let createsBus: Bool = steps.contains { $0.entry.type == bus && $0.isNew }
        for holder in former.sortedEntries where holder.role == .current && !taken.contains(holder.key) {
            if holder.type == bus, createsBus {
                risks.append(
                    "The bus \(holder.logicalID) is replaced, and what is still sent to the former one finds no rule. "
                        + "To avoid that, add another bus with its rules, move the senders, and then remove this one."
                )
            }
            guard replaced[holder.key] != nil, retained.contains(holder.key) else { continue }
            for step in steps where step.change != nil && step.entry.denies && step.entry.isPolicy(of: holder) {
                guard step.resource.source.dependencies.contains(holder.logicalID) else { continue }
                let policy: String = "\(step.resource.logicalID), which has a Deny for it"
                risks.append("The former \(holder.logicalID) stays, but \(policy), moves to its replacement.")
            }
        }
        return risks
    }

    /// A rule changes before the senders of its bus, which may still send what it has matched.
    private func risksOfRenamedEvents() -> [String] {
        let senders: [Step] = steps.filter(\.reshapesEvents)
        let narrowed: [Step] = steps.filter { $0.matching?.narrows == true }
        guard !narrowed.isEmpty else { return [] }
        let routes: [Route] = senders.map { forwarding.extending(forwarding.route(of: $0.entry), of: $0.entry) }
        return narrowed.compactMap { (rule: Step) -> String? in
            let feeders: [Int] = senders.indices.filter {
                senders[$0].entry.key != rule.entry.key && routes[$0].feeds(rule.route)
            }
            guard !feeders.isEmpty else { return nil }
            let ids: String = feeders.map { senders[$0].resource.logicalID }.joined(separator: ", ")
            return
                "\(rule.resource.logicalID) stops matching some events while senders to its bus change: \(ids). Their former "
                + "events may find no rule. To avoid that, keep matching those until a later deployment."
        }
    }

    /// Only a Deny that names a resource is kept until that is deleted.
    private func risksOfBroadDenies() -> [String] {
        let leaving: [Entry] = former.sortedEntries.filter { (entry: Entry) -> Bool in
            let exists: Bool = record.entries[entry.key] != nil || request.abandons.contains(entry.logicalID)
            return !taken.contains(entry.key) && exists && Activity.holdsData(entry.type) && entry.identity != nil
        }
        return steps.filter { $0.entry.type.hasBytePrefix("AWS::IAM::") }.compactMap { (step: Step) -> String? in
            let exposed: [Entry] = leaving.filter { (entry: Entry) -> Bool in
                step.access.removedDenies.contains { entry.mayBeCovered(withoutNameBy: $0) }
            }
            guard !exposed.isEmpty else { return nil }
            let ids: String = exposed.map(\.logicalID).joined(separator: ", ")
            return
                "\(step.resource.logicalID) changes a Deny that may cover the former \(ids) by a wildcard or by NotResource, "
                + "while that exists. To keep it in force, change the Deny in a later deployment."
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
                && FilterChange.filters(of: entry.type, in: properties) != filters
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

    private func risksOfLostDenies(retained: Set<TextKey>) -> [String] {
        var risks: [String] = []
        for entry in former.sortedEntries where !taken.contains(entry.key) {
            let stays: Bool = retained.contains(entry.key) || request.abandons.contains(entry.logicalID)
            let denies: LingeringDenies = LingeringDenies(for: [entry])
            for step in steps where step.access.removesDeny {
                let isLost: Bool =
                    denies.isNamed(by: step.entry)
                    ? stays || !LingeringDenies.canKeep(in: step.entry) : step.entry.hasDeny(withPatternOf: entry)
                // `risksOfReplacements` has the policies that move from a retained resource to its replacement.
                let isNoted: Bool = replaced[entry.key] != nil && retained.contains(entry.key)
                guard isLost || (stays && !isNoted && step.entry.isPolicy(of: entry)) else { continue }
                risks.append(
                    "The former \(entry.logicalID) loses the Deny that \(step.resource.logicalID) has for it, "
                        + (stays ? "although it stays." : "before it is deleted.")
                )
            }
        }
        return risks
    }

    /// An identity's boundary, trust and policies change in separate calls, and a rollback makes them in the same order.
    private func risksOfIdentities() -> [String] {
        let trust: String = "AssumeRolePolicyDocument"
        let parts: [String] = [Entry.boundary, trust, "Policies", "ManagedPolicyArns", "Groups"]
        return steps.filter { !$0.isNew }.compactMap { (step: Step) -> String? in
            let changed: [String] = parts.filter(step.changed.contains)
            let exchangesBoundary: Bool =
                changed.contains(Entry.boundary) && step.access.addsDeny && step.access.removesDeny
            let movesTrust: Bool = changed.contains(trust) && (step.access.addsDeny || step.access.removesDeny)
            guard changed.count > 1, exchangesBoundary || movesTrust else { return nil }
            return
                "\(changed.joined(separator: " and ")) of \(step.resource.logicalID) do not change at the same moment, so a Deny may "
                + "be missing in between. To avoid that, restrict access in one deployment, and widen it in the next."
        }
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
    private func risksOfConditions() -> [String] {
        let denying: [Entry] = former.sortedEntries.filter { !$0.denyTexts.isEmpty }
        let testsTags: Bool = denying.contains { $0.denyTexts.contains { $0.lowercased().contains("tag/") } }
        let changesAccess: Bool = steps.contains { $0.access.restricts || $0.access.addsAllow }
        let tested: [Step] = steps.filter { (step: Step) -> Bool in
            if step.changed.contains("Tags"), testsTags, changesAccess { return true }
            return step.changed.contains("Path")
                && denying.contains { $0.dependencies.contains(step.resource.logicalID) }
        }
        guard !tested.isEmpty else { return [] }
        let ids: String = tested.map(\.resource.logicalID).joined(separator: ", ")
        return ["A Deny may test the tags or the path of \(ids). It may not apply while the deployment changes them."]
    }
}

extension Step {
    /// Whether no Deny that it removes or alters names the resource.
    fileprivate func keepsDenying(_ entry: Entry) -> Bool {
        !LingeringDenies(for: [entry]).isNamed(in: access.removedDenies, of: self.entry.type)
            && !access.removedDenies.isEmpty
    }
}

extension Entry {
    fileprivate var denyTexts: [String] {
        guard Activity.hasStatements(type) else { return [] }
        return JSONValue.object(earliest.properties).denyStatements.map(\.text)
    }

    /// Whether a Deny of an identity has an action of its service, and a `NotResource` or a wildcard that may match it.
    fileprivate func mayBeCovered(withoutNameBy deny: JSONValue) -> Bool {
        let arn: String = identity?.attributes["Arn"]?.string ?? identity?.reference ?? ""
        let service: String = arn.split(separator: ":").dropFirst(2).first.map(String.init) ?? ""
        let actions: [String] = (deny.object?["Action"]?.elements ?? ["*"]).compactMap(\.string)
        guard actions.contains(where: { $0 == "*" || $0.lowercased().hasBytePrefix(service + ":") }) else {
            return false
        }
        guard let resources = deny.object?["Resource"]?.elements else { return true }
        let named: LingeringDenies = LingeringDenies(for: [self])
        return resources.compactMap(\.string).contains { (text: String) -> Bool in
            let start: String = String(text.prefix { !"*?$".contains($0) })
            return start != text && arn.hasBytePrefix(start) && !named.names(leaving: text)
        }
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
