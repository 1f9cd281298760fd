import EventModel
import SansIO

extension EventShape {
    /// A JSON Schema that the events satisfy. It requires the fields that all of them have, and allows further ones.
    package func schema(title: String) -> JSONObject {
        let head: JSONObject = ["$schema": "https://json-schema.org/draft/2020-12/schema", "title": .string(title)]
        return JSONObject(head.members + (root.map { Self.schema(of: $0).members } ?? []))
    }

    private static func schema(of node: Node) -> JSONObject {
        let names: [JSONValue] = node.types.names.map(JSONValue.string)
        var schema: JSONObject = ["type": names.count == 1 ? names[0] : .array(names)]
        var (properties, required): ([JSONObject.Member], [JSONValue]) = ([], [])
        for case (.key(let key), let child) in node.sortedChildren {
            properties.append(JSONObject.Member(key: key.text, value: .object(Self.schema(of: child))))
            if child.values >= node.objects { required.append(.string(key.text)) }
        }
        if !properties.isEmpty { schema["properties"] = .object(JSONObject(properties)) }
        if !required.isEmpty { schema["required"] = .array(required) }
        schema["additionalProperties"] = node.children[.anyKey].map { .object(Self.schema(of: $0)) }
        schema["items"] = node.children[.element].map { .object(Self.schema(of: $0)) }
        if !node.examples.isEmpty { schema["examples"] = .array(node.examples) }
        return schema
    }
}
