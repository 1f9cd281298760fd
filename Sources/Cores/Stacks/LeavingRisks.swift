import EventModel
import SansIO
import StackResources

extension [Entry] {
    /// For resources that leave a stack and stay: what they do once these others are deleted.
    func risksOfOutlasting(_ removed: [Entry], through forwarding: Forwarding) -> [String] {
        var risks: [String] = []
        for entry in self where Activity.sends(entry.type) || entry.type == Activity.function {
            let buses: Set<TextKey> = forwarding.buses(behind: entry)
            let lost: [Entry] = removed.filter { (other: Entry) -> Bool in
                forwarding.route(of: other).bus.map(buses.contains) == true
                    || entry.relies(on: other)
            }
            guard !lost.isEmpty else { continue }
            risks.append(
                "\(entry.logicalID) stays and keeps sending, but these are deleted: \(lost.map(\.logicalID).joined(separator: ", ")). "
                    + "To avoid that, keep them too, or delete it with them."
            )
        }
        for policy in removed where policy.deniesBeyond(removed) {
            let exposed: [String] = filter { !policy.hasDeny(for: $0) && policy.mayLimit($0) }.map(\.logicalID)
            guard !exposed.isEmpty else { continue }
            risks.append(
                "\(policy.logicalID) is deleted, and its Deny may limit these, which stay: \(exposed.joined(separator: ", ")). "
                    + "To avoid that, keep it too, or remove it in an earlier deployment."
            )
        }
        return risks
    }
}

extension Entry {
    /// Whether a Deny may protect its data, or limit what it allows.
    var mayNeedDeny: Bool {
        let allows: Bool = versions.contains { AccessChange(of: type, from: [:], to: $0.properties).addsAllow }
        return Activity.holdsData(type) || type.hasBytePrefix("AWS::IAM::") && !type.hasSuffix("Policy") || allows
    }

    /// For a policy whose Denies do not name the entry: whether they may still limit its Allows, or protect its data.
    func mayLimit(_ entry: Entry) -> Bool {
        guard entry.mayNeedDeny else { return false }
        let denies: [JSONValue] = versions.flatMap { JSONValue.object($0.properties).denyStatements }
        return !Activity.holdsData(entry.type)
            || (denies.contains(where: \.mayDenyByPattern) && !Activity.mergesStatements(type))
    }

    /// For a sender or a function: whether the other is its target or its role, or a policy that may grant it access.
    func relies(on other: Entry) -> Bool {
        guard Activity.sends(type) || type == Activity.function else { return false }
        let isGrant: Bool = Activity.grantsAccess(other.type) && other.mayNeedDeny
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
    /// A new resource has only what the template gives it, so it lacks the restrictions that others have given its predecessor.
    mutating func risksOfOutsideRestrictions() throws(StackError) -> [String] {
        let newTypes: [String] = steps.filter(\.isNew).map(\.entry.type)
        let predecessors: [Entry] = leavingEntries.filter { $0.role == .current && newTypes.contains($0.type) }
        // One that is not deleted is still taken from the identities that list it.
        let detached: [Entry] = leavingEntries.filter { (entry: Entry) -> Bool in
            entry.type == Activity.managedPolicy && !survey.deletes(entry)
                && former.entries.values.contains { $0.dependencies.contains(entry.logicalID) }
        }
        var risks: [String] = []
        for entry in predecessors.filter({ $0.holderKey != nil || Activity.holdsData($0.type) }) + detached {
            let live: LiveResource?
            do throws(StackError) {
                live = try survey.sight(entry).live
            } catch {
                // Only what is abandoned or retained has not been read before.
                risks.append("\(entry.logicalID) cannot be read, and may have a Deny that its successor would lack.")
                continue
            }
            guard let live, let type = ResourceTypes.named(entry.type) else { continue }
            guard entry.type != Activity.managedPolicy else {
                if live.hasEditedDeny(of: entry, type: type) { risks.append(entry.riskOfEditedDeny) }
                continue
            }
            guard hasOutsideRestriction(live, of: entry, type: type) else { continue }
            risks.append(
                "\(entry.logicalID) has a Deny, a boundary, a key, an attachment or a group from outside the stack, which its successor would lack. "
                    + "To avoid that, add the new one beside it, restrict that too, and then move its users."
            )
        }
        return risks
    }

    private func hasOutsideRestriction(_ live: LiveResource, of entry: Entry, type: any ResourceType) -> Bool {
        func links(in properties: JSONObject) -> [TextKey] {
            let values: [JSONValue] = (AccessChange.links + [Entry.boundary]).flatMap { properties[$0]?.elements ?? [] }
            return values.compactMap(\.string).filter { !$0.isEmpty }.map { TextKey($0.lowercased()) }
        }
        for name in ["KmsMasterKeyId", "KmsKeyIdentifier", "KmsKeyId"] where live.properties[name]?.isBlank == false {
            if entry.versions.allSatisfy({ $0.properties[name] == nil }) { return true }
        }
        let policies: [Entry] = former.sortedEntries.filter { $0.isPolicy(of: entry) }
        let recorded: [JSONObject] = ([entry] + policies).flatMap(\.versions).map(blueprint.vault.comparable)
        let attached: [TextKey] = policies.compactMap(\.identity?.reference).map { TextKey($0.lowercased()) }
        guard Set(recorded.flatMap(links) + attached).isSuperset(of: links(in: live.properties)) else { return true }
        let known: [JSONValue] = recorded.flatMap { JSONValue.object($0).denyStatements }.map(\.withoutSid)
        // IAM spells a trust policy in its own way, which only the type recognizes.
        let trust: String = "AssumeRolePolicyDocument"
        var properties: JSONObject = live.properties
        if entry.versions.contains(where: {
            !type.drift(of: live, from: ResourceSpec(owner: "", properties: $0.properties)).contains(trust)
        }) {
            properties[trust] = nil
        }
        return (live.otherDocuments + [.object(properties)]).flatMap(\.denyStatements).contains {
            (deny: JSONValue) -> Bool in
            !deny.isPendingDeny && !known.contains { PropertyShape.document.matches(deny.withoutSid, $0) }
        }
    }
}

extension JSONValue {
    /// For a Deny: whether it may apply to a resource whose ARN it does not have.
    var mayDenyByPattern: Bool {
        guard let resources = object?["Resource"]?.elements else { return true }
        return resources.contains { (resource: JSONValue) -> Bool in
            let fields: [Substring] =
                resource.string?.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false) ?? []
            // The partition, the region and the account are known to match.
            return fields.count < 6 || (fields[2] + fields[5]).contains { "*?$".contains($0) }
        }
    }

    fileprivate var withoutSid: JSONValue {
        guard var statement = object else { return self }
        statement["Sid"] = nil
        return .object(statement)
    }
}
