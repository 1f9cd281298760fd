import EventModel
import SansIO
import StackCalls
import StackResources
import StackTemplates

/// What others have changed in the stack's resources, or have connected to them. The other risks follow from the record alone.
extension Planner {
    /// Their repair changes no behavior, or only puts back what is missing. A shorter retention has its own consent.
    private static let harmlessDrift: [String] =
        ["Description", "Policy"] + Retention.properties + AccessChange.links + Placement.holderLists

    /// Notes a risk if the step undoes a change that may be a fix, or takes a deployed property away because it is skipped.
    mutating func noteRisksOfOverwriting(by step: Step, _ wanted: Wanted, live: LiveResource) {
        guard let change = step.change else { return }
        let id: String = step.resource.logicalID
        let differing: [String] = step.resource.type.drift(
            of: live,
            from: survey.inspector.spec(step.entry, wanted.known)
        )
        let drift: [String] =
            Activity.mergesStatements(step.entry.type)
            ? [] : change.drift + driftAfterInterruption(of: step, in: live) + step.entry.outsideSettings(in: live)
        var undone: [String] = drift.filter {
            !Self.harmlessDrift.contains($0) && (differing.contains($0) || wanted.unknown.contains($0))
                && !Self.keepsEdits(
                    of: step.entry.earliest.properties[$0],
                    in: live.properties[$0],
                    wanted: wanted.known[$0]
                )
        }
        if change.removesDeny { undone.append("a Deny or a boundary") }
        if !undone.isEmpty {
            risksOfSteps.append(
                "The update of \(id) undoes what was changed outside the stack: \(undone.joined(separator: ", ")). "
                    + "To avoid that, copy the change into the template, or undo it yourself."
            )
        }
        let goal: JSONValue = wanted.value.json(replacingUnknown: .string(Step.unknownValue))
        for path in step.resource.skippedPaths {
            let fields: ArraySlice<Substring> = path.split(separator: ".").filter { Int($0) == nil }[...]
            let count: Int = step.entry.versions.map { JSONValue.object($0.properties).count(at: fields) }.max() ?? 0
            guard count > goal.count(at: fields) else { continue }
            risksOfSteps.append(
                "\(id).\(path) is deployed, and skipping it removes it. To avoid that, skip all of \(id), or nothing of it."
            )
        }
    }

    /// A property that an interrupted command was changing may be in between, so only the others tell.
    private func driftAfterInterruption(of step: Step, in live: LiveResource) -> [String] {
        let entry: Entry = step.entry
        guard entry.role == .current, !entry.attempts.isEmpty else { return [] }
        return step.resource.type.drift(of: live, from: survey.inspector.spec(entry, entry.earliest.properties)).filter
        {
            (name: String) -> Bool in
            entry.attempts.allSatisfy { !$0.changes(from: entry.earliest).contains(name) }
        }
    }

    /// For policies: whether the wanted one has the statements that were added by hand, and lacks the Allows that were removed.
    private static func keepsEdits(of recorded: JSONValue?, in live: JSONValue?, wanted: JSONValue?) -> Bool {
        guard let before = recorded?.statements, !before.isEmpty, let goal = wanted?.statements else { return false }
        func has(_ statements: [JSONValue], _ statement: JSONValue) -> Bool {
            statements.contains { PropertyShape.document.matches(statement, $0) }
        }
        let present: [JSONValue] = live?.statements ?? []
        return present.allSatisfy { has(before, $0) || has(goal, $0) }
            && before.allSatisfy { has(present, $0) || !has(goal, $0) || !$0.denyStatements.isEmpty }
    }

    /// What is new follows the template, so it lacks the changes by hand of the resource whose place it may take.
    mutating func risksOfDroppedChanges() throws(StackError) -> [String] {
        let newTypes: [String] = steps.filter(\.isNew).map(\.entry.type)
        var risks: [String] = []
        for entry in leavingEntries where entry.role == .current && !newTypes.isEmpty {
            // What stays is not read unless a resource of its type is new.
            guard survey.deletes(entry) || newTypes.contains(entry.type), !request.abandons.contains(entry.logicalID),
                !Activity.mergesStatements(entry.type), entry.type != "AWS::Lambda::Version",
                let type = ResourceTypes.named(entry.type), let live = try survey.sight(entry).live
            else { continue }
            let specs: [ResourceSpec] = entry.versions.map { survey.inspector.spec(entry, $0.properties) }
            let drifts: [[String]] = specs.map { type.drift(of: live, from: $0) }
            var changed: [String] = (drifts.first ?? []).filter { (name: String) -> Bool in
                name != "Description" && drifts.allSatisfy { $0.contains(name) }
            }
            changed += entry.outsideSettings(in: live)
            let keys: Set<TextKey> = Set(specs.flatMap(\.tags).map { TextKey($0.key) })
            if !changed.contains("Tags"), live.tags.contains(where: { !keys.contains(TextKey($0.key)) }) {
                changed.append("Tags")
            }
            guard !changed.isEmpty else { continue }
            risks.append(
                "\(entry.logicalID) was changed outside the stack (\(changed.joined(separator: ", "))), and a successor would lack that. "
                    + "To avoid that, first deploy the change in the template, or undo it yourself."
            )
        }
        return risks
    }

    /// The targets that others have given a rule, and the readers of a queue that is about to be filtered.
    mutating func risksOfOutsideUsers() throws(StackError) -> [String] {
        let hasNewRule: Bool = steps.contains { $0.isNew && $0.entry.type == "AWS::Events::Rule" }
        var risks: [String] = []
        for entry in leavingSubjects
        where hasNewRule && entry.role == .current && !request.abandons.contains(entry.logicalID) {
            guard entry.type == "AWS::Events::Rule", !entry.isRetained, let live = try survey.sight(entry).live else {
                continue
            }
            let own: [String] = entry.versions.flatMap { Self.targetIDs(in: $0.properties) }
            let others: [String] = Self.targetIDs(in: live.properties).filter { !own.contains($0) }.map {
                "the target \($0)"
            }
            guard !others.isEmpty else { continue }
            risks.append(
                "\(entry.logicalID) has what the stack did not add, and what its successor would lack: \(others.joined(separator: ", ")). "
                    + "To avoid that, add the new one beside it, and move that first."
            )
        }
        for step in steps where step.change != nil {
            guard let queue = step.reader?.queue, queue.string?.hasBytePrefix("arn:") == true,
                step.kind == .create || FilteredReader(of: step.entry.type, step.entry.earliest.properties) == nil
            else { continue }
            let others: [String] = try otherReaders(of: queue, beside: step.entry)
            guard !others.isEmpty else { continue }
            risks.append(
                "\(step.resource.logicalID) deletes what its filters do not match, but its queue has other readers: "
                    + "\(others.joined(separator: ", ")). To avoid that, give it a queue of its own."
            )
        }
        return risks
    }

    private mutating func otherReaders(of queue: JSONValue, beside entry: Entry) throws(StackError) -> [String] {
        let site: ResourceSite = survey.inspector.site
        let found: [QueueReader]? = try survey.read(entry) { () throws(CallFailure) -> [QueueReader]? in
            do throws(CallFailure) {
                return try site.readers(of: queue)
            } catch {
                guard error.kind == .denied || error.kind == .missing else { throw error }
                return error.kind == .denied ? nil : []
            }
        }
        guard let found else { return ["perhaps some that you may not list"] }
        var own: Set<TextKey> = Set(former.entries.values.compactMap(\.identity?.reference).map { TextKey($0) })
        // An interrupted command has not recorded the identities of its last resources.
        for entry in former.sortedEntries where entry.identity == nil && !found.isEmpty {
            guard !request.abandons.contains(entry.logicalID), let live = try survey.sight(entry).live else { continue }
            own.insert(TextKey(live.identity.reference))
        }
        return found.filter { !own.contains(TextKey($0.reference)) }.map { "\($0.kind) \($0.reference)" }
    }

    private static func targetIDs(in properties: JSONObject) -> [String] {
        (properties["Targets"]?.array ?? []).compactMap { $0.object?["Id"]?.string }
    }
}

extension LiveResource {
    /// For a policy or a group: whether somebody has written a Deny into what goes with it.
    func hasEditedDeny(of entry: Entry, type: any ResourceType) -> Bool {
        // The edited statements of a queue stay.
        guard entry.type.hasSuffix("Policy") || entry.type == "AWS::IAM::Group", !entry.type.hasBytePrefix("AWS::SQS::")
        else { return false }
        return losses(of: entry, type: type, wanted: [:]).contains(StackChange.lossOfDeny)
    }
}

extension Entry {
    var riskOfEditedDeny: String {
        "\(logicalID) has a Deny that was written outside the stack, and that would stop applying. "
            + "To avoid that, copy it into the template first, or remove it yourself."
    }
}

extension JSONValue {
    /// How many values are behind these fields, in all elements of all lists.
    fileprivate func count(at fields: ArraySlice<Substring>) -> Int {
        if let elements = array { return elements.reduce(0) { $0 + $1.count(at: fields) } }
        guard let name = fields.first else { return isBlank ? 0 : 1 }
        return object?[String(name)]?.count(at: fields.dropFirst()) ?? 0
    }
}
