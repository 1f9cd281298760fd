import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// An inline policy as a resource of its own: `AWS::IAM::Policy` for several holders, `RolePolicy` and the like for one.
struct InlinePolicyType: CallSequenceType {
    let schema: ResourceSchema
    /// Nil if the holders are in lists.
    private let kind: PolicyHolder.Kind?

    init(of kind: PolicyHolder.Kind?) {
        self.kind = kind
        let holders: [PropertyRule] =
            kind.map { [PropertyRule($0.nameField, isRequired: true, replaces: true)] }
            ?? PolicyHolder.Kind.allCases.map { PropertyRule($0.listProperty, .list(.text)) }
        let own: [PropertyRule] = [
            PropertyRule("PolicyName", isRequired: true), PropertyRule("PolicyDocument", .document, isRequired: true),
        ]
        schema = ResourceSchema(
            "AWS::IAM::\(kind?.rawValue ?? "")Policy",
            naming: ResourceSchema.Naming("PolicyName", maximumLength: 128),
            properties: own + holders,
            attributes: kind == nil ? ["Id"] : []
        )
    }

    private var holderProperties: [String] {
        kind.map { [$0.nameField] } ?? PolicyHolder.Kind.allCases.map(\.listProperty)
    }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        var errors: [TemplateError] = properties.secrecyErrors(in: holderProperties)
        if holderProperties.allSatisfy({ properties[$0] == nil || properties[$0]?.list?.isEmpty == true }) {
            errors.append(properties.error("\(schema.type) needs at least one of Roles, Users and Groups"))
        }
        try TemplateErrors.throwIfAny(errors)
        return properties
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let name: String = try spec.text("PolicyName")
        let wanted: JSONValue = spec.properties["PolicyDocument"] ?? .null
        let listed: [PolicyHolder] = holders(in: spec.properties)
        let earlier: [PolicyHolder] = InlinePolicy.holders(in: identity).filter { !listed.contains(where: $0.isSame) }
        var found: [InlinePolicy] = []
        for holder in listed + earlier {
            guard let document = try holder.inlineDocument(named: name, at: site) else { continue }
            found.append(InlinePolicy(holder: holder, name: name, document: document))
        }
        let matching: [InlinePolicy] = found.filter { PropertyShape.document.matches($0.document, wanted) }
        // A holder with another document counts as one that an interrupted call has not reached.
        let shown: [InlinePolicy] = matching.isEmpty ? found : matching
        guard let document = shown.first?.document else { return nil }
        var properties: JSONObject = ["PolicyName": .string(name), "PolicyDocument": document]
        for each in PolicyHolder.Kind.allCases {
            let names: [JSONValue] = shown.filter { $0.holder.kind == each }.map { .string($0.holder.name) }
            guard let first = names.first else { continue }
            properties[kind == nil ? each.listProperty : each.nameField] = kind == nil ? .array(names) : first
        }
        let known: ResourceIdentity = identity ?? self.identity(name, matching, of: spec)
        let others: [JSONValue] = found.map(\.document).filter {
            $0 != document && !PropertyShape.document.matches($0, wanted)
        }
        return LiveResource(identity: known, mark: .impossible, properties: properties, otherDocuments: others)
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let wanted: [InlinePolicy] = policies(in: try schema.restoringSecrets(in: spec.properties, from: [:]))
        try InlinePolicy.change(from: [], to: wanted, of: nil, at: site)
        return identity(try spec.text("PolicyName"), wanted, of: spec)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let restored: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties)
        let wanted: [InlinePolicy] = policies(in: restored)
        try InlinePolicy.change(from: policies(in: former.properties), to: wanted, of: live.identity, at: site)
        return identity(try spec.text("PolicyName"), wanted, of: spec)
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        try InlinePolicy.change(from: policies(in: spec.properties), to: [], of: live.identity, at: site)
    }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        let lists: [String] = kind == nil ? holderProperties : []
        return schema.differences(of: live.properties.restricting(lists, to: spec.properties), from: spec.properties)
    }

    private func holders(in properties: JSONObject) -> [PolicyHolder] {
        guard let kind else { return PolicyHolder.listed(in: properties) }
        return properties[kind.nameField]?.string.map { [PolicyHolder(kind: kind, name: $0)] } ?? []
    }

    private func policies(in properties: JSONObject) -> [InlinePolicy] {
        guard let name = properties["PolicyName"]?.string, let document = properties["PolicyDocument"] else {
            return []
        }
        return holders(in: properties).map { InlinePolicy(holder: $0, name: name, document: document) }
    }

    private func identity(_ name: String, _ policies: [InlinePolicy], of spec: ResourceSpec) -> ResourceIdentity {
        var attributes: JSONObject = [InlinePolicy.attribute: InlinePolicy.places(of: policies)]
        guard let kind else {
            attributes["Id"] = .string(name)
            return ResourceIdentity(reference: name, attributes: attributes)
        }
        let holder: String = spec.properties[kind.nameField]?.string ?? ""
        return ResourceIdentity(reference: "\(name)|\(holder)", attributes: attributes)
    }
}
