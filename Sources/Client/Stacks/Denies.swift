import EventModel
import SansIO
import StackResources
import StackTemplates

extension Entry {
    struct HolderKind {
        let type: String
        /// The properties by which a policy names holders of this type.
        let properties: [String]
    }

    static let holderKinds: [HolderKind] = [
        HolderKind(type: "AWS::SQS::Queue", properties: ["Queues", "Queue"]),
        HolderKind(type: "AWS::Events::EventBus", properties: ["EventBusName"]),
        HolderKind(type: Activity.retainedBus, properties: ["EventBusArn"]),
        HolderKind(type: "AWS::IAM::Role", properties: ["Roles", "RoleName"]),
        HolderKind(type: "AWS::IAM::User", properties: ["Users", "UserName"]),
        HolderKind(type: "AWS::IAM::Group", properties: ["Groups", "GroupName"]),
    ]

    /// Whether it is a policy with a Deny.
    var denies: Bool {
        type.hasSuffix("Policy") && versions.contains { !JSONValue.object($0.properties).denyStatements.isEmpty }
    }

    /// What a policy of this resource has among its `holderKeys`; nil for a type that has no policies.
    var holderKey: TextKey? {
        guard Self.holderKinds.contains(where: { $0.type == type }), let name else { return nil }
        return Self.holderKey(of: name, type: type)
    }

    /// The queues, buses and identities to which a policy is attached. The default bus, which is no stack's, may be missing.
    var holderKeys: [TextKey] {
        guard type.hasSuffix("Policy") else { return [] }
        var keys: [TextKey] = []
        for settings in versions {
            for kind in Self.holderKinds {
                let values: [JSONValue] = kind.properties.compactMap { settings.properties[$0] }
                let names: [String] = values.flatMap { $0.array ?? [$0] }.compactMap(\.string)
                keys += names.map { Self.holderKey(of: $0, type: kind.type) }
            }
        }
        return keys
    }

    func isPolicy(of holder: Entry) -> Bool {
        guard let key = holder.holderKey else { return false }
        return holderKeys.contains(key)
    }

    /// For a policy with a Deny: whether it is attached to the resource, or names it.
    func hasDeny(for entry: Entry) -> Bool { isPolicy(of: entry) || recordedDenies.contains { $0.names(entry) } }

    /// The properties of a policy without these holders in its lists, except those that `wanted` lists too.
    static func omitting(_ holders: Set<TextKey>, from properties: JSONObject, unlessIn wanted: JSONObject)
        -> JSONObject
    {
        guard !holders.isEmpty else { return properties }
        var result: JSONObject = properties
        for kind in holderKinds {
            for property in kind.properties {
                guard let names = properties[property]?.array else { continue }
                let kept: [JSONValue] = wanted[property]?.array ?? []
                let rest: [JSONValue] = names.filter { (name: JSONValue) -> Bool in
                    kept.contains(name) || !holders.contains(holderKey(of: name.string ?? "", type: kind.type))
                }
                result[property] = .array(rest)
            }
        }
        return result
    }

    /// A queue is recorded as the path of its URL, and IAM ignores case.
    static func holderKey(of name: String, type: String) -> TextKey {
        let last: String = ARN(name)?.retainedBusName ?? String(name.split(separator: "/").last ?? "")
        return TextKey("\(type)\n\(type.hasBytePrefix("AWS::IAM::") ? last.lowercased() : last)")
    }
}

extension [Entry] {
    /// A deletion can fail at any resource, and none may then be left without its Denies.
    ///
    /// The policy of a queue or a bus that is not deleted keeps its turn, because IAM rewrites its statements for a deleted principal.
    /// It waits only for the policies that it may limit.
    func withDeniesLast() -> [Entry] {
        let holders: Set<TextKey> = Set(compactMap(\.holderKey))
        let isLast: (Entry) -> Bool = { (entry: Entry) -> Bool in
            entry.denies
                && (!Activity.mergesStatements(entry.type) || entry.holderKeys.contains { holders.contains($0) })
        }
        let first: [Entry] = filter { !isLast($0) }
        guard first.contains(where: \.denies) else { return first + filter(isLast) }
        let denies: [Bool] = first.map(\.denies)
        let ordered: [Entry] = first.delaying { (entry: Int, earlier: Int) -> Bool in
            first[earlier].dependencies.contains(first[entry].logicalID)
        } preferably: { (entry: Int, other: Int) -> Bool in
            denies[entry] && !denies[other] && Activity.grantsAccess(first[other].type)
        }
        return ordered + filter(isLast)
    }
}

extension ResourceSpec {
    /// IAM deletes no identity that has a policy. So the identity takes these with it, once nothing else is in the way.
    func adopting(_ policies: [Entry], at site: ResourceSite) -> ResourceSpec {
        var result: ResourceSpec = self
        for policy in policies where policy.type.hasBytePrefix("AWS::IAM::") {
            let given: JSONObject = policy.latest.properties
            let isInline: Bool = Placement.isInlinePolicy(policy.type)
            let path: String = given["Path"]?.string ?? "/"
            let name: String = policy.name ?? ""
            let inline: JSONObject = ["PolicyName": .string(name)]
            let arn: String = "arn:\(site.partition):iam::\(site.account):policy\(path)\(name)"
            let list: String = isInline ? "Policies" : "ManagedPolicyArns"
            var elements: [JSONValue] = result.properties[list]?.array ?? []
            let element: JSONValue = isInline ? .object(inline) : .string(arn)
            if !elements.contains(element) { elements.append(element) }
            result.properties[list] = .array(elements)
        }
        return result
    }
}

extension LiveResource {
    /// Its permissions boundary, unless one of these sets of properties has it.
    func boundary(besides known: [JSONObject]) -> JSONValue? {
        guard let boundary = properties[Entry.boundary], !known.contains(where: { $0[Entry.boundary] == boundary })
        else { return nil }
        return boundary
    }

    /// The reasons why an update needs consent: it removes a Deny or a boundary that is not the entry's, not `wanted`, and not in `seen`.
    func losses(
        of entry: Entry,
        type: any ResourceType,
        wanted: JSONObject,
        unknown: [String] = [],
        seen: LiveResource? = nil
    ) -> [String] {
        var reasons: [String] = []
        if losesDeny(of: entry, type: type, wanted: wanted, seen: seen) { reasons.append(StackChange.lossOfDeny) }
        let own: [JSONObject] = entry.versions.map(\.properties) + [wanted]
        if boundary(besides: own + [seen?.properties ?? [:]]) != nil,
            unknown.contains(Entry.boundary) || own.contains(where: { $0[Entry.boundary]?.isBlank == false })
        {
            reasons.append(StackChange.lossOfBoundary)
        }
        return reasons
    }

    private func losesDeny(of entry: Entry, type: any ResourceType, wanted: JSONObject, seen: LiveResource?) -> Bool {
        let isMerged: Bool = entry.type.hasBytePrefix("AWS::SQS::") || entry.type == "AWS::Events::EventBus"
        let recorded: [JSONObject] = entry.versions.map(\.properties)
        let drifts: [[String]] = recorded.map { type.drift(of: self, from: ResourceSpec(owner: "", properties: $0)) }
        for member in properties.members {
            let property: String = member.key
            let hidden: [JSONValue] = property == "PolicyDocument" ? otherDocuments : []
            // A service may spell a whole policy in its own way, which only the type recognizes.
            let matches: Int = drifts.count { !$0.contains(property) }
            let isExplained: Bool = isMerged || property == "Policies" ? matches == drifts.count : matches > 0
            // The policy of a key is no drift until a template has one.
            let isTakenOver: Bool =
                property == Entry.keyPolicy && wanted[property] != nil && recorded.allSatisfy { $0[property] == nil }
            var values: [JSONValue] = isExplained && !isTakenOver ? [] : [member.value]
            let own: [JSONValue] = (recorded + [wanted]).compactMap { $0[property] }
            if property == "Policies" {
                // The inline policies of others stay.
                let names: [JSONValue] = own.flatMap { $0.array ?? [] }.compactMap { $0.object?["PolicyName"] }
                values = values.flatMap { $0.array ?? [] }.filter { names.contains($0.object?["PolicyName"] ?? .null) }
            }
            let planned: [JSONValue] = [seen?.properties[property] ?? .null] + (seen?.otherDocuments ?? [])
            let known: [JSONValue] = (own + planned).flatMap(\.denyStatements)
            let written: [JSONValue] = wanted[property].map { [$0] } ?? own
            let sids: [JSONValue] = written.flatMap(\.denyStatements).compactMap { $0.object?["Sid"] }
            let denies: [JSONValue] = (values + hidden).flatMap(\.denyStatements)
            for deny in denies where !isMerged || sids.contains(deny.object?["Sid"] ?? .null) {
                if !known.contains(where: { PropertyShape.document.matches(deny, $0) }) { return true }
            }
        }
        return false
    }
}
