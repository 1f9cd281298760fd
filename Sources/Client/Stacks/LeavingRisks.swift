import EventModel
import SansIO
import StackResources

extension Entry {
    /// For a sender or a function: whether the other is its target or its role, or a policy that may grant it access.
    func relies(on other: Entry) -> Bool {
        guard Activity.sends(type) || type == Activity.function else { return false }
        let isGrant: Bool = Activity.grantsAccess(other.type)
        let needs: [String] = dependencies + (Activity.sends(type) ? [logicalID] : [])
        if isGrant, other.dependencies.contains(where: needs.contains) { return true }
        return dependencies.contains(other.logicalID) && (Activity.sends(type) || other.type == "AWS::IAM::Role")
    }

    /// Whether it is a policy with a Deny that still applies to something when these resources are gone.
    func deniesBeyond(_ removed: [Entry]) -> Bool {
        guard denies else { return false }
        let holders: [TextKey] = holderKeys
        // The identities that list a managed policy keep it from being deleted.
        guard !holders.isEmpty else { return type != Activity.managedPolicy }
        return !Set(removed.compactMap(\.holderKey)).isSuperset(of: holders)
    }
}

extension Planner {
    /// A managed policy that is not deleted is still taken from the identities that list it.
    mutating func risksOfDetachedPolicies() throws(StackError) -> [String] {
        let detached: [Entry] = leavingEntries.filter { (entry: Entry) -> Bool in
            entry.type == Activity.managedPolicy && !survey.deletes(entry)
                && former.entries.values.contains { $0.dependencies.contains(entry.logicalID) }
        }
        var risks: [String] = []
        for entry in detached {
            let live: LiveResource?
            do throws(StackError) {
                live = try survey.sight(entry).live
            } catch {
                risks.append("\(entry.logicalID) cannot be read, and may have a Deny that would stop applying.")
                continue
            }
            guard let live, let type = ResourceTypes.named(entry.type) else { continue }
            if live.hasEditedDeny(of: entry, type: type) { risks.append(entry.riskOfEditedDeny) }
        }
        return risks
    }
}
