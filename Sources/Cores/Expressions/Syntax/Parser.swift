import SansIO

/// Parses an expression by the binding power of its operators.
struct Parser {
    private static let operators: [String: (power: Int, binary: Operator?)] = [
        "[": (80, nil), "(": (80, nil), "@": (80, nil), "#": (80, nil), ".": (75, nil), "{": (70, nil),
        "*": (60, .multiply), "/": (60, .divide), "%": (60, .remainder),
        "+": (50, .add), "-": (50, .subtract), "&": (50, .concatenate),
        "=": (40, .equal), "!=": (40, .notEqual), "<": (40, .less), "<=": (40, .lessOrEqual), ">": (40, .greater),
        ">=": (40, .greaterOrEqual), "in": (40, .isIn), "^": (40, nil), "~>": (40, nil),
        "??": (40, .orIfMissing), "?:": (40, .orIfFalse),
        "and": (30, .and), "or": (25, .or), "?": (20, nil), ":=": (10, nil),
    ]

    private let heap: Heap
    private let paths: PathBuilder
    private var lexer: Lexer
    private var token: Token
    private var depth: Int = 0
    /// The height of the tallest part that the current part contains.
    private var height: Int = 0
    private(set) var names: Names = Names()
    /// The owner of the parser releases these, also if parsing fails.
    private(set) var regularExpressions: [RegularExpression] = []

    init(_ text: Text, firstPosition: Int, heap: Heap) {
        self.heap = heap
        paths = PathBuilder(heap: heap)
        lexer = Lexer(text, firstPosition: firstPosition, heap: heap)
        token = Token(kind: .end, position: firstPosition, source: text)
    }

    mutating func parse() throws -> Node {
        try advance()
        let root: Node = try expression()
        guard case .end = token.kind else { throw unexpected("S0201", token) }
        if let open = root.pointee.openAncestors.first(where: { $0.pointee.level > 0 }) {
            throw PathBuilder.noParent(open)
        }
        return root
    }

    private mutating func advance(expectsOperand: Bool = true) throws {
        token = try lexer.next(expectsOperand: expectsOperand)
    }

    private mutating func accept(_ symbol: String) throws -> Bool {
        guard token.symbol == symbol else { return false }
        try advance()
        return true
    }

    private mutating func expect(_ symbol: String, thenOperand: Bool = false) throws {
        if case .end = token.kind {
            throw ExpressionError("S0203", "Expected \(symbol) before the end", at: token.position)
        }
        if token.symbol == "!" || token.symbol == "~" { throw unexpected("S0204", token) }
        guard token.symbol == symbol else {
            throw ExpressionError(
                "S0202",
                "Expected \(symbol) but found \(token.source.string.prefix(40))",
                at: token.position
            )
        }
        try advance(expectsOperand: thenOperand)
    }

    private func unexpected(_ code: String, _ token: Token) -> ExpressionError {
        ExpressionError(
            code,
            "Unexpected \(token.source.string.prefix(40))",
            at: token.position
        )
    }

    private func make(_ kind: Syntax.Kind, at position: Int, containing parts: [Node?] = []) throws -> Node {
        let node: Node = try heap.store(Syntax(kind: kind, position: position))
        for case let part? in parts { try paths.passAncestors(of: part, to: node) }
        return node
    }

    private func run<Element>(_ elements: [Element]) throws -> Run<Element> {
        var run: Run<Element> = try Run(capacity: elements.count, in: heap)
        for element in elements { try run.append(element, in: heap) }
        return run
    }

    private mutating func expression(above power: Int = 0) throws -> Node {
        let outer: Int = height
        (depth, height) = (depth + 1, 0)
        try checkNesting()
        var left: Node = try operand()
        height += 1
        while let symbol = token.symbol, let known = Self.operators[symbol], known.power > power {
            let position: Int = token.position
            try advance()
            if let binary = known.binary {
                let right: Node = try expression(
                    above: binary == .orIfMissing || binary == .orIfFalse ? 0 : known.power
                )
                left = try make(.binary(binary, left, right), at: position, containing: [left, right])
            } else {
                left = try suffix(symbol, of: left, at: position)
            }
            height += 1
            try checkNesting()
        }
        (depth, height) = (depth - 1, max(outer, height))
        return left
    }

    private func checkNesting() throws {
        guard depth > ExpressionLimits.depth / 2 || height > ExpressionLimits.depth else { return }
        throw ExpressionError("U1001", "The expression is nested too deeply", at: token.position)
    }

    private mutating func operand() throws -> Node {
        let first: Token = token
        if case .end = first.kind {
            throw ExpressionError("S0207", "The expression ends too early", at: first.position)
        }
        try advance(expectsOperand: ["(", "[", "{", "|", "-"].contains(first.symbol))
        switch first.kind {
        case .literal(let value): return try make(.literal(value), at: first.position)
        case .name(let name):
            if token.symbol == "(", ["function", "λ"].contains(first.source.string) {
                return try lambda(at: first.position)
            }
            return try paths.path(of: try make(.name(name), at: first.position))
        case .variable(let name):
            if name.isEmpty { return try make(.context, at: first.position) }
            if name.string == "$" { return try make(.root, at: first.position) }
            let node: Node = try make(
                .variable(symbol: names.symbol(for: name.string), otherwise: .nothing),
                at: first.position
            )
            names.uses.append(node)
            return node
        case .regex(let pattern, let flags):
            let regex: RegularExpression = try RegularExpression(pattern, flags: flags, at: first.position, in: heap)
            regularExpressions.append(regex)
            return try make(.regex(regex), at: first.position)
        case .symbol, .end: return try prefixed(by: first)
        }
    }

    private mutating func prefixed(by first: Token) throws -> Node {
        let position: Int = first.position
        switch first.symbol {
        case "and", "or", "in": return try paths.path(of: try make(.name(first.source), at: position))
        case "*": return try make(.wildcard, at: position)
        case "**": return try make(.descendants, at: position)
        case "%":
            let ancestor: UnsafeMutablePointer<Ancestor> = try heap.store(
                Ancestor(symbol: names.unnamed(), position: position)
            )
            let node: Node = try make(.parent(ancestor), at: position)
            try node.pointee.openAncestors.append(ancestor, in: heap)
            return node
        case "-":
            let operand: Node = try expression(above: 70)
            if case .literal(.number(let number)) = operand.pointee.kind, operand.pointee.grouping == nil {
                operand.pointee.kind = .literal(.number(-number))
                return operand
            }
            return try make(.negation(operand), at: position, containing: [operand])
        case "(": return try block(at: position)
        case "[": return try array(at: position)
        case "{":
            let pairs: [Pair] = try pairs()
            return try make(.object(try run(pairs)), at: position, containing: pairs.flatMap { [$0.key, $0.value] })
        case "|":
            let location: Node = try expression()
            try expect("|", thenOperand: true)
            let update: Node = try expression()
            let delete: Node? = try accept(",") ? try expression() : nil
            try expect("|")
            return try make(.transform(location, update: update, delete: delete), at: position)
        default: throw unexpected("S0211", first)
        }
    }

    private mutating func block(at position: Int) throws -> Node {
        var parts: [Node] = []
        while token.symbol != ")" {
            parts.append(try expression())
            guard try accept(";") else { break }
        }
        try expect(")")
        return try make(.block(try run(parts)), at: position, containing: parts)
    }

    private mutating func array(at position: Int) throws -> Node {
        var items: [Node] = []
        while try items.isEmpty ? token.symbol != "]" : accept(",") {
            var item: Node = try expression()
            let dots: Int = token.position
            if try accept("..") {
                let last: Node = try expression()
                item = try make(.binary(.range, item, last), at: dots, containing: [item, last])
            }
            items.append(item)
        }
        try expect("]")
        return try make(.array(try run(items)), at: position, containing: items)
    }

    private mutating func pairs() throws -> [Pair] {
        var pairs: [Pair] = []
        while try pairs.isEmpty ? token.symbol != "}" : accept(",") {
            let key: Node = try expression()
            try expect(":", thenOperand: true)
            pairs.append(Pair(key: key, value: try expression()))
        }
        try expect("}")
        names.hasObjects = true
        return pairs
    }

    private mutating func suffix(_ symbol: String, of left: Node, at position: Int) throws -> Node {
        switch symbol {
        case ".": return try paths.join(left, try expression(above: 75))
        case "(": return try call(left)
        case "[":
            let predicate: Node? = token.symbol == "]" ? nil : try expression()
            try expect("]")
            return try predicate.map { try paths.filter(left, by: $0) } ?? paths.keepArray(left)
        case "{":
            let pairs: Run<Pair> = try run(try pairs())
            guard left.pointee.grouping == nil else {
                throw ExpressionError("S0210", "A step can be grouped only once", at: position)
            }
            left.pointee.grouping = pairs
            return left
        case "^": return try sort(left, at: position)
        case "@", "#":
            let variable: Int = try bound(
                try expression(above: 80),
                code: "S0214",
                "\(symbol) needs a variable on its right"
            )
            return try symbol == "@" ? paths.focus(left, on: variable, at: position) : paths.index(left, as: variable)
        case "?":
            let then: Node = try expression()
            let otherwise: Node? = try accept(":") ? try expression() : nil
            return try make(
                .condition(left, then: then, otherwise: otherwise),
                at: position,
                containing: [left, then, otherwise]
            )
        case ":=":
            let variable: Int = try bound(left, code: "S0212", ":= needs a variable on its left")
            let value: Node = try expression(above: 9)
            return try make(.bind(symbol: variable, value), at: position, containing: [value])
        default:
            precondition(symbol == "~>", "every operator is handled")
            let right: Node = try expression(above: 40)
            names.callees.append(right)
            let node: Node = try make(.chain(left, right), at: position, containing: [left, right])
            node.pointee.keepsArray = left.pointee.keepsArray || right.pointee.keepsArray
            return node
        }
    }

    private mutating func bound(_ node: Node, code: String, _ message: String) throws -> Int {
        guard case .variable(let symbol, _) = node.pointee.kind, node.pointee.predicates.isEmpty else {
            throw ExpressionError(code, message, at: node.pointee.position)
        }
        names.bound.insert(symbol)
        return symbol
    }

    private mutating func call(_ callee: Node) throws -> Node {
        var arguments: [Node?] = []
        while try arguments.isEmpty ? token.symbol != ")" : accept(",") {
            arguments.append(try accept("?") ? nil : try expression())
        }
        try expect(")")
        names.callees.append(callee)
        let given: [Node] = arguments.compactMap { $0 }
        let kind: Syntax.Kind =
            given.count == arguments.count
            ? .call(callee, arguments: try run(given)) : .partial(callee, arguments: try run(arguments))
        return try make(kind, at: callee.pointee.position, containing: arguments)
    }

    private mutating func sort(_ left: Node, at position: Int) throws -> Node {
        var terms: [SortTerm] = []
        try expect("(", thenOperand: true)
        repeat {
            let isDescending: Bool = try !accept("<") && accept(">")
            terms.append(SortTerm(key: try expression(), isDescending: isDescending))
        } while try accept(",")
        try expect(")")
        return try paths.sort(left, by: try make(.sort(try run(terms)), at: position, containing: terms.map(\.key)))
    }

    private mutating func lambda(at position: Int) throws -> Node {
        var parameters: [Int] = []
        try expect("(", thenOperand: true)
        while try parameters.isEmpty ? token.symbol != ")" : accept(",") {
            parameters.append(try bound(try expression(), code: "S0208", "A parameter must be a variable"))
        }
        try expect(")")
        var signature: Signature?
        if token.symbol == "<" {
            signature = try Signature(try lexer.signature(), at: token.position, in: heap)
            try advance()
        }
        try expect("{", thenOperand: true)
        let body: Node = try expression()
        try expect("}")
        markTailCalls(in: body)
        return try make(.lambda(parameters: try run(parameters), signature, body: body), at: position)
    }

    private func markTailCalls(in node: Node) {
        guard node.pointee.predicates.isEmpty, node.pointee.grouping == nil, !node.pointee.keepsArray else { return }
        switch node.pointee.kind {
        case .call: node.pointee.isTailCall = true
        case .block(let parts): if let last = parts.last { markTailCalls(in: last) }
        case .condition(_, let then, let otherwise):
            markTailCalls(in: then)
            if let otherwise { markTailCalls(in: otherwise) }
        default: break
        }
    }
}

/// The variables of an expression, as numbers.
struct Names {
    private var symbols: [TextKey: Int] = [:]
    private var spellings: [String] = []
    /// The symbols that the expression binds somewhere.
    var bound: Set<Int> = []
    var uses: [Node] = []
    var callees: [Node] = []
    /// Whether the expression constructs an object, which is the only way for a field to be a function.
    var hasObjects: Bool = false
    private(set) var hasParents: Bool = false

    mutating func symbol(for name: String) -> Int {
        if let known = symbols[TextKey(name)] { return known }
        symbols[TextKey(name)] = spellings.count
        spellings.append(name)
        return spellings.count - 1
    }

    /// A symbol for a `%`.
    mutating func unnamed() -> Int {
        hasParents = true
        return symbol(for: "%\(spellings.count)")
    }

    /// Gives the variables their global meanings, and refuses a call of what cannot be a function.
    func resolve(builtin: (String) -> Int?) throws {
        for node in uses {
            guard case .variable(let symbol, _) = node.pointee.kind else { continue }
            let global: Global =
                spellings[symbol] == "events" ? .events : builtin(spellings[symbol]).map { .builtin($0) } ?? .nothing
            node.pointee.kind = .variable(symbol: bound.contains(symbol) ? symbol : ~symbol, otherwise: global)
        }
        for node in callees {
            let position: Int = node.pointee.position
            if case .variable(let symbol, .nothing) = node.pointee.kind, symbol < 0 {
                throw ExpressionError("T1006", "There is no function $\(spellings[~symbol].prefix(40))", at: position)
            }
            guard !hasObjects, let steps = node.pointee.steps, case .name(let name) = steps[0].pointee.kind else {
                continue
            }
            guard builtin(name.string) == nil else {
                throw ExpressionError(
                    "T1005",
                    "\(name.string) is not a function. Did you mean $\(name.string)?",
                    at: position
                )
            }
            throw ExpressionError("T1006", "\(name.string.prefix(40)) is not a function", at: position)
        }
    }
}
