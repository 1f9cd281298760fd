import EventModel
import NodeSettings
import NodeSupport
import SansIO

/// Generates the OpenAPI document of the admin API from the declarations in ``AdminRoutes``.
package struct OpenAPIDocument {
    private static let json: String = "application/json"
    private let schemas: MessageSchemas = MessageSchemas()

    package static let generated: Result<JSONObject, any Error> = Result { try generate() }

    /// Version 3.0, because many generators of clients cannot read the nullable types of 3.1.
    private static func generate() throws -> JSONObject {
        let document: OpenAPIDocument = OpenAPIDocument()
        var paths: JSONObject = [:]
        for case (let name?, let route as any AnyAdminRoute) in Mirror(reflecting: AdminRoutes.shared).children {
            let path: String = route.stem + variables(of: route).map { "{\($0)}" }.joined(separator: "/")
            var item: JSONObject = paths[path]?.object ?? [:]
            item[route.method.lowercased()] = .object(try document.operation(route, named: name))
            paths[path] = .object(item)
        }
        let info: JSONObject = [
            "title": "Busbar admin API", "version": .string(Release.version),
            "description":
                "A client certificate can replace the bearer token. `x-role` is the role that a route needs.",
        ]
        let components: JSONObject = [
            "securitySchemes": .object(["token": .object(["type": "http", "scheme": "bearer"])]),
            "responses": .object(["Refusal": .object(refusal)]), "schemas": .object(document.schemas.components),
        ]
        return [
            "openapi": "3.0.3", "info": .object(info), "security": .array([.object(["token": .array([])])]),
            "paths": .object(paths), "components": .object(components),
        ]
    }

    private static var refusal: JSONObject {
        let text: JSONValue = .object(["type": "string"])
        let schema: JSONObject = [
            "type": "object", "properties": .object(["error": text, "otherCell": text]), "required": .array(["error"]),
        ]
        var media: JSONObject = content(json, schema)
        media["text/plain"] = .object(["schema": text])
        return ["description": "The request was refused, or has failed.", "content": .object(media)]
    }

    /// The names of the variable parts of a path.
    private static func variables(of route: any AnyAdminRoute) -> [String] {
        route.name.drop { $0 != "/" }.dropFirst(route.stem.count).split(separator: "/").map { $0.lowercased() }
    }

    private static func content(_ type: String, _ schema: JSONObject) -> JSONObject {
        [type: .object(["schema": .object(schema)])]
    }

    private func operation(_ route: any AnyAdminRoute, named name: String) throws -> JSONObject {
        var operation: JSONObject = [
            "operationId": .string(name), "summary": .string(route.summary),
            "x-role": .string(route.role?.rawValue ?? "none"),
        ]
        if route.role == nil { operation["security"] = .array([]) }
        let inPath: [JSONValue] = Self.variables(of: route).map {
            .object(["name": .string($0), "in": "path", "required": true, "schema": .object(["type": "string"])])
        }
        let inQuery: [JSONValue] = route.input.queryParameters.map {
            let schema: JSONObject = ["type": .string($0.type.rawValue)]
            return .object([
                "name": .string($0.name), "in": "query", "description": .string($0.meaning), "schema": .object(schema),
            ])
        }
        if !inPath.isEmpty || !inQuery.isEmpty { operation["parameters"] = .array(inPath + inQuery) }
        if route.method != "GET", route.input != NoInput.self {
            operation["requestBody"] = .object(["required": true, "content": .object(try content(of: route.input))])
        }
        let success: JSONObject = ["description": "Success.", "content": .object(try content(of: route.output))]
        var responses: JSONObject = ["200": .object(success)]
        if route.name == AdminRoutes.shared.readyz.name {
            let text: JSONObject = try content(of: route.output)
            responses["503"] = .object(["description": "Why the node is not ready.", "content": .object(text)])
        }
        responses["default"] = .object(["$ref": "#/components/responses/Refusal"])
        operation["responses"] = .object(responses)
        return operation
    }

    private func content(of message: Any.Type) throws -> JSONObject {
        if let text = message as? any TextMessage.Type { return Self.content(text.mediaType, ["type": "string"]) }
        if message == JSONObject.self { return Self.content(Self.json, ["type": "object"]) }
        guard let fields = message as? any Decodable.Type else {
            throw MessageSchemas.Failure(message, "it is neither Decodable nor a TextMessage")
        }
        return Self.content(Self.json, try schemas.schema(of: fields))
    }
}
