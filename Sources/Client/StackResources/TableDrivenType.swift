import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// A type whose properties are the fields of four operations. A schema and a row make it complete.
package protocol TableDrivenType: ResourceType {
    var row: OperationRow { get }

    /// Completes the input of a creation, or of an update of the properties `live`.
    func adjust(request: inout JSONObject, live: JSONObject?)

    /// Completes the description of a resource, before its properties and attributes are taken from it.
    func adjust(output: inout JSONObject)
}

extension TableDrivenType {
    package func adjust(request: inout JSONObject, live: JSONObject?) {}

    package func adjust(output: inout JSONObject) {}

    package func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        properties
    }

    package func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        try readByTable(spec, at: site)
    }

    package func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        try createByTable(spec, at: site)
    }

    package func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        try updateByTable(live, from: former, to: spec, at: site)
    }

    package func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        try deleteByTable(spec, at: site)
    }

    package func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? { nil }

    package func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        schema.differences(of: live.properties, from: spec.properties)
    }
}

/// What a type that overrides a requirement can still call.
extension TableDrivenType {
    package func readByTable(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> LiveResource? {
        guard let output = try description(of: spec.properties, at: site, outlasting: ["DELETING"]) else { return nil }
        var fields: JSONObject = JSONObject()
        for rule in schema.properties { fields[rule.name] = output[row.field(of: rule.name)] }
        let properties: JSONObject = schema.templateForm(of: fields)
        let found: ResourceIdentity = try identity(in: output, of: spec)
        guard let calls = row.tags else {
            return LiveResource(identity: found, mark: .impossible, properties: properties)
        }
        let tags: [Tag] = try calls.read(try arn(of: found), at: site)
        return LiveResource(
            identity: found,
            mark: OwnerTag.mark(in: tags),
            properties: schema.showing(tags, in: properties)
        )
    }

    package func createByTable(_ spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        var input: JSONObject = request(for: try schema.restoringSecrets(in: spec.properties, from: [:]).withoutBlanks)
        input["Tags"] = row.tags?.form.json(spec.markedTags)
        adjust(request: &input, live: nil)
        try site.caller.perform(row.service, row.create, input)
        return try settledIdentity(of: spec, at: site)
    }

    package func updateByTable(
        _ live: LiveResource,
        from former: ResourceSpec,
        to spec: ResourceSpec,
        at site: ResourceSite
    ) throws(CallFailure) -> ResourceIdentity {
        var wanted: JSONObject = try schema.restoringSecrets(
            in: spec.properties,
            from: live.properties,
            omitsHidden: row.keepsHiddenSecrets
        ).withoutBlanks
        for rule in schema.properties where rule.isSupported && !row.keys.contains(rule.name) {
            if rule.replaces {
                wanted[rule.name] = nil
            } else if row.mergesUpdates, wanted[rule.name] == nil {
                wanted[rule.name] = rule.defaultValue ?? live.properties[rule.name]?.cleared(as: rule.shape)
            }
        }
        if let operation = row.update {
            var input: JSONObject = request(for: wanted)
            adjust(request: &input, live: live.properties)
            try site.caller.perform(row.service, operation, input)
        }
        try row.tags?.update(try arn(of: live.identity), live: live, from: former, to: spec, at: site)
        return try settledIdentity(of: spec, at: site)
    }

    package func deleteByTable(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        try site.caller.callIfPresent(row.service, row.delete, key(in: spec.properties))
        if row.state != nil { _ = try description(of: spec.properties, at: site, outlasting: ["DELETING"]) }
    }

    /// The output of the operation that reads, once the resource is in none of the states; nil if it does not exist.
    package func description(of properties: JSONObject, at site: ResourceSite, outlasting states: [String] = [])
        throws(CallFailure) -> JSONObject?
    {
        var output: JSONObject?
        try site.wait(for: "the state of the resource to settle") { () throws(CallFailure) -> Bool in
            output = try site.caller.callIfPresent(row.service, row.read, key(in: properties))
            return !states.contains(state(in: output))
        }
        guard var found = output else { return nil }
        adjust(output: &found)
        return found
    }

    private func state(in output: JSONObject?) -> String { row.state.flatMap { output?[$0]?.string } ?? "" }

    private func settledIdentity(of spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let passing: [String] = ["CREATING", "UPDATING", "STARTING"]
        guard let output = try description(of: spec.properties, at: site, outlasting: passing) else {
            throw CallFailure(.missing, "The resource was deleted meanwhile.")
        }
        guard !state(in: output).hasSuffix("_FAILED") else {
            throw CallFailure(
                .conflict,
                code: state(in: output),
                output["StateReason"]?.string ?? "No reason is given."
            )
        }
        return try identity(in: output, of: spec)
    }

    private func identity(in output: JSONObject, of spec: ResourceSpec) throws(CallFailure) -> ResourceIdentity {
        var attributes: JSONObject = JSONObject()
        for name in schema.attributes { attributes[name] = .string(output[row.field(of: name)]?.spelling ?? "") }
        return ResourceIdentity(
            reference: try spec.text(row.keys[0]),
            attributes: attributes,
            fingerprint: row.fingerprint.flatMap { output[$0]?.spelling }
        )
    }

    private func arn(of identity: ResourceIdentity) throws(CallFailure) -> String {
        guard let arn = identity.attributes["Arn"]?.string, !arn.isEmpty else {
            throw CallFailure(.uncertain, "\(row.read) returns no ARN.")
        }
        return arn
    }

    private func key(in properties: JSONObject) -> JSONObject {
        request(for: JSONObject(properties.members.filter { row.keys.contains($0.key) }))
    }

    /// The fields for all properties but the tags. The APIs take documents as text.
    func request(for properties: JSONObject) -> JSONObject {
        var input: JSONObject = JSONObject()
        for rule in schema.properties where rule.isSupported && rule.name != "Tags" {
            guard var value = properties[rule.name] else { continue }
            switch rule.shape {
            case .document, .pattern: value = .string(value.string ?? value.text)
            default: break
            }
            input[row.field(of: rule.name)] = value
        }
        return input
    }
}

extension JSONValue {
    /// What an update sends to remove this value.
    func cleared(as shape: PropertyShape) -> JSONValue {
        switch shape {
        case .list: .array([])
        case .map, .object: .object([:])
        default: .string("")
        }
    }
}

extension JSONObject {
    /// The CDK writes an empty text or object for some properties that are not set, and not every operation takes that.
    var withoutBlanks: JSONObject { JSONObject(members.filter { !$0.value.isBlank }) }
}
