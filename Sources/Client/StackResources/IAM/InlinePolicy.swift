import EventModel
import SansIO
import StackCalls

/// A policy inside a role, a user or a group.
///
/// It has no mark. It is a stack's if the recorded identity lists its place, or if it has the document that the stack has put or was
/// about to put. So neither an update nor its rollback changes a policy that somebody else has put under the same name.
struct InlinePolicy {
    /// The attribute of an identity with the places of the policies that the stack has put.
    static let attribute: String = "InlinePolicies"

    let holder: PolicyHolder
    let name: String
    let document: JSONValue

    /// `KIND/HOLDER/NAME`. None of the parts can have a slash.
    var place: String { "\(holder.kind.rawValue)/\(holder.name)/\(name)" }

    var denies: Bool { !document.denyStatements.isEmpty }

    static func places(of policies: [InlinePolicy]) -> JSONValue { .array(policies.map { .string($0.place) }) }

    /// The holders in the places of an identity.
    static func holders(in identity: ResourceIdentity?) -> [PolicyHolder] {
        (identity?.attributes.strings(in: attribute) ?? []).compactMap { (place: String) -> PolicyHolder? in
            let parts: [Substring] = place.split(separator: "/")
            guard parts.count == 3, let kind = PolicyHolder.Kind(rawValue: String(parts[0])) else { return nil }
            return PolicyHolder(kind: kind, name: String(parts[1]))
        }
    }

    func hasDocument(_ present: JSONValue) -> Bool { PropertyShape.document.matches(present, document) }

    /// Whether the document that is in its place is the stack's.
    func owns(_ present: JSONValue, _ identity: ResourceIdentity?) -> Bool {
        hasDocument(present) || identity?.attributes.strings(in: Self.attribute).hasIAMName(place) == true
    }

    func put(at site: ResourceSite) throws(CallFailure) {
        let input: JSONObject = holder.input(["PolicyName": .string(name), "PolicyDocument": document.documentText])
        try site.caller.perform(.iam, "Put\(holder.kind.rawValue)Policy", input)
    }

    func delete(at site: ResourceSite) throws(CallFailure) {
        guard !site.keptParts.has(name, of: holder) else { return }
        let input: JSONObject = holder.input(["PolicyName": .string(name)])
        try site.caller.callIfPresent(.iam, "Delete\(holder.kind.rawValue)Policy", input)
    }

    /// Puts the policies that differ, and deletes those of the stack that are no longer wanted.
    static func change(
        from former: [InlinePolicy],
        to wanted: [InlinePolicy],
        of identity: ResourceIdentity?,
        at site: ResourceSite
    ) throws(CallFailure) {
        var restricting: [InlinePolicy] = []
        var others: [InlinePolicy] = []
        var lifting: [InlinePolicy] = []
        for policy in wanted {
            guard let present = try policy.holder.inlineDocument(named: policy.name, at: site) else {
                if policy.denies { restricting.append(policy) } else { others.append(policy) }
                continue
            }
            if policy.hasDocument(present) { continue }
            let earlier: InlinePolicy? = former.first { [$0.place].hasIAMName(policy.place) }
            guard (earlier ?? policy).owns(present, identity) else {
                let text: String = "The \(policy.holder.title) has a policy \(policy.name) that this stack did not add."
                throw CallFailure(.conflict, text)
            }
            if hasDeny(policy.document, beyond: present) {
                restricting.append(policy)
            } else if hasDeny(present, beyond: policy.document) {
                lifting.append(policy)
            } else {
                others.append(policy)
            }
        }
        var obsolete: [InlinePolicy] = []
        for policy in former where !wanted.map(\.place).hasIAMName(policy.place) {
            guard let present = try policy.holder.inlineDocument(named: policy.name, at: site) else { continue }
            if policy.owns(present, identity) { obsolete.append(policy) }
        }
        try put(restricting + others + lifting, insteadOf: obsolete, at: site)
    }

    private static func hasDeny(_ document: JSONValue, beyond other: JSONValue) -> Bool {
        let known: [JSONValue] = other.denyStatements
        return document.denyStatements.contains { (deny: JSONValue) -> Bool in
            !known.contains { PropertyShape.document.matches(deny, $0) }
        }
    }

    /// Deletes last, so that a renamed policy never lapses, unless the holder cannot have both.
    private static func put(_ policies: [InlinePolicy], insteadOf others: [InlinePolicy], at site: ResourceSite)
        throws(CallFailure)
    {
        var obsolete: [InlinePolicy] = others
        for policy in policies {
            do throws(CallFailure) {
                try policy.put(at: site)
            } catch {
                guard error.code == "LimitExceeded", !obsolete.isEmpty else { throw error }
                guard site.acceptsGaps || !obsolete.contains(where: \.denies) else { throw error }
                while let other = obsolete.popLast() { try other.delete(at: site) }
                try policy.put(at: site)
            }
        }
        for other in obsolete.filter({ !$0.denies }) + obsolete.filter(\.denies) { try other.delete(at: site) }
    }
}
