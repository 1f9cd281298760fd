import EventModel
import SansIO

/// Attachments, inline policies and statements. Two resources of a template can name the same one, which exists only once.
package struct SharedParts {
    private var links: Set<TextKey> = []
    /// By the path of a queue's URL, or the name of a bus.
    private var statements: [TextKey: [JSONValue]] = [:]

    package init() {}

    /// Adds those that a resource with these properties has.
    package mutating func add(_ properties: JSONObject, of type: String, at site: ResourceSite) {
        switch type {
        case "AWS::SQS::QueuePolicy", "AWS::SQS::QueueInlinePolicy":
            for queue in properties.strings(in: "Queues") + [properties["Queue"]?.string].compactMap({ $0 }) {
                statements[TextKey(queue), default: []] += PolicyStatements(properties["PolicyDocument"]).statements
            }
        case "AWS::Events::EventBus":
            let bus: TextKey = TextKey(properties["Name"]?.string ?? "")
            statements[bus, default: []] += PolicyStatements(properties["Policy"]).statements
        case "AWS::Events::EventBusPolicy":
            guard var statement = properties["Statement"]?.object else { return }
            statement["Sid"] = properties["StatementId"]
            statements[TextKey(properties["EventBusName"]?.string ?? "default"), default: []].append(.object(statement))
        default:
            guard type.hasBytePrefix("AWS::IAM::") else { return }
            addLinks(in: properties, of: type, at: site)
        }
    }

    package func overlaps(_ other: SharedParts) -> Bool {
        guard links.isDisjoint(with: other.links) else { return true }
        return statements.contains { (place: TextKey, own: [JSONValue]) -> Bool in
            let others: PolicyStatements = PolicyStatements(
                .object(["Statement": .array(other.statements[place] ?? [])])
            )
            return others.overlaps(PolicyStatements(.object(["Statement": .array(own)])))
        }
    }

    /// `policy` is the ARN of a managed policy, or the name of an inline one.
    func has(_ policy: String, of holder: PolicyHolder) -> Bool { links.contains(Self.link(policy, of: holder)) }

    func statements(of place: String) -> [JSONValue] { statements[TextKey(place)] ?? [] }

    private mutating func addLinks(in properties: JSONObject, of type: String, at site: ResourceSite) {
        var holders: [PolicyHolder] = type.hasSuffix("Policy") ? PolicyHolder.listed(in: properties) : []
        for kind in PolicyHolder.Kind.allCases {
            if let name = properties[kind.nameField]?.string { holders.append(PolicyHolder(kind: kind, name: name)) }
        }
        let inline: [JSONObject] = [properties] + (properties["Policies"]?.array ?? []).compactMap(\.object)
        var policies: [String] = properties.strings(in: "ManagedPolicyArns")
        policies += inline.compactMap { $0["PolicyName"]?.string }
        if let name = properties["ManagedPolicyName"]?.string {
            let path: String = properties["Path"]?.string ?? "/"
            policies.append("arn:\(site.partition):iam::\(site.account):policy\(path)\(name)")
        }
        for holder in holders { links.formUnion(policies.map { Self.link($0, of: holder) }) }
    }

    private static func link(_ policy: String, of holder: PolicyHolder) -> TextKey {
        TextKey("\(holder.title)\n\(policy)".lowercased())
    }
}
