import EventModel

extension JSONObject {
    /// The value behind some fields, each inside the one before. Setting it creates the objects that lead there.
    subscript(path path: [String]) -> JSONValue? {
        get { path.reduce(JSONValue.object(self)) { $0?.object?[$1] } }
        set {
            guard let field = path.first else { preconditionFailure("a path has a field") }
            guard path.count > 1 else { return self[field] = newValue }
            var inner: JSONObject = self[field]?.object ?? [:]
            inner[path: Array(path.dropFirst())] = newValue
            self[field] = .object(inner)
        }
    }

    /// The values behind some paths, with null for those that are missing.
    func values(at paths: [[String]]) -> JSONValue { .array(paths.map { self[path: $0] ?? .null }) }
}
