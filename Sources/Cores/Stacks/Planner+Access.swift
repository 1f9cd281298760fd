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
    var leavingEntries: [Entry] { former.sortedEntries.filter { !taken.contains($0.key) } }

    /// Those of them that a Deny may protect or bind.
    var leavingSubjects: [Entry] {
        leavingEntries.filter { (entry: Entry) -> Bool in
            let exists: Bool = record.entries[entry.key] != nil || request.abandons.contains(entry.logicalID)
            return exists && entry.identity != nil && (Activity.holdsData(entry.type) || entry.holderKey != nil)
        }
    }

    /// A policy that comes or goes with all its holders is not among them.
    func accessWrites(deleting deleted: [Entry]) -> [AccessWrite] {
        var writes: [AccessWrite] = []
        for step in steps where step.change != nil && !step.isForNewHolders {
            let isAtomic: Bool = step.isNew || step.access.documents.count == 1
            let access: AccessChange = resolvingLinks(of: step.access)
            writes.append(AccessWrite(logicalID: step.resource.logicalID, access: access, isAtomic: isAtomic))
        }
        let holders: Set<TextKey> = Set(deleted.compactMap(\.holderKey))
        for entry in deleted where Activity.grantsAccess(entry.type) {
            // The identities that list a managed policy have their own changes.
            let isUnattached: Bool = entry.holderKeys.isEmpty && entry.type == Activity.managedPolicy
            if isUnattached || (!entry.holderKeys.isEmpty && holders.isSuperset(of: entry.holderKeys)) { continue }
            var access: AccessChange = AccessChange()
            for version in entry.versions {
                access.formUnion(AccessChange(of: entry.type, from: version.properties, to: [:]))
            }
            writes.append(AccessWrite(logicalID: entry.logicalID, access: access, isAtomic: true))
        }
        return writes.filter { $0.access.mayGrantMore || $0.access.mayGrantLess }
    }

    func risks(of writes: [AccessWrite]) -> [String] {
        var risks: [String] = []
        let total: AccessChange = AccessChange(uniting: writes.map(\.access))
        if total.mixesDirections, writes.count > 1 || writes.contains(where: { !$0.isAtomic }) {
            let ids: String = writes.map(\.logicalID).joined(separator: ", ")
            risks.append(
                "The changes of \(ids) both restrict and widen access, and involve a Deny. In between, it may be missing. To avoid that, "
                    + "add Denies and remove Allows in one deployment, and add Allows and remove Denies in the next."
            )
        }
        let lifting: [String] = writes.filter(\.access.removesDeny).map(\.logicalID)
        let exposed: [String] = leavingSubjects.map(\.logicalID)
        if !lifting.isEmpty, !exposed.isEmpty {
            risks.append(
                "A Deny of \(lifting.joined(separator: ", ")) changes or goes while these are replaced or removed: "
                    + "\(exposed.joined(separator: ", ")). They, or what waits for them, may outlast it. To avoid that, "
                    + "keep the Deny with their ARNs spelled out, and change it in a later deployment."
            )
        }
        return risks
    }

    /// An attachment or a membership counts as an Allow, and as a Deny unless it is known to have none.
    private func resolvingLinks(of access: AccessChange) -> AccessChange {
        var result: AccessChange = access
        result.addsAllow = access.addsAllow || access.addsLink
        result.removesAllow = access.removesAllow || access.removesLink
        result.addsDeny = access.addsDeny || access.addedLinks.contains(where: mayDeny)
        result.removesDeny = access.removesDeny || access.removedLinks.contains(where: mayDeny)
        return result
    }

    private func mayDeny(link: JSONValue) -> Bool {
        let text: String = link.string ?? ""
        if text.contains(":iam::aws:policy/") { return text.contains("Deny") }
        let entries: [Entry] = former.sortedEntries
        guard text == Step.unknownValue || entries.contains(where: { $0.identity?.reference == text }) else {
            return true
        }
        // A group has further policies, so any Deny of an identity counts.
        let recorded: [Entry] = entries.filter { (entry: Entry) -> Bool in
            entry.versions.contains { !JSONValue.object($0.properties).denyStatements.isEmpty }
        }
        return (recorded + steps.filter(\.hasDeny).map(\.entry)).contains { $0.type.hasBytePrefix("AWS::IAM::") }
    }

    /// Whether it is a new identity, bus or key, or a new policy that applies only to new resources.
    func isForNewHolders(_ step: Step) -> Bool {
        guard step.isNew else { return false }
        guard Activity.grantsAccess(step.entry.type) else { return true }
        let properties: [TemplateNode] = (Placement.parentProperties + ["Queue"]).compactMap {
            step.resource.properties[$0]
        }
        let holders: [TemplateNode] = properties.flatMap { $0.list ?? [$0] }
        guard !holders.isEmpty else { return step.entry.type == Activity.managedPolicy }
        return holders.allSatisfy { (holder: TemplateNode) -> Bool in
            let ids: [String] = blueprint.references(in: holder).map(\.logicalID)
            return !ids.isEmpty && step.newNeeds.isSuperset(of: ids)
        }
    }
}
