import EventModel
import SansIO
import StackCalls
import StackResources
import StackTemplates

/// What others have changed in the stack's resources, or have connected to them.
extension Planner {
    /// Their repair only puts back statements and attachments, any of which may have a Deny.
    private static let restoredDrift: [String] = ["Policy"] + AccessChange.links + Placement.holderLists
    /// Overwriting them is no risk. A shorter retention has its own consent.
    private static let harmlessDrift: [String] = ["Description"] + Retention.properties + restoredDrift

    /// The part of the `drift` that stays: all that the template does not change, and that lacks no Deny.
    func leftDrift(among drift: [String], of entry: Entry, live: LiveResource, becoming wanted: Wanted) -> [String] {
        guard !request.repairsDrift else { return [] }
        let changed: [String] = entry.versions.flatMap(wanted.changes)
        if changed.isEmpty, hasOnlyEditedStatements(among: drift, of: entry, live: live, wanted: wanted.known) {
            return drift
        }
        guard !Activity.mergesStatements(entry.type) else { return [] }
        let left: [String] = drift.filter {
            !changed.contains($0) && !Self.restoredDrift.contains($0) && !live.lacksDeny(in: $0, of: wanted.known)
        }
        // A policy has one document for all its holders, and a connection hides the secrets that an update would have to repeat.
        let isWrittenWhole: Bool = entry.type.hasSuffix("Policy") || !Activity.showsSecrets(entry.type)
        return isWrittenWhole && (!changed.isEmpty || left != drift) ? [] : left
    }

    /// For the policy of one queue or bus: whether it still has each statement, if only by its `Sid`, and lacks no Deny.
    private func hasOnlyEditedStatements(among drift: [String], of entry: Entry, live: LiveResource, wanted: JSONObject)
        -> Bool
    {
        guard Activity.mergesStatements(entry.type) || entry.type == "AWS::Events::EventBus",
            (wanted["Queues"]?.array?.count ?? 0) <= 1,
            // IAM has rewritten the statements that name a deleted principal.
            !steps.contains(where: { $0.isNew && entry.dependencies.contains($0.resource.logicalID) })
        else { return false }
        return drift.allSatisfy { (property: String) -> Bool in
            guard !Placement.holderLists.contains(property), !live.lacksDeny(in: property, of: wanted) else {
                return false
            }
            // The resource is one statement, and was found by its `Sid`.
            guard entry.type != "AWS::Events::EventBusPolicy" else { return true }
            let present: [JSONValue] = live.properties[property]?.statements ?? []
            return (wanted[property]?.statements ?? []).allSatisfy { (statement: JSONValue) -> Bool in
                let sid: JSONValue? = statement.object?["Sid"]
                return present.contains {
                    (sid != nil && $0.object?["Sid"] == sid) || PropertyShape.document.matches($0, statement)
                }
            }
        }
    }

    /// Notes a risk if the step undoes a change that may be a fix, or takes a deployed property away because it is skipped.
    mutating func noteRisksOfOverwriting(by step: Step, _ wanted: Wanted, live: LiveResource) {
        guard let change = step.change else { return }
        let id: String = step.resource.logicalID
        let differing: [String] = step.resource.type.drift(
            of: live,
            from: survey.inspector.spec(step.entry, wanted.known)
        )
        let drift: [String] =
            Activity.mergesStatements(step.entry.type) ? [] : change.drift + step.entry.outsideSettings(in: live)
        var undone: [String] = drift.filter {
            !Self.harmlessDrift.contains($0) && (differing.contains($0) || wanted.unknown.contains($0))
                && ($0 != Entry.boundary || live.properties[$0] != nil)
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

    /// The targets that others have given a rule which is deleted while another is added.
    func risksOfOutsideTargets() -> [String] {
        guard steps.contains(where: { $0.isNew && $0.entry.type == Activity.rule }) else { return [] }
        return leavingEntries.filter { $0.type == Activity.rule && survey.deletes($0) }.compactMap {
            (entry: Entry) -> String? in
            let own: [String] = entry.versions.flatMap { Self.targetIDs(in: $0.properties) }
            let others: [String] = Self.targetIDs(in: survey.seen(entry)?.properties ?? [:]).filter {
                !own.contains($0)
            }
            guard !others.isEmpty else { return nil }
            return "\(entry.logicalID) has what the stack did not add, and what its successor would lack: "
                + "\(others.map { "the target " + $0 }.joined(separator: ", ")). To avoid that, add the new one beside it, and move that first."
        }
    }

    /// For a pipe or a mapping that begins to filter the queue.
    mutating func warningsOfOtherReaders(of queue: JSONValue, beside step: Step) throws(StackError) -> Warnings {
        let site: ResourceSite = survey.inspector.site
        let found: [QueueReader]? = try survey.readIfAllowed(step.entry) { () throws(CallFailure) -> [QueueReader] in
            do throws(CallFailure) {
                return try site.readers(of: queue)
            } catch {
                guard error.kind == .missing else { throw error }
                return []
            }
        }
        let deed: String = "\(step.resource.logicalID) deletes what its filters do not match"
        guard let found else {
            return Warnings(notes: ["\(deed), and the other readers of its queue cannot be listed."])
        }
        var own: Set<TextKey> = Set(former.entries.values.compactMap(\.identity?.reference).map { TextKey($0) })
        // An interrupted command has not recorded the identities of its last resources.
        for entry in former.sortedEntries where entry.identity == nil && !found.isEmpty {
            guard !request.abandons.contains(entry.logicalID), let live = try survey.sight(entry).live else { continue }
            own.insert(TextKey(live.identity.reference))
        }
        let others: [String] = found.filter { !own.contains(TextKey($0.reference)) }.map {
            "\($0.kind) \($0.reference)"
        }
        guard !others.isEmpty else { return Warnings() }
        let list: String = others.joined(separator: ", ")
        return Warnings(risks: [
            "\(deed), but its queue has other readers: \(list). To avoid that, give it a queue of its own."
        ])
    }

    private static func targetIDs(in properties: JSONObject) -> [String] {
        (properties["Targets"]?.array ?? []).compactMap { $0.object?["Id"]?.string }
    }
}

extension LiveResource {
    /// `wanted` with the present values of the properties in `left`, so that an update leaves those as they are.
    func keeping(_ left: [String], in wanted: JSONObject) -> JSONObject {
        var result: JSONObject = wanted
        for name in left { result[name] = properties[name] }
        return result
    }

    /// Whether a Deny or the boundary that `wanted` has in a property is missing.
    fileprivate func lacksDeny(in property: String, of wanted: JSONObject) -> Bool {
        guard property != Entry.boundary else { return properties[property] == nil }
        let documents: [JSONValue] =
            [properties[property] ?? .null] + (property == "PolicyDocument" ? otherDocuments : [])
        return (wanted[property]?.denyStatements ?? []).contains { (deny: JSONValue) -> Bool in
            documents.contains { !$0.denyStatements.contains { $0.includes(deny: deny) } }
        }
    }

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
    /// For a Deny: whether it equals the other, except for further actions and resources.
    fileprivate func includes(deny other: JSONValue) -> Bool {
        guard var narrowed = object, let fields = other.object else { return false }
        for name in ["Action", "Resource"] {
            guard let wanted = fields[name], let present = narrowed[name]?.elements,
                wanted.elements.allSatisfy(present.contains)
            else { continue }
            narrowed[name] = wanted
        }
        return PropertyShape.document.matches(.object(narrowed), other)
    }

    /// How many values are behind these fields, in all elements of all lists.
    fileprivate func count(at fields: ArraySlice<Substring>) -> Int {
        if let elements = array { return elements.reduce(0) { $0 + $1.count(at: fields) } }
        guard let name = fields.first else { return isBlank ? 0 : 1 }
        return object?[String(name)]?.count(at: fields.dropFirst()) ?? 0
    }
}
