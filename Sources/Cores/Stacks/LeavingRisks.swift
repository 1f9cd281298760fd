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
        for entry in self {
            guard let alias = removed.first(where: entry.mayNeedAlias) else { continue }
            risks.append(
                "\(entry.logicalID) stays, but the alias \(alias.logicalID) is deleted, by which a Deny may name its key. To avoid that, keep it too."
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

    /// Whether it is a key or has one, and the other is an alias. A Deny may test `kms:ResourceAliases`.
    func mayNeedAlias(_ other: Entry) -> Bool {
        guard other.type == "AWS::KMS::Alias" else { return false }
        if type == "AWS::KMS::Key" { return other.dependencies.contains(logicalID) }
        return versions.contains { (settings: Settings) -> Bool in
            KeyAliases.properties.contains { settings.properties[$0]?.isBlank == false }
        }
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
}
