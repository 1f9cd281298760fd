/// The path templates of a service's operations as a tree, so that a path is followed part by part instead of compared with
/// every template (spec: control §1.4).
struct PathTree {
    /// Operations that end here, by method.
    private var operations: [String: NamedOperation] = [:]
    /// What follows, by the next part of the path. A member of the path has the empty part, which no path contains.
    private var branches: [String: PathTree] = [:]

    /// Creates the tree of all operations that have a path.
    init(_ operations: [String: ServiceOperation]) {
        for (name, operation) in operations {
            guard let rest = operation.rest else { continue }
            insert(NamedOperation(name: name, operation: operation), rest.method, rest.path.split(separator: "/")[...])
        }
    }

    private init() {}

    private mutating func insert(_ operation: NamedOperation, _ method: String, _ parts: ArraySlice<Substring>) {
        guard let part = parts.first else {
            operations[method] = operation
            return
        }
        branches[part.hasPrefix("{") ? "" : String(part), default: PathTree()]
            .insert(operation, method, parts.dropFirst())
    }

    /// The operation of a path, which is still percent-encoded, with the parts that are members.
    func find(_ method: String, _ path: Substring) -> (operation: NamedOperation, members: [Substring])? {
        find(method, path.split(separator: "/")[...])
    }

    private func find(
        _ method: String,
        _ parts: ArraySlice<Substring>
    ) -> (operation: NamedOperation, members: [Substring])? {
        guard let part = parts.first else { return operations[method].map { ($0, []) } }
        if let found = branches[String(part)]?.find(method, parts.dropFirst()) { return found }
        // Signatures resolve dot segments, so these are never the name of anything.
        guard part != ".", part != "..", var found = branches[""]?.find(method, parts.dropFirst()) else { return nil }
        found.members.insert(part, at: 0)
        return found
    }
}

extension RESTBinding {
    /// The names of the members in the path, in order.
    var pathMembers: [String] {
        path.split(separator: "/").filter { $0.hasPrefix("{") }.map { String($0.dropFirst().dropLast()) }
    }
}
