import EventModel
import SansIO
import StackCalls
import StackResources
import StackTemplates
import TemplateTree

extension Planner {
    /// Finds the step for a resource: on an entry that it can use, or else on a new one.
    mutating func place(_ resource: Declared) throws(StackError) {
        let entries: [Entry] = survey.entries(of: resource.logicalID).filter { !taken.contains($0.key) }
        var reasons: [String] = entries.contains { $0.type != resource.source.type } ? ["the type changes"] : []
        var isPlaced: Bool = false
        for entry in entries where entry.type == resource.source.type && !isPlaced {
            guard let wanted = evaluate(resource, as: entry) else { return }
            let replacing: [String] = wanted.changes(from: entry.earliest).filter(resource.type.schema.replaces)
            if replacing.isEmpty {
                isPlaced = try use(entry, for: resource, wanted)
            } else if entry.role == .current {
                reasons = Self.reasons(for: replacing, in: wanted)
            }
        }
        let count: Int = steps.count
        if !isPlaced { try placeAnew(resource, reasons: reasons) }
        guard isPlaced || steps.count > count, steps.last?.change != nil else { return }
        if let current = entries.first(where: { $0.role == .current && !taken.contains($0.key) }) {
            replaced[current.key] = steps.count - 1
        }
    }

    private mutating func evaluate(_ resource: Declared, as entry: Entry) -> Wanted? {
        do throws(TemplateErrors) {
            return try blueprint.wanted(resource, as: entry, given: foreseen, at: survey.inspector.site)
        } catch {
            problems += error.errors
            // Its entries are no removals, which would only be read in vain.
            taken.formUnion(survey.entries(of: resource.logicalID).map(\.key))
            return nil
        }
    }

    /// False if the entry's resource is foreign.
    private mutating func use(_ entry: Entry, for resource: Declared, _ wanted: Wanted) throws(StackError) -> Bool {
        switch try survey.sight(entry) {
        case .foreign:
            return false
        case .own(let live, let settings):
            try update(entry, live: live, seenAs: settings, for: resource, wanted, reasons: [])
        case .gone:
            let wasDeleted: Bool = entry.role == .current && entry.identity != nil
            if wasDeleted, let command = try survey.revival(of: entry) {
                risksOfSteps.append(
                    "\(entry.logicalID) is scheduled for deletion, which erases what it encrypts, and would be replaced. "
                        + "To avoid that, first run `\(command)`."
                )
            }
            var step: Step = Step(resource: resource, entry: entry, kind: .create)
            step.change = change(.create, step, wanted, reasons: wasDeleted ? ["it was deleted outside the stack"] : [])
            if let identity = entry.identity, resource.type.schema.naming != nil, let name = entry.name {
                foreseen.foresee(identity, named: name, of: resource.logicalID)
            }
            add(step, wanted)
        }
        return true
    }

    private mutating func update(
        _ recorded: Entry,
        live: LiveResource,
        seenAs settings: Settings,
        for resource: Declared,
        _ wanted: Wanted,
        reasons given: [String]
    ) throws(StackError) {
        var entry: Entry = recorded
        entry.identity = live.identity
        record.entries[entry.key] = entry
        foreseen.set(live.identity, of: resource.logicalID)
        existing.set(live.identity, of: resource.logicalID)
        let isSettled: Bool = entry.role == .current && entry.attempts.isEmpty
        let found: [String] = outsideChanges(of: recorded, in: live, seenAs: settings, type: resource.type)
        let left: [String] = leftDrift(among: found, of: entry, live: live, becoming: wanted)
        let drift: [String] = found.filter { !left.contains($0) }
        var reasons: [String] = given + Self.reasons(for: wanted.changes(from: entry.earliest), in: wanted)
        if live.hasAssumedTargets, wanted.changes(from: entry.earliest).contains("Tags") {
            // If the bus's policy lacks the actions on tags too, a rollback could no longer read the rule.
            let inspector: Inspector = survey.inspector
            _ = try survey.read(entry) { () throws(CallFailure) -> LiveResource? in
                try inspector.occupant(of: entry, wanted.known)
            }
        }
        if !isSettled, given.isEmpty { reasons.append("an earlier command has not finished with it") }
        if !reasons.isEmpty || !drift.isEmpty {
            reasons += live.losses(
                of: blueprint.vault.comparable(entry),
                type: resource.type,
                wanted: live.keeping(left, in: wanted.known),
                unknown: wanted.unknown
            )
        }
        var step: Step = Step(resource: resource, entry: entry, kind: isSettled && drift.isEmpty ? .compare : .update)
        step.live = live
        step.leftDrift = left
        checkRevocation(of: step, becoming: wanted)
        if !reasons.isEmpty || !drift.isEmpty {
            step.change = change(entry.role == .new ? .create : .update, step, wanted, reasons: reasons, drift: drift)
            if !left.contains(where: Retention.properties.contains) {
                step.change?.contents = try survey.loss(of: entry, live: live, type: resource.type, becoming: wanted)
            }
            noteRisksOfOverwriting(by: step, wanted, live: live)
            if step.change?.removesDeny == false {
                step.entry.adopt(drift, from: live, becoming: wanted, type: resource.type)
                record.entries[entry.key] = step.entry
            }
        }
        add(step, wanted)
    }

    /// The drift of a committed resource. A property that an interrupted command was changing may be in between, so it does not count.
    func outsideChanges(
        of entry: Entry,
        in live: LiveResource,
        seenAs settings: Settings,
        type: any ResourceType
    ) -> [String] {
        guard entry.role == .current, entry.identity != nil else { return [] }
        let properties: JSONObject =
            Activity.showsSecrets(entry.type) ? blueprint.vault.reveal(settings) : settings.properties
        let attempted: [String] = entry.attempts.flatMap { $0.changes(from: entry.earliest) }
        return type.drift(of: live, from: survey.inspector.spec(entry, properties)).filter { !attempted.contains($0) }
    }

    private mutating func placeAnew(_ resource: Declared, reasons: [String]) throws(StackError) {
        let id: String = resource.logicalID
        let generation: Int = nextGenerations[TextKey(id)] ?? 0
        let entry: Entry = Entry(
            logicalID: id,
            type: resource.source.type,
            origin: id,
            generation: generation,
            role: .new
        )
        guard let wanted = evaluate(resource, as: entry) else { return }
        var step: Step = Step(resource: resource, entry: entry, kind: .create)
        let placement: Placement = Placement(resource.type.schema)
        let found: [Entry] = placement.places(of: wanted.value, node: resource.properties).flatMap { holders[$0] ?? [] }
        // Of several policies on one queue, the one with the same statements is the one that was renamed.
        for holder in found.filter({ wanted.changes(from: $0.latest).isEmpty }) + found {
            guard !step.obstacles.contains(holder.key), case .own(let live, let settings) = try survey.sight(holder)
            else { continue }
            let isFree: Bool = !taken.contains(holder.key)
            if isFree, !declared.contains(TextKey(holder.logicalID)) {
                guard let moved = evaluate(resource, as: holder) else { return }
                if !moved.changes(from: holder.earliest).contains(where: resource.type.schema.replaces) {
                    let reason: String = "its logical id was \(holder.logicalID)"
                    return try update(holder, live: live, seenAs: settings, for: resource, moved, reasons: [reason])
                }
            }
            guard placement.isExclusive else { continue }
            guard isFree, holder.role != .current, !holder.isRetained, !request.abandons.contains(holder.logicalID)
            else {
                return problems.append(Self.collision(of: resource, with: holder, reasons: reasons))
            }
            obstacles.append(holder.change(for: try survey.removal(of: holder, isRetained: false, isAbandoned: false)))
            taken.insert(holder.key)
            step.obstacles.append(holder.key)
        }
        // Without a name, only all its properties tell a resource from others.
        let hasName: Bool = placement.isExclusive && !placement.properties.isEmpty
        let isKnown: Bool =
            hasName ? !placement.properties.contains(where: wanted.unknown.contains) : wanted.unknown.isEmpty
        if isKnown, step.obstacles.isEmpty {
            let inspector: Inspector = survey.inspector
            let occupant: LiveResource? = try survey.read(entry) { () throws(CallFailure) -> LiveResource? in
                try inspector.occupant(of: entry, wanted.known)
            }
            if let occupant { return try recover(occupant, as: entry, for: resource, wanted) }
            step.isPlaceReserved = resource.type.schema.naming.map { resource.properties[$0.property] == nil } ?? false
        }
        step.change = change(.create, step, wanted, reasons: reasons)
        add(step, wanted)
    }

    /// Takes back a resource with the stack's mark: one that was retained, or is newer than a record from a backup.
    private mutating func recover(_ live: LiveResource, as new: Entry, for resource: Declared, _ wanted: Wanted)
        throws(StackError)
    {
        var entry: Entry = new
        entry.attempts = [wanted.settings]
        let subject: String = entry.name.map { "\(resource.source.type) \($0)" } ?? "such a resource"
        guard case .owner(let owner) = live.mark, let generation = blueprint.names.generation(in: owner, of: new.origin)
        else {
            return problems.append(occupation(of: entry, for: resource))
        }
        entry.generation = generation
        entry.role = .unused
        entry.policy = resource.policy
        let drift: [String] = resource.type.drift(of: live, from: survey.inspector.spec(entry, wanted.known))
        guard former.entries[entry.key] == nil,
            !drift.contains(where: { resource.type.schema.replaces($0) && !wanted.unknown.contains($0) })
        else {
            return problems.append(resource.error("\(subject) exists already with other fixed properties. Delete it"))
        }
        let reason: String = "it has the stack's mark, and returns to the stack"
        try update(entry, live: live, seenAs: wanted.settings, for: resource, wanted, reasons: [reason])
    }

    private func occupation(of entry: Entry, for resource: Declared) -> TemplateError {
        let properties: JSONObject = entry.latest.properties
        let skip: String = "or --skip \(resource.logicalID)"
        if let other = sharer(with: entry) {
            let name: String = Activity.mergesStatements(entry.type) ? "statement" : "policy"
            let remedy: String = Activity.mergesStatements(entry.type) ? "a Sid" : "a PolicyName"
            return resource.error(
                "\(other.logicalID) has this \(name) already. To move it without a lapse, give it \(remedy) of its own"
            )
        }
        guard Placement(resource.type.schema).isExclusive else {
            let queues: [JSONValue] = properties["Queues"]?.array ?? [properties["Queue"] ?? .null]
            let names: [Substring] = queues.compactMap { $0.string?.split(separator: "/").last }
            let statements: [JSONValue] = properties["PolicyDocument"]?.object?["Statement"]?.array ?? []
            let ids: [String] = statements.map { $0.object?["Sid"]?.string ?? "one without a Sid" }
            return resource.error(
                "the policy of the queue \(names.joined(separator: " or ")) has one of these statements already: "
                    + "\(ids.joined(separator: ", ")). Give yours a Sid of their own, remove the other one, \(skip)"
            )
        }
        let subject: String = entry.name.map { "\(entry.type) \($0)" } ?? "an \(entry.type) in its place"
        let wasOwn: Bool = survey.entries(of: resource.logicalID).contains { $0.role == .current }
        let doubt: String = wasOwn ? "cannot be recognized as this stack's" : "is not this stack's"
        return resource.error(
            "\(subject) exists already, and \(doubt). Give it another name, delete the other one, \(skip)"
        )
    }

    /// Another resource of the stack that has one of the entry's statements or inline policies.
    private func sharer(with entry: Entry) -> Entry? {
        func parts(of entry: Entry) -> SharedParts {
            var parts: SharedParts = SharedParts()
            parts.add(entry.latest.properties, of: entry.type, at: survey.inspector.site)
            return parts
        }
        guard Activity.mergesStatements(entry.type) || Placement.isInlinePolicy(entry.type) else { return nil }
        let own: SharedParts = parts(of: entry)
        return former.sortedEntries.first {
            ($0.logicalID != entry.logicalID || $0.type != entry.type) && parts(of: $0).overlaps(own)
        }
    }

    private mutating func add(_ planned: Step, _ wanted: Wanted) {
        var step: Step = planned
        let placement: Placement = Placement(step.resource.type.schema)
        let places: [TextKey] = placement.places(of: wanted.value, node: step.resource.properties)
        for place in places where placement.isExclusive {
            if let other = claims.updateValue(step.resource.logicalID, forKey: place), other != step.resource.logicalID
            {
                problems.append(step.resource.error("it has the same name as \(other)"))
            }
        }
        if step.change != nil {
            step.newNeeds = Set(step.resource.source.dependencies).filter { (id: String) -> Bool in
                steps.contains { $0.isNew && $0.resource.logicalID == id }
            }
            step.noteChanges(becoming: wanted, vault: blueprint.vault)
            step.hasOnlyNewHolders = hasOnlyNewHolders(step)
            account(for: wanted, of: step)
        }
        keyAliases.note(wanted, of: step)
        taken.insert(step.entry.key)
        steps.append(step)
    }

    /// For a policy: whether it applies only to new resources.
    private func hasOnlyNewHolders(_ step: Step) -> Bool {
        let properties: [TemplateNode] = (Placement.parentProperties + ["Queue"]).compactMap {
            step.resource.properties[$0]
        }
        let holders: [TemplateNode] = properties.flatMap { $0.list ?? [$0] }
        guard !holders.isEmpty else { return step.isNew && step.entry.type == Activity.managedPolicy }
        return holders.allSatisfy { (holder: TemplateNode) -> Bool in
            let ids: [String] = blueprint.references(in: holder).map(\.logicalID)
            return !ids.isEmpty && step.newNeeds.isSuperset(of: ids)
        }
    }

    private func change(
        _ action: StackChange.Action,
        _ step: Step,
        _ wanted: Wanted,
        reasons: [String],
        drift: [String] = []
    ) -> StackChange {
        let name: String? = step.resource.type.schema.naming.flatMap { wanted.known[$0.property]?.string }
        return StackChange(
            action: action,
            logicalID: step.resource.logicalID,
            type: step.entry.type,
            name: name ?? (step.kind == .create ? nil : step.entry.name),
            reasons: reasons,
            drift: drift
        )
    }

    private static func reasons(for properties: [String], in wanted: Wanted) -> [String] {
        properties.map { "\($0) \(wanted.unknown.contains($0) ? "may change" : "changes")" }
    }

    private static func collision(of resource: Declared, with holder: Entry, reasons: [String]) -> TemplateError {
        guard holder.logicalID == resource.logicalID else {
            return resource.error(
                "\(holder.logicalID) has this name until the deployment ends. Deploy its removal or renaming first"
            )
        }
        let cause: String = reasons.isEmpty ? "" : " (\(reasons.joined(separator: ", ")))"
        return resource.error(
            "it must be replaced\(cause), but the new resource is created first and cannot have the same name. "
                + "Give it another name, or deploy its removal first"
        )
    }
}
