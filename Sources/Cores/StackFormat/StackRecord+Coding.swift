import EventModel
import SansIO

extension StackRecord {
    /// The text of the record's `Body`.
    package var body: String {
        var counters: [JSONObject.Member] = []
        for origin in generations.keys.sorted() {
            counters.append(JSONObject.Member(key: origin.text, value: .integer(generations[origin] ?? 0)))
        }
        var object: JSONObject = [:]
        object["format"] = .integer(Self.format)
        object["token"] = .string(token)
        object["status"] = .string(status.rawValue)
        object["resources"] = .array(sortedEntries.map(\.json))
        object["generations"] = .object(JSONObject(counters))
        object["parameters"] = .object(JSONObject(parameters.map { .init(key: $0.name, value: .text($0.text)) }))
        object["tags"] = .object(JSONObject(tags.map { .init(key: $0.key, value: .string($0.value)) }))
        object["outputs"] = .array(outputs.map(\.json))
        object["imports"] = .texts(imports)
        object["pendingExports"] = .texts(pendingExports)
        object["pendingImports"] = .texts(pendingImports)
        object["failure"] = failure.map(JSONValue.string)
        return JSONValue.object(object).text
    }

    /// Reads a `Body`, which any user of the account may have written.
    package init(body: String) throws(RecordFault) {
        let parsed: JSONValue
        do {
            parsed = try JSONValue(parsing: body, maximumDepth: Quotas.maximumJSONDepth + 128)
        } catch {
            throw .corrupt("JSON")
        }
        let fields: RecordFields = try RecordFields(parsed)
        let format: Int = try fields.required("format", \.integer)
        guard format == Self.format else { throw format > Self.format ? .laterFormat(format) : .corrupt("format") }
        self.init(token: try fields.required("token", \.string))
        status = try fields.required("status") { $0.string.flatMap(StackStatus.init(rawValue:)) }
        for value in try fields.required("resources", \.array) {
            let entry: Entry = try Entry(RecordFields(value))
            guard entries.updateValue(entry, forKey: entry.key) == nil else { throw .corrupt("resources") }
        }
        for member in try fields.required("generations", \.object).members {
            guard let generation = member.value.generation else { throw .corrupt("generations") }
            generations[TextKey(member.key)] = generation
        }
        parameters = try fields.required("parameters", \.object).members.map {
            Parameter(name: $0.key, text: $0.value.string)
        }
        for member in try fields.required("tags", \.object).members {
            guard let value = member.value.string else { throw .corrupt("tags") }
            tags.append(StackTag(key: member.key, value: value))
        }
        for value in try fields.required("outputs", \.array) { outputs.append(try StackOutput(RecordFields(value))) }
        imports = try fields.required("imports", \.texts)
        pendingExports = try fields.required("pendingExports", \.texts)
        pendingImports = try fields.required("pendingImports", \.texts)
        failure = fields.object["failure"]?.string
    }
}

/// Why a record cannot be read.
package enum RecordFault: Error, Equatable {
    /// With the name of the field.
    case corrupt(String)
    case laterFormat(Int)
}

private struct RecordFields {
    let object: JSONObject

    init(_ value: JSONValue) throws(RecordFault) {
        guard let object = value.object else { throw .corrupt("structure") }
        self.object = object
    }

    func required<Value>(_ name: String, _ convert: (JSONValue) -> Value?) throws(RecordFault) -> Value {
        guard let value = object[name].flatMap(convert) else { throw .corrupt(name) }
        return value
    }
}

extension Entry {
    fileprivate var json: JSONValue {
        var object: JSONObject = [:]
        object.add("id", .string(logicalID))
        object.add("type", .string(type))
        object.add("origin", .string(origin))
        object.add("generation", .integer(generation))
        object.add("role", .string(role.rawValue))
        object.add("policy", .string(policy.rawValue))
        object.add("dependencies", .texts(dependencies))
        if let identity {
            object.add("reference", .string(identity.reference))
            object.add("attributes", .object(identity.attributes))
            object.add("fingerprint", identity.fingerprint.map(JSONValue.string))
        }
        object.add("settled", settled?.json)
        object.add("attempts", .array(attempts.map(\.json)))
        object.add("outsideParts", outsideParts.members.isEmpty ? nil : .object(outsideParts))
        return .object(object)
    }

    fileprivate init(_ fields: RecordFields) throws(RecordFault) {
        self.init(
            logicalID: try fields.required("id", \.string),
            type: try fields.required("type", \.string),
            origin: try fields.required("origin", \.string),
            generation: try fields.required("generation", \.generation),
            role: try fields.required("role") { $0.string.flatMap(Role.init(rawValue:)) }
        )
        policy = try fields.required("policy") { $0.string.flatMap(Policy.init(rawValue:)) }
        dependencies = try fields.required("dependencies", \.texts)
        if let reference = fields.object["reference"]?.string {
            identity = ResourceIdentity(
                reference: reference,
                attributes: try fields.required("attributes", \.object),
                fingerprint: fields.object["fingerprint"]?.string
            )
        }
        if let value = fields.object["settled"] { settled = try Settings(RecordFields(value)) }
        for value in try fields.required("attempts", \.array) { attempts.append(try Settings(RecordFields(value))) }
        if fields.object["outsideParts"] != nil { outsideParts = try fields.required("outsideParts", \.object) }
        guard !versions.isEmpty else { throw .corrupt("attempts") }
    }
}

extension Settings {
    package var json: JSONValue {
        var object: JSONObject = [:]
        object.add("properties", .object(properties))
        object.add("secrets", secrets.members.isEmpty ? nil : .object(secrets))
        return .object(object)
    }

    fileprivate init(_ fields: RecordFields) throws(RecordFault) {
        self.init(properties: try fields.required("properties", \.object))
        if fields.object["secrets"] != nil { secrets = try fields.required("secrets", \.object) }
    }
}

extension StackOutput {
    fileprivate var json: JSONValue {
        var object: JSONObject = [:]
        object.add("name", .string(name))
        object.add("value", .text(value))
        object.add("description", description.map(JSONValue.string))
        object.add("export", exportName.map(JSONValue.string))
        return .object(object)
    }

    fileprivate init(_ fields: RecordFields) throws(RecordFault) {
        self.init(
            name: try fields.required("name", \.string),
            value: fields.object["value"]?.string,
            description: fields.object["description"]?.string,
            exportName: fields.object["export"]?.string
        )
    }
}

extension JSONObject {
    /// Appends a member that the object does not have yet, unless the value is nil.
    fileprivate mutating func add(_ key: String, _ value: JSONValue?) {
        if let value { members.append(Member(key: key, value: value)) }
    }
}

extension JSONValue {
    fileprivate static func text(_ text: String?) -> JSONValue { text.map(JSONValue.string) ?? .null }

    fileprivate static func texts(_ texts: [String]) -> JSONValue { .array(texts.map(JSONValue.string)) }

    fileprivate var texts: [String]? {
        guard let elements = array else { return nil }
        let strings: [String] = elements.compactMap(\.string)
        return strings.count == elements.count ? strings : nil
    }

    fileprivate var generation: Int? { integer.flatMap { Entry.generations.contains($0) ? $0 : nil } }
}
