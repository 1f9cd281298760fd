import SansIO

/// Finds the fields of `$events` that an expression names, through filters, constructors and variables.
struct NamedPaths {
    /// Paths of which the expression needs one.
    typealias Choice = Set<[TextKey]>

    /// What a part of an expression reads.
    private struct Reading {
        /// The field that is its value, if there is one.
        var path: [TextKey]?
        var choices: Set<Choice> = []

        /// What it reads if its value is used.
        var used: Set<Choice> { path.map { $0.isEmpty ? choices : choices.union([[$0]]) } ?? choices }
    }

    private static let maximumChoices: Int = 64

    private var variables: [Int: [TextKey]] = [:]
    /// The paths that were given to `$exists`.
    private var tested: [[TextKey]] = []

    static func choices(of root: Node) -> Set<Choice> {
        var paths: NamedPaths = NamedPaths()
        return paths.read(root, in: []).used
    }

    private static func calls(_ callee: Node, _ names: String...) -> Bool {
        guard case .variable(let symbol, .builtin(let index)) = callee.pointee.kind, symbol < 0 else { return false }
        return names.contains { Library.shared.index(of: $0) == index }
    }

    /// What is needed if either side will do. A side that reads nothing is a default, and does not replace a field.
    private static func either(_ left: Set<Choice>, _ right: Set<Choice>) -> Set<Choice> {
        let (first, second): (Set<Choice>, Set<Choice>) = (left.subtracting(right), right.subtracting(left))
        guard (1...maximumChoices).contains(first.count * second.count) else { return left.union(right) }
        return left.intersection(right).union(first.flatMap { one in second.map { one.union($0) } })
    }

    /// `context` is nil if it is no field.
    private mutating func read(_ node: Node, in context: [TextKey]?) -> Reading {
        var reading: Reading = readKind(of: node, in: context)
        if let focus = node.pointee.focus { variables[focus] = reading.path }
        for case .filter(let predicate) in Array(node.pointee.predicates) + node.pointee.stages {
            reading.choices.formUnion(read(predicate, in: reading.path).used)
        }
        guard let pairs = node.pointee.grouping else { return reading }
        return Reading(choices: reading.used.union(use(pairs.flatMap { [$0.key, $0.value] }, in: reading.path)))
    }

    private mutating func use(_ nodes: [Node?], in context: [TextKey]?) -> Set<Choice> {
        var choices: Set<Choice> = []
        for case let node? in nodes { choices.formUnion(read(node, in: context).used) }
        return choices
    }

    private mutating func readKind(of node: Node, in context: [TextKey]?) -> Reading {
        switch node.pointee.kind {
        case .name(let name): return Reading(path: context.map { $0 + [TextKey(name.string)] })
        case .context: return Reading(path: context)
        case .root: return Reading(path: [])
        case .variable(let symbol, .events): return Reading(path: variables[symbol] ?? [])
        case .variable(let symbol, _): return Reading(path: variables[symbol])
        case .path(let steps): return readPath(steps, in: context)
        case .bind(let symbol, let value):
            let reading: Reading = read(value, in: context)
            variables[symbol] = reading.path
            return reading
        case .block(let parts): return readBlock(parts, in: context)
        case .condition(let test, let then, let otherwise): return readCondition(test, then, otherwise, in: context)
        case .binary(.orIfMissing, let left, let right), .binary(.orIfFalse, let left, let right):
            let first: Set<Choice> = use([left], in: context)
            return Reading(choices: Self.either(first, use([right], in: context)))
        case .binary(_, let left, let right): return Reading(choices: use([left, right], in: context))
        case .chain(let left, let right):
            guard case .call(let callee, let arguments) = right.pointee.kind else {
                return readCall(right, [left], in: context)
            }
            return readCall(callee, [left] + Array(arguments), in: context)
        case .call(let callee, let arguments): return readCall(callee, Array(arguments), in: context)
        case .partial(let callee, let arguments): return Reading(choices: use([callee] + arguments, in: context))
        case .lambda: return Reading(choices: readFunction(node, of: nil, in: context))
        case .negation(let part): return Reading(choices: use([part], in: context))
        case .array(let items): return Reading(choices: use(Array(items), in: context))
        case .object(let pairs): return Reading(choices: use(pairs.flatMap { [$0.key, $0.value] }, in: context))
        case .sort(let terms): return Reading(path: context, choices: use(terms.map(\.key), in: context))
        case .transform(let location, let update, let delete):
            return Reading(choices: use([location, update, delete], in: nil))
        case .literal, .wildcard, .descendants, .parent, .regex: return Reading()
        }
    }

    private mutating func readPath(_ steps: Run<Node>, in context: [TextKey]?) -> Reading {
        var reading: Reading = Reading(path: context)
        for (index, step) in steps.enumerated() {
            let next: Reading = read(step, in: reading.path)
            // A computed step counts as far as the path is written out.
            if index > 0, next.path == nil, next.choices.isEmpty { reading.choices = reading.used }
            reading.choices.formUnion(next.choices)
            // `@` leaves the context as it is.
            if step.pointee.focus == nil { reading.path = next.path }
        }
        return reading
    }

    /// A variable counts where it is used.
    private mutating func readBlock(_ parts: Run<Node>, in context: [TextKey]?) -> Reading {
        let outer: [Int: [TextKey]] = variables
        defer { variables = outer }
        var reading: Reading = Reading()
        for part in parts {
            let next: Reading = read(part, in: context)
            reading = Reading(path: next.path, choices: reading.choices.union(next.choices))
        }
        return reading
    }

    /// The branches stand in for each other if the test asks whether one of them has its field.
    private mutating func readCondition(_ test: Node, _ then: Node, _ otherwise: Node?, in context: [TextKey]?)
        -> Reading
    {
        let start: Int = tested.count
        let question: Reading = read(test, in: context)
        let asked: [[TextKey]] = Array(tested[start...]) + [question.path].compactMap(\.self)
        let first: Set<Choice> = use([then], in: context)
        let second: Set<Choice> = use([otherwise], in: context)
        let named: Set<[TextKey]> = Set(first.symmetricDifference(second).joined())
        guard named.contains(where: { path in asked.contains { path.starts(with: $0) } }) else {
            return Reading(choices: question.used.union(first).union(second))
        }
        return Reading(choices: question.choices.union(Self.either(first, second)))
    }

    private mutating func readCall(_ callee: Node, _ arguments: [Node], in context: [TextKey]?) -> Reading {
        if Self.calls(callee, "exists") {
            for argument in arguments { if let path = read(argument, in: context).path { tested.append(path) } }
            return Reading()
        }
        guard Self.calls(callee, "map", "filter", "single"), arguments.count == 2 else {
            return Reading(choices: use([callee] + arguments, in: context))
        }
        let items: Reading = read(arguments[0], in: context)
        let choices: Set<Choice> = items.used.union(readFunction(arguments[1], of: items.path, in: context))
        return Reading(path: Self.calls(callee, "map") ? nil : items.path, choices: choices)
    }

    /// `item` is the field that the function gets as its first argument.
    private mutating func readFunction(_ node: Node, of item: [TextKey]?, in context: [TextKey]?) -> Set<Choice> {
        guard case .lambda(let parameters, _, let body) = node.pointee.kind else { return use([node], in: context) }
        let outer: [Int: [TextKey]] = variables
        defer { variables = outer }
        for (index, symbol) in parameters.enumerated() { variables[symbol] = index == 0 ? item : nil }
        return use([body], in: context)
    }
}
