import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// Statements in the policies of queues. CloudFormation replaces the whole policy instead, and so drops the statements of others.
struct QueuePolicyType: ResourceType {
    let schema: ResourceSchema
    /// The property with the URLs.
    private let place: String

    private static let document: PropertyRule = PropertyRule("PolicyDocument", .document, isRequired: true)

    static let ofQueues: QueuePolicyType = QueuePolicyType(
        schema: ResourceSchema(
            "AWS::SQS::QueuePolicy",
            properties: [PropertyRule("Queues", .list(.text), isRequired: true), document],
            attributes: ["Id"]
        ),
        place: "Queues"
    )

    static let inline: QueuePolicyType = QueuePolicyType(
        schema: ResourceSchema(
            "AWS::SQS::QueueInlinePolicy",
            properties: [PropertyRule("Queue", isRequired: true, replaces: true), document]
        ),
        place: "Queue"
    )

    /// Keeps only the path of each URL, because colleagues may reach the node by different names.
    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        var result: StackValue = properties
        var errors: [TemplateError] =
            PolicyStatements.prepare("PolicyDocument", in: &result) + properties.secrecyErrors(in: [place])
        func path(_ url: StackValue) -> StackValue {
            guard let text = url.publicText else { return url }
            let parts: [Substring] = text.split(separator: "/").suffix(2)
            if parts.isEmpty || ARN(text) != nil {
                errors.append(url.error("\(place): expected the URL of a queue, as Ref gives it"))
            }
            let prefix: String = parts.count == 1 ? "/\(site.account)/" : "/"
            return StackValue(.string(prefix + parts.joined(separator: "/")), line: url.line)
        }
        if let queues = properties[place] {
            if queues.list?.isEmpty == true { errors.append(queues.error("\(place) must name a queue")) }
            let paths: StackValue? = queues.list.map { StackValue(line: queues.line, .list($0.map(path))) }
            result = result.setting(place, to: paths ?? path(queues))
        }
        try TemplateErrors.throwIfAny(errors)
        return result
    }

    /// Shows the queues that have a policy, and the first policy that lacks one of the statements, if any does.
    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let own: PolicyStatements = Self.statements(in: spec.properties)
        var found: [JSONValue] = []
        var policies: [PolicyStatements] = []
        for url in queues(of: spec) {
            guard let policy = try Self.policy(of: url, at: site), !policy.statements.isEmpty else { continue }
            // An interrupted update may have replaced all statements of a recorded resource.
            guard identity != nil || own.statements.isEmpty || policy.overlaps(own) else { continue }
            found.append(.string(url))
            policies.append(policy)
        }
        guard let shown = policies.first(where: { !$0.includes(own) }) ?? policies.first else { return nil }
        var properties: JSONObject = [place: place == "Queue" ? found[0] : .array(found)]
        properties["PolicyDocument"] = shown.document
        let others: [JSONValue] = policies.filter { !$0.includes(own) }.dropFirst().compactMap(\.document)
        return LiveResource(
            identity: self.identity(of: spec),
            mark: .impossible,
            properties: properties,
            otherDocuments: others
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        try put(spec, former: nil, live: [:], at: site)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        try put(spec, former: former, live: live.properties, at: site)
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        for url in queues(of: spec) { try Self.remove(Self.statements(in: spec.properties), from: url, at: site) }
    }

    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? { nil }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        let isComplete: Bool = Self.statements(in: live.properties).includes(Self.statements(in: spec.properties))
        return schema.differences(of: live.properties, from: spec.properties).filter { $0 == place || !isComplete }
    }

    private func put(_ spec: ResourceSpec, former: ResourceSpec?, live: JSONObject, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let wanted: PolicyStatements = Self.statements(in: try schema.restoringSecrets(in: spec.properties, from: live))
        let before: PolicyStatements = Self.statements(in: former?.properties ?? [:])
        let kept: [String] = queues(of: spec)
        let had: [String] = former.map(queues) ?? []
        for url in kept {
            let exists: Bool = try QueuePolicy(url: url, site: site).edit {
                (policy: PolicyStatements) throws(CallFailure) -> PolicyStatements in
                try policy.replacing(
                    had.contains(url) ? before : PolicyStatements(),
                    with: wanted,
                    keeping: site.keptParts.statements(of: url)
                )
            }
            guard exists else { throw CallFailure(.missing, "The queue \(url) does not exist.") }
        }
        for url in had where !kept.contains(url) { try Self.remove(before, from: url, at: site) }
        return identity(of: spec)
    }

    private static func remove(_ own: PolicyStatements, from url: String, at site: ResourceSite) throws(CallFailure) {
        try QueuePolicy(url: url, site: site).edit {
            (policy: PolicyStatements) throws(CallFailure) -> PolicyStatements in
            try policy.replacing(own, with: PolicyStatements(), keeping: site.keptParts.statements(of: url))
        }
    }

    private func queues(of spec: ResourceSpec) -> [String] {
        spec.properties[place].map { ($0.array ?? [$0]).compactMap(\.string) } ?? []
    }

    private func identity(of spec: ResourceSpec) -> ResourceIdentity {
        ResourceIdentity(
            reference: spec.owner,
            attributes: schema.attributes.isEmpty ? [:] : ["Id": .string(spec.owner)]
        )
    }

    private static func statements(in properties: JSONObject) -> PolicyStatements {
        PolicyStatements(properties["PolicyDocument"])
    }

    /// Nil if the queue does not exist.
    private static func policy(of url: String, at site: ResourceSite) throws(CallFailure) -> PolicyStatements? {
        guard let attributes = try site.queueAttributes(["Policy"], of: url) else { return nil }
        return try PolicyStatements(text: attributes["Policy"]?.string)
    }
}

extension ResourceSite {
    /// Nil if the queue does not exist.
    func queueAttributes(_ names: [String], of url: String) throws(CallFailure) -> JSONObject? {
        let input: JSONObject = ["QueueUrl": .string(url), "AttributeNames": .array(names.map(JSONValue.string))]
        return try caller.callIfPresent(.sqs, "GetQueueAttributes", input).map { output in
            var attributes: JSONObject = output["Attributes"]?.object ?? [:]
            for member in output["IneffectiveAttributes"]?.object?.members ?? [] {
                attributes[member.key] = member.value
            }
            return attributes
        }
    }
}
