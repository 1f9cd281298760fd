import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// The changes of access that need no consent. Any other plan that touches a Deny is a risk.
///
/// If a plan only restricts access, or only widens it, no state in between grants more than one of the two templates does. That holds
/// in any order, and so also in a rollback and after an interruption. One call that writes one document has no state in between.
extension Planner {
    /// A change of who may use the resources that exist before and after the deployment.
    struct AccessWrite {
        let logicalID: String
        let access: AccessChange
        let isAtomic: Bool
    }

    /// The entries that are deleted, replaced, retained or abandoned.
    var leavingEntries: [Entry] {
        let obstacles: Set<TextKey> = Set(steps.flatMap(\.obstacles))
        return former.sortedEntries.filter { !taken.contains($0.key) || obstacles.contains($0.key) }
    }

    /// Those of them that a Deny may protect or bind.
    var leavingSubjects: [Entry] {
        leavingEntries.filter { (entry: Entry) -> Bool in
            let exists: Bool = record.entries[entry.key] != nil || request.abandons.contains(entry.logicalID)
            return exists && entry.identity != nil && !Activity.grantsAccess(entry.type)
        }
    }

    /// A policy that comes or goes with all its holders is not among them.
    func accessWrites(deleting deleted: [Entry]) -> [AccessWrite] {
        let holders: Set<TextKey> = Set(deleted.compactMap(\.holderKey))
        // An interrupted command may have given a policy its new holders already.
        let newHolders: Set<TextKey> = Set(steps.filter(\.isNew).compactMap(\.entry.holderKey))
        func losesAllHolders(_ policy: Entry) -> Bool {
            !holders.isDisjoint(with: policy.holderKeys) && holders.union(newHolders).isSuperset(of: policy.holderKeys)
        }
        var writes: [AccessWrite] = []
        for step in steps where step.change != nil {
            // What an interrupted command has left is in use, unless this one only completes it.
            let isFresh: Bool = step.kind == .create || (step.isNew && step.changed.isEmpty)
            let movesOn: Bool = losesAllHolders(step.entry) && (!step.denies.isEmpty || !step.entry.denies)
            if step.hasOnlyNewHolders, isFresh || movesOn { continue }
            let isAtomic: Bool = isFresh || (step.access.documents.count == 1 && !step.changesRole)
            writes.append(AccessWrite(logicalID: step.resource.logicalID, access: effect(of: step), isAtomic: isAtomic))
        }
        for entry in deleted where Activity.grantsAccess(entry.type) {
            // The identities that list a managed policy have their own changes.
            let isUnattached: Bool = entry.holderKeys.isEmpty && entry.type == Activity.managedPolicy
            if isUnattached || losesAllHolders(entry) { continue }
            let changes: [AccessChange] = entry.versions.map {
                AccessChange(of: entry.type, from: $0.properties, to: [:])
            }
            writes.append(
                AccessWrite(logicalID: entry.logicalID, access: AccessChange(uniting: changes), isAtomic: true)
            )
        }
        return writes.filter { $0.access.mayGrantMore || $0.access.mayGrantLess }
    }

    func risks(of writes: [AccessWrite], retained: Set<TextKey>) -> [String] {
        var risks: [String] = []
        let total: AccessChange = AccessChange(uniting: writes.map(\.access))
        if total.mixesDirections, writes.count > 1 || writes.contains(where: { !$0.isAtomic }) {
            let ids: String = Set(writes.map { TextKey($0.logicalID) }).sorted().map(\.text).joined(separator: ", ")
            risks.append(
                "The changes of \(ids) both restrict and widen access, and involve a Deny. In between, it may be missing. To avoid that, "
                    + "add Denies and remove Allows in one deployment, and add Allows and remove Denies in the next. "
                    + "Change a role, a membership or an attachment in a deployment of its own."
            )
        }
        let lifting: [String] = writes.filter(\.access.removesDeny).map(\.logicalID)
        let keptAllows: [Entry] = leavingEntries.filter {
            Activity.grantsAccess($0.type) && $0.mayNeedDeny
                && (retained.contains($0.key) || request.abandons.contains($0.logicalID))
        }
        let exposed: [String] = (leavingSubjects + keptAllows).map(\.logicalID)
        if !lifting.isEmpty, !exposed.isEmpty {
            risks.append(
                "A Deny of \(lifting.joined(separator: ", ")) changes or goes while these are replaced or removed: "
                    + "\(exposed.joined(separator: ", ")). They, or what waits for them, may outlast it. To avoid that, "
                    + "keep the Deny with their ARNs spelled out, and change it in a later deployment."
            )
        }
        let yielding: [String] = steps.filter { $0.narrowsRoute || $0.stops }.map(\.resource.logicalID)
        if !lifting.isEmpty, !yielding.isEmpty {
            risks.append(
                "A Deny of \(lifting.joined(separator: ", ")) changes or goes while these still send what it may refuse: "
                    + "\(yielding.joined(separator: ", ")). To avoid that, narrow or stop them in an earlier deployment."
            )
        }
        return risks
    }

    /// An attachment or a membership counts as an Allow, and as a Deny unless it is known to have none. Another role is another set of
    /// Allows, and a boundary denies what it does not allow.
    private func effect(of step: Step) -> AccessChange {
        let access: AccessChange = step.access
        let arn: JSONValue? = step.entry.identity.map { .string($0.reference) }
        let isBoundary: Bool =
            step.entry.type == Activity.managedPolicy && arn != nil
            && (step.isBoundary
                || former.entries.values.contains { $0.versions.contains { $0.properties[Entry.boundary] == arn } })
        var result: AccessChange = access
        result.addsAllow = access.addsAllow || access.addsLink || step.changesRole
        result.removesAllow = access.removesAllow || access.removesLink || step.changesRole
        result.addsDeny =
            access.addsDeny || access.addedLinks.contains(where: mayDeny) || (isBoundary && access.removesAllow)
        result.removesDeny =
            access.removesDeny || access.removedLinks.contains(where: mayDeny) || (isBoundary && access.addsAllow)
        return result
    }

    private func mayDeny(link: JSONValue) -> Bool {
        let text: String = link.string ?? ""
        if text.contains(":iam::aws:policy/") { return text.contains("Deny") }
        let entries: [Entry] = former.sortedEntries
        let linked: Entry? = entries.first { $0.type.hasBytePrefix("AWS::IAM::") && $0.identity?.reference == text }
        guard text == Step.unknownValue || linked != nil else { return true }
        // Others can give a group further policies.
        if linked?.type == "AWS::IAM::Group" { return true }
        let recorded: [Entry] = entries.filter { (entry: Entry) -> Bool in
            entry.versions.contains { !JSONValue.object($0.properties).denyStatements.isEmpty }
        }
        return (recorded + steps.filter { !$0.denies.isEmpty }.map(\.entry)).contains {
            $0.type.hasBytePrefix("AWS::IAM::")
        }
    }

    /// Whether it is a new identity, bus or key, or a policy that applies only to new resources.
    func hasOnlyNewHolders(_ step: Step) -> Bool {
        guard Activity.grantsAccess(step.entry.type) else { return step.isNew }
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
}
