/// Finds the fields of `$events` that an expression can read. A path stands for everything below it.
struct FieldPaths {
    /// Whether a call with this many arguments can take the context as one more.
    private let takesContext: (Node, Int) -> Bool
    private var found: [[String]] = []

    private init(takesContext: @escaping (Node, Int) -> Bool) { self.takesContext = takesContext }

    /// The paths in order, without those that lie below another.
    static func read(by root: Node, names: Names, takesContext: @escaping (Node, Int) -> Bool) -> [[String]] {
        if names.hasParents { return [[]] }
        var paths: FieldPaths = FieldPaths(takesContext: takesContext)
        paths.visit(root, atTop: true)
        return paths.found.sorted { $0.lexicographicallyPrecedes($1) }.reduce(into: []) { kept, path in
            if kept.last.map({ path.starts(with: $0) }) != true { kept.append(path) }
        }
    }

    private static func isEvents(_ node: Node, atTop: Bool) -> Bool {
        switch node.pointee.kind {
        case .root, .variable(_, .events): true
        case .context, .wildcard, .descendants: atTop
        default: false
        }
    }

    /// - Parameters:
    ///   - node: The part to search.
    ///   - atTop: Whether the context is `$events`. Any other context lies below a path that was found already.
    private mutating func visit(_ node: Node, atTop: Bool) {
        visitSuffixes(of: node)
        if Self.isEvents(node, atTop: atTop) { found.append([]) }
        var parts: [Node?] = []
        switch node.pointee.kind {
        case .path(let steps): visitPath(steps, atTop: atTop)
        case .negation(let part), .bind(_, let part), .lambda(_, _, let part): parts = [part]
        case .binary(_, let left, let right): parts = [left, right]
        case .chain(let left, let right):
            parts = [left, right]
            guard case .call(let callee, let arguments) = right.pointee.kind else { break }
            parts = [left, callee] + Array(arguments)
            visitSuffixes(of: right)
            if atTop, takesContext(callee, arguments.count + 1) { found.append([]) }
        case .array(let items), .block(let items): parts = Array(items)
        case .object(let pairs): parts = pairs.flatMap { [$0.key, $0.value] }
        case .condition(let test, let then, let otherwise): parts = [test, then, otherwise]
        case .partial(let callee, let arguments): parts = [callee] + arguments
        case .call(let callee, let arguments):
            parts = [callee] + Array(arguments)
            if atTop, takesContext(callee, arguments.count) { found.append([]) }
        case .sort(let terms): for term in terms { visit(term.key, atTop: false) }
        case .transform(let location, let update, let delete):
            for case let part? in [location, update, delete] { visit(part, atTop: false) }
        case .literal, .name, .context, .root, .variable, .wildcard, .descendants, .parent, .regex: break
        }
        for case let part? in parts { visit(part, atTop: atTop) }
    }

    private mutating func visitSuffixes(of node: Node) {
        for case .filter(let predicate) in Array(node.pointee.predicates) + node.pointee.stages {
            visit(predicate, atTop: false)
        }
        for pair in node.pointee.grouping ?? Run() {
            visit(pair.key, atTop: false)
            visit(pair.value, atTop: false)
        }
    }

    private mutating func visitPath(_ steps: Run<Node>, atTop: Bool) {
        var path: [String]?
        var next: Int = 0
        if steps[0].pointee.isVariable, Self.isEvents(steps[0], atTop: atTop) {
            (path, next) = ([], 1)
            visitSuffixes(of: steps[0])
        } else if atTop, case .name = steps[0].pointee.kind {
            path = []
        }
        while path != nil, next < steps.count, next == 0 || steps[next - 1].pointee.isPlainStep,
            case .name(let name) = steps[next].pointee.kind, steps[next].pointee.focus == nil
        {
            path?.append(name.string)
            visitSuffixes(of: steps[next])
            next += 1
        }
        if let path { found.append(path) }
        for index in next..<steps.count {
            visit(steps[index], atTop: atTop && (index == 0 || steps[0].pointee.focus != nil))
        }
    }
}

extension Syntax {
    /// Whether nothing is attached to the step.
    var isPlainStep: Bool { stages.isEmpty && predicates.isEmpty && grouping == nil && !makesTuples }
}
