import EventModel
import SansIO
import StackCalls
import StackResources
import TemplateTree

/// The entries of a record as one plan finds them. Each resource is read once.
struct Survey {
    /// What happens to an entry that is not needed any more.
    struct Removal {
        var action: StackChange.Action
        var reason: String?
        var contents: String?
    }

    /// What the resources that leave the stack and stay lose by the deletions.
    struct Losses {
        var notes: [String] = []
        var risks: [String] = []
        var problems: [TemplateError] = []
    }

    let inspector: Inspector
    private var retained: [Entry] = []
    private var abandoned: [Entry] = []
    /// Those that would be deleted, if they still existed.
    private var vanished: [Entry] = []
    private var deleted: [TextKey: [Entry]] = [:]
    /// The deleted ones with a Deny of somebody else.
    private var edited: [Entry] = []
    /// The logical ids of those that only resemble what an interrupted command was about to create.
    private var unproven: [String] = []
    private let names: StackNames
    /// Whether the resources of the template are done.
    private var isRemoving: Bool = false
    private var entriesByID: [TextKey: [Entry]] = [:]
    private var sightings: [TextKey: Sighting] = [:]

    init(_ record: StackRecord, inspector: Inspector) {
        self.inspector = inspector
        names = StackNames(stack: "", token: record.token)
        let entries: [Entry] = record.sortedEntries
        for role in Entry.Role.allCases {
            for entry in entries where entry.role == role {
                entriesByID[TextKey(entry.logicalID), default: []].append(entry)
            }
        }
    }

    /// After its removal.
    func deletes(_ entry: Entry) -> Bool { deleted[TextKey(entry.logicalID)]?.contains { $0.key == entry.key } == true }

    /// Nil unless the plan has read it, and has found it.
    func seen(_ entry: Entry) -> LiveResource? { sightings[entry.key]?.live }

    /// The current one first.
    func entries(of logicalID: String) -> [Entry] { entriesByID[TextKey(logicalID)] ?? [] }

    /// A policy without a mark or a fingerprint is foreign if what it is attached to is foreign.
    mutating func sight(_ entry: Entry) throws(StackError) -> Sighting {
        let sighting: Sighting = try directSight(entry)
        guard let live = sighting.live, live.mark == .impossible, live.identity.fingerprint == nil,
            let schema = ResourceTypes.named(entry.type)?.schema
        else { return sighting }
        let placement: Placement = Placement(schema)
        for parent in entry.dependencies.flatMap(entries) {
            guard let reference = parent.identity?.reference, placement.isAttached(entry.earliest, to: reference) else {
                continue
            }
            if case .foreign = try directSight(parent) { return .foreign }
        }
        return sighting
    }

    mutating func removal(of entry: Entry, isRetained: Bool, isAbandoned: Bool) throws(StackError) -> Removal {
        isRemoving = true
        if isRetained {
            retained.append(entry)
            return Removal(action: .retain)
        }
        if isAbandoned {
            abandoned.append(entry)
            return Removal(action: .forget, reason: "it is abandoned, and stays as it is")
        }
        switch try sight(entry) {
        case .gone:
            if entry.role == .current { vanished.append(entry) }
            return Removal(action: .forget, reason: "it does not exist")
        case .foreign:
            return Removal(action: .forget, reason: "the resource in its place was not made by the stack, and stays")
        case .own(let live, _):
            let inspector: Inspector = inspector
            let contents: String? = try read(entry) { () throws(CallFailure) -> String? in
                try inspector.type(of: entry).contents(of: live, at: inspector.site)
            }
            if isUnproven(entry, live: live) { unproven.append(entry.logicalID) }
            if let type = ResourceTypes.named(entry.type), live.hasEditedDeny(of: entry, type: type) {
                edited.append(entry)
            }
            deleted[TextKey(entry.logicalID), default: []].append(entry)
            return Removal(action: .delete, contents: contents)
        }
    }

    /// After all removals. A bus or a group cannot be deleted while it has a rule, an archive or a schedule.
    mutating func losses() throws(StackError) -> Losses {
        var result: Losses = Losses(notes: notesOnAssumedTargets)
        let removed: [Entry] = deleted.sorted { $0.key < $1.key }.flatMap(\.value)
        for bus in removed where bus.type == "AWS::Events::EventBus" {
            try noteRules(blocking: bus, besides: removed, in: &result)
        }
        for bus in removed where bus.type == Activity.retainedBus {
            try noteSubscribers(blocking: bus, besides: removed, in: &result)
        }
        for entry in removed where entry.type.hasBytePrefix("AWS::SQS::") && entry.type.hasSuffix("Policy") {
            guard entry.attempts.isEmpty, case .own(let live, let settings) = try sight(entry),
                let type = ResourceTypes.named(entry.type),
                type.drift(of: live, from: inspector.spec(entry, settings.properties)).contains("PolicyDocument")
            else { continue }
            result.notes.append("The statements of \(entry.logicalID) that were edited outside the stack stay.")
        }
        result.risks += try risksOfVanishedKeys()
        result.risks += edited.map(\.riskOfEditedDeny)
        result.risks += unproven.map {
            "A command ended while it was creating \($0), which has no mark, so somebody else may have made it. "
                + "To avoid deleting it, keep it with --abandon \($0)."
        }
        let denying: [Entry] = removed.filter { $0.deniesBeyond(removed) }
        for (index, entry) in (retained + abandoned).enumerated() {
            for policy in denying where policy.hasDeny(for: entry) {
                result.risks.append(
                    "\(entry.logicalID) stays, but \(policy.logicalID), which has a Deny for it, is deleted."
                )
            }
            for need in entry.dependencies.flatMap({ deleted[TextKey($0)] ?? [] }) {
                let id: String = need.logicalID
                if index < retained.count, entry.isInside(need), try sight(entry).live != nil {
                    let message: String = "\(id) cannot be deleted, because \(entry.logicalID) is retained in it"
                    result.problems.append(TemplateError(line: nil, "\(message) (--abandon \(id))"))
                } else if entry.type != "AWS::Lambda::Version" {
                    result.notes.append("\(entry.logicalID) stays, but \(id), which it depends on, is deleted.")
                }
            }
        }
        return result
    }

    private var notesOnAssumedTargets: [String] {
        let rules: [Entry] = entriesByID.values.joined().filter { sightings[$0.key]?.live?.hasAssumedTargets == true }
        return Set(rules.map(\.logicalID)).sorted().map {
            "The targets of \($0) cannot be read, because events:ListTargetsByRule is denied on its bus. "
                + "The plan assumes that nobody else has changed them."
        }
    }

    /// A bus is deleted after its policy. If a rule then kept it, the rule's owner would have lost its events and its access.
    private mutating func noteRules(blocking bus: Entry, besides removed: [Entry], in losses: inout Losses)
        throws(StackError)
    {
        guard let name = bus.name else { return }
        let site: ResourceSite = inspector.site
        let found: [String]? = try read(bus) { () throws(CallFailure) -> [String]? in try site.ruleNames(onBus: name) }
        guard let found else {
            return losses.risks.append(
                "The rules of \(bus.logicalID) cannot be listed. A rule of somebody else would keep the bus, but without its policy. "
                    + "To avoid that, get the permission events:ListRules."
            )
        }
        // A retained one is reported with its logical id.
        let known: [String] = (removed + retained).filter { $0.isInside(bus) }.compactMap { (entry: Entry) -> String? in
            entry.name.map { entry.type == Activity.archive ? "Events-Archive-\($0)" : $0 }
        }
        let others: [String] = found.filter { !known.contains($0) }
        guard !others.isEmpty else { return }
        let message: String =
            "\(bus.logicalID) cannot be deleted, because it has rules that the stack does not delete: "
            + "\(others.joined(separator: ", ")). Delete them first, or ask their owners to. "
            + "`busbar subscription subscribers \(name)` shows those of other accounts"
        losses.problems.append(TemplateError(line: nil, message))
    }

    /// After a restore, a resource can still be under a key that a later deployment has deleted.
    private mutating func risksOfVanishedKeys() throws(StackError) -> [String] {
        var risks: [String] = []
        let going: Set<TextKey> = Set(deleted.values.joined().map(\.key))
        for key in vanished {
            guard let command = try revival(of: key) else { continue }
            for user in entriesByID.values.joined().sorted(by: { $0.key < $1.key })
            where user.dependencies.contains(key.logicalID) && Activity.holdsData(user.type)
                && !going.contains(user.key)
            {
                guard try sight(user).live != nil else { continue }
                risks.append(
                    "\(key.logicalID) is scheduled for deletion, which erases what \(user.logicalID) has under it. "
                        + "To avoid that, first run `\(command)`."
                )
            }
        }
        return risks
    }

    /// See ``ResourceType/revival(of:at:)``.
    func revival(of entry: Entry) throws(StackError) -> String? {
        guard let identity = entry.identity else { return nil }
        return try read(entry) { () throws(CallFailure) -> String? in
            try inspector.type(of: entry).revival(of: identity, at: inspector.site)
        }
    }

    func read<Value>(_ entry: Entry, _ work: () throws(CallFailure) -> Value) throws(StackError) -> Value {
        do throws(CallFailure) {
            return try inspector.site.persisting(work)
        } catch {
            let id: String = entry.logicalID
            let remedy: String = isRemoving ? "--abandon \(id) forgets it" : "--skip \(id) leaves it alone"
            let hint: String = entry.versions.isEmpty ? "" : " (\(remedy))"
            throw StackError(.unavailable, "Nothing has changed, because \(id) cannot be read\(hint): \(error)")
        }
    }

    /// For what is not the stack's own; nil if the caller may not read it.
    func readIfAllowed<Value>(_ entry: Entry, _ work: () throws(CallFailure) -> Value) throws(StackError) -> Value? {
        try read(entry) { () throws(CallFailure) -> Value? in
            do throws(CallFailure) {
                return try work()
            } catch {
                guard error.kind == .denied else { throw error }
                return nil
            }
        }
    }

    /// A generated name, or a resource of the stack that it is a part of, proves as much as a mark.
    private func isUnproven(_ entry: Entry, live: LiveResource) -> Bool {
        guard entry.identity == nil, live.mark == .impossible, let schema = ResourceTypes.named(entry.type)?.schema,
            entry.name?.uppercased().contains(names.suffix(of: entry)) != true
        else { return false }
        let references: [String] = entry.dependencies.flatMap(entries).compactMap(\.identity?.reference)
        return !references.contains { Placement(schema).isAttached(entry.earliest, to: $0) }
    }

    private mutating func directSight(_ entry: Entry) throws(StackError) -> Sighting {
        if let known = sightings[entry.key] { return known }
        let inspector: Inspector = inspector
        let sighting: Sighting = try read(entry) { () throws(CallFailure) -> Sighting in try inspector.sight(entry) }
        sightings[entry.key] = sighting
        return sighting
    }
}

extension Entry {
    /// The resource's own name, or else its reference.
    var name: String? {
        let naming: ResourceSchema.Naming? = ResourceTypes.named(type)?.schema.naming
        return naming.flatMap { latest.properties[$0.property]?.string } ?? identity?.reference
    }

    fileprivate func isInside(_ container: Entry) -> Bool {
        guard Activity.isNamedLiterally(container.type), let name = container.name,
            type != "AWS::Events::EventBusPolicy"
        else { return false }
        let places: [String] =
            container.type == "AWS::Events::EventBus" ? ["EventBusName", "SourceArn"] : ["GroupName"]
        return places.compactMap { latest.properties[$0]?.string }.contains {
            TextKey($0) == TextKey(name) || (type == "AWS::Events::Archive" && $0.hasSuffix(":event-bus/" + name))
        }
    }

    func change(for removal: Survey.Removal) -> StackChange {
        StackChange(
            action: removal.action,
            logicalID: logicalID,
            type: type,
            name: name,
            reasons: (role == .current ? [] : ["an earlier command has left it"]) + (removal.reason.map { [$0] } ?? []),
            contents: removal.contents
        )
    }
}
