/// Joins steps into paths, attaches filters and variables to them, and finds the step that each `%` refers to.
struct PathBuilder {
    let heap: Heap

    static func noParent(_ ancestor: UnsafeMutablePointer<Ancestor>) -> ExpressionError {
        ExpressionError(
            "S0217",
            "The parent of this value cannot be derived from the expression",
            at: ancestor.pointee.position
        )
    }

    /// The node if it is a path, or else a path with it as the only step.
    func path(of node: Node) throws -> Node {
        if node.pointee.steps != nil { return node }
        let path: Node = try heap.store(Syntax(kind: .path(try Run(node, in: heap)), position: node.pointee.position))
        path.pointee.keepsArray = node.pointee.keepsArray
        try passAncestors(of: node, to: path)
        return path
    }

    func passAncestors(of part: Node, to whole: Node) throws {
        for ancestor in part.pointee.openAncestors where ancestor.pointee.level > 0 {
            try whole.pointee.openAncestors.append(ancestor, in: heap)
        }
    }

    /// `left.right`
    func join(_ left: Node, _ right: Node) throws -> Node {
        let path: Node = try path(of: left)
        if right.pointee.steps == nil { swap(&right.pointee.stages, &right.pointee.predicates) }
        for step in try right.pointee.steps ?? Run(right, in: heap) { try append(step, to: path) }
        path.pointee.keepsArray = path.pointee.keepsArray || right.pointee.keepsArray
        let steps: Run<Node> = path.pointee.steps ?? Run()
        for step in steps {
            guard case .literal(let value) = step.pointee.kind else { continue }
            guard let name = value.text else {
                throw ExpressionError(
                    "S0213",
                    "A number, Boolean or null cannot be a step of a path",
                    at: step.pointee.position
                )
            }
            step.pointee.kind = .name(name)
        }
        for step in [steps[0], steps[steps.count - 1]] {
            if case .array = step.pointee.kind { step.pointee.constructsArray = true }
        }
        try resolveAncestors(in: path)
        return path
    }

    /// `left[]`
    func keepArray(_ left: Node) -> Node {
        left.pointee.keepsArray = true
        return left
    }

    /// `left[predicate]`
    func filter(_ left: Node, by predicate: Node) throws -> Node {
        let step: Node = left.pointee.steps?.last ?? left
        guard step.pointee.grouping == nil else {
            throw ExpressionError("S0209", "A filter cannot follow a grouping", at: predicate.pointee.position)
        }
        for ancestor in predicate.pointee.openAncestors {
            if ancestor.pointee.level == 1 { try seek(ancestor, in: step) } else { ancestor.pointee.level -= 1 }
        }
        try passAncestors(of: predicate, to: step)
        if step == left {
            try step.pointee.predicates.append(.filter(predicate), in: heap)
        } else {
            try step.pointee.stages.append(.filter(predicate), in: heap)
        }
        return left
    }

    /// `left^(…)`
    func sort(_ left: Node, by step: Node) throws -> Node {
        let path: Node = try path(of: left)
        try append(step, to: path)
        try resolveAncestors(in: path)
        return path
    }

    /// `left@$symbol`
    func focus(_ left: Node, on symbol: Int, at position: Int) throws -> Node {
        let step: Node = left.pointee.steps?.last ?? left
        guard step.pointee.stages.isEmpty, step.pointee.predicates.isEmpty else {
            throw ExpressionError("S0215", "@ must come before the filters of its step", at: position)
        }
        if case .sort = step.pointee.kind { throw ExpressionError("S0216", "@ must come before sorting", at: position) }
        step.pointee.focus = symbol
        step.pointee.makesTuples = true
        return left
    }

    /// `left#$symbol`
    func index(_ left: Node, as symbol: Int) throws -> Node {
        let step: Node = left.pointee.steps?.last ?? left
        if step == left { swap(&step.pointee.stages, &step.pointee.predicates) }
        if step.pointee.stages.isEmpty {
            step.pointee.index = symbol
        } else {
            try step.pointee.stages.append(.index(symbol: symbol), in: heap)
        }
        step.pointee.makesTuples = true
        return try path(of: left)
    }

    private func append(_ step: Node, to path: Node) throws {
        var steps: Run<Node> = path.pointee.steps ?? Run()
        try steps.append(step, in: heap)
        path.pointee.kind = .path(steps)
    }

    /// Walks back from the last step for each `%` in it. Those that pass the first step stay open.
    private func resolveAncestors(in path: Node) throws {
        let steps: Run<Node> = path.pointee.steps ?? Run()
        for ancestor in steps[steps.count - 1].pointee.openAncestors {
            var index: Int = steps.count - 2
            while ancestor.pointee.level > 0, index >= 0 {
                // Steps with `@` keep the context, so a row of them counts as one.
                while index > 0, steps[index].pointee.focus != nil, steps[index - 1].pointee.focus != nil { index -= 1 }
                try seek(ancestor, in: steps[index])
                index -= 1
            }
            if ancestor.pointee.level > 0 { try path.pointee.openAncestors.append(ancestor, in: heap) }
        }
    }

    private func seek(_ ancestor: UnsafeMutablePointer<Ancestor>, in node: Node) throws {
        try heap.charge()
        switch node.pointee.kind {
        case .name, .wildcard:
            ancestor.pointee.level -= 1
            guard ancestor.pointee.level == 0 else { return }
            ancestor.pointee.symbol = node.pointee.ancestor ?? ancestor.pointee.symbol
            node.pointee.ancestor = ancestor.pointee.symbol
            node.pointee.makesTuples = true
        case .parent:
            ancestor.pointee.level += 1
        case .block(let parts):
            guard let last = parts.last else { return }
            node.pointee.makesTuples = true
            try seek(ancestor, in: last)
        case .path(let steps):
            node.pointee.makesTuples = true
            for step in steps.reversed() where ancestor.pointee.level > 0 { try seek(ancestor, in: step) }
        default:
            throw Self.noParent(ancestor)
        }
    }
}
