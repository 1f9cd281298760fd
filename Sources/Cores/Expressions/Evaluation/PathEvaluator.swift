/// Evaluates paths: each step maps the items that the step before it gave, and the results are flattened into one sequence.
///
/// From the first step with `@`, `#` or a later `%`, the items are tuples, which carry the variables of their steps.
struct PathEvaluator {
    private let evaluator: Evaluator
    private var heap: Heap { evaluator.heap }

    init(_ evaluator: Evaluator) { self.evaluator = evaluator }

    func path(_ node: Node, _ steps: Run<Node>, _ context: Value, _ scope: Scope) throws -> Value {
        var (current, next): (Value, Int) = (context, 0)
        var isOneItem: Bool = context.list == nil || steps[0].pointee.isVariable
        // Most paths lead from object to object, which needs no sequences.
        while isOneItem, next < steps.count, node.pointee.grouping == nil, !node.pointee.keepsArray,
            steps[next].pointee.isPlainStep
        {
            let value: Value
            if case .name(let name) = steps[next].pointee.kind, let members = current.members {
                value = try members.value(for: name, in: heap)
            } else if next == 0, steps[0].pointee.isVariable {
                value = try evaluator.evaluate(steps[0], context, scope)
            } else {
                break
            }
            next += 1
            if next == steps.count || !value.exists { return value }
            (current, isOneItem) = (value, value.list?.traits.contains(.constructed) ?? true)
        }
        var input: Run<Value> = Run()
        if isOneItem { try input.append(current, in: heap) } else { input = try current.items(in: heap) }
        if next > 0, input.isEmpty { return .nothing }
        return try walk(node, steps, from: next, input, scope)
    }

    private func walk(_ node: Node, _ steps: Run<Node>, from first: Int, _ start: Run<Value>, _ scope: Scope) throws
        -> Value
    {
        var (input, result, hasTuples): (Run<Value>, Value, Bool) = (start, .nothing, false)
        for index in first..<steps.count {
            let step: Node = steps[index]
            if index == 0, step.pointee.constructsArray, !step.pointee.makesTuples {
                result = try evaluator.evaluate(step, input.count == 1 ? input[0] : try heap.sequence(input), scope)
                input = try result.items(in: heap)
            } else if hasTuples || step.pointee.makesTuples {
                input = try TupleSteps(evaluator).apply(step, to: input, areTuples: hasTuples, scope)
                hasTuples = true
            } else {
                result = try apply(step, to: input, isLast: index == steps.count - 1, scope)
                input = try result.items(in: heap)
            }
            if input.isEmpty { break }
        }
        if hasTuples {
            result = .array(try List(input, [.sequence, .tuples], in: heap))
            if !node.pointee.makesTuples, node.pointee.grouping == nil {
                var contexts: Run<Value> = try Run(capacity: input.count, in: heap)
                for case .tuple(let tuple) in input { try contexts.append(tuple.pointee.context, in: heap) }
                result = try heap.sequence(contexts)
            }
        }
        if node.pointee.keepsArray, let list = result.list, list.traits.contains(.constructed) {
            result = try heap.sequence(try Run(result, in: heap))
        }
        return result
    }

    private func apply(_ step: Node, to input: Run<Value>, isLast: Bool, _ scope: Scope) throws -> Value {
        if case .sort(let terms) = step.pointee.kind {
            return try filter(try heap.sequence(try sort(input, by: terms, scope)), by: step.pointee.stages, scope)
        }
        var (items, only, count): (Run<Value>, Value, Int) = (Run(), .nothing, 0)
        for item in input {
            let value: Value = try filter(try evaluator.evaluate(step, item, scope), by: step.pointee.stages, scope)
            guard value.exists else { continue }
            count += 1
            if count == 1 {
                only = value
                continue
            }
            if count == 2 { try flatten(only, into: &items) }
            try flatten(value, into: &items)
        }
        if count == 1 {
            if isLast, let list = only.list, !list.traits.contains(.sequence) { return only }
            if let list = only.list, !list.traits.contains(.constructed) {
                return try heap.sequence(try list.items(in: heap))
            }
            try items.append(only, in: heap)
        }
        return try heap.sequence(items)
    }

    private func flatten(_ value: Value, into items: inout Run<Value>) throws {
        guard let list = value.list, !list.traits.contains(.constructed) else {
            return try items.append(value, in: heap)
        }
        try items.append(all: try list.items(in: heap), in: heap)
    }

    func applySuffixes(of node: Node, to value: Value, _ scope: Scope) throws -> Value {
        let filtered: Value = try filter(value, by: node.pointee.predicates, scope)
        guard let pairs = node.pointee.grouping else { return filtered }
        return try Grouping(evaluator).object(pairs, of: filtered, scope)
    }

    @inline(__always)
    private func filter(_ value: Value, by stages: Run<Stage>, _ scope: Scope) throws -> Value {
        var value: Value = value
        for case .filter(let predicate) in stages { value = try filter(value, by: predicate, scope) }
        return value
    }

    /// The items for which the predicate is true, or whose index it gives.
    func filter(_ value: Value, by predicate: Node, _ scope: Scope) throws -> Value {
        let items: Run<Value> = try value.items(in: heap)
        let traits: List.Traits = (value.list?.traits ?? []).intersection(.tuples).union(.sequence)
        func index(_ number: Double) -> Int {
            let whole: Int = number.rounded(.down).clampedInteger
            return whole < 0 ? whole + items.count : whole
        }
        var kept: Run<Value> = Run()
        if case .literal(.number(let number)) = predicate.pointee.kind {
            try heap.charge()
            if items.indices.contains(index(number)) {
                let item: Value = items[index(number)]
                if item.list != nil { return item }
                if item.exists { try kept.append(item, in: heap) }
            }
            return .array(try List(kept, traits, in: heap))
        }
        for place in 0..<items.count {
            let answer: Value = try evaluate(predicate, for: items[place], scope)
            if let number = answer.double {
                if index(number) == place { try kept.append(items[place], in: heap) }
            } else if let numbers = try numbers(in: answer) {
                for number in numbers where number.double.map(index) == place {
                    try kept.append(items[place], in: heap)
                }
            } else if try answer.isTruthy(in: heap) {
                try kept.append(items[place], in: heap)
            }
        }
        return .array(try List(kept, traits, in: heap))
    }

    private func numbers(in value: Value) throws -> Run<Value>? {
        guard let items = try value.list?.items(in: heap) else { return nil }
        try heap.charge(characters: items.count * 2)
        return items.allSatisfy { $0.double != nil } ? items : nil
    }

    /// Evaluates a part with an item as its context, and with the variables of an item that is a tuple.
    @inline(__always)
    func evaluate(_ node: Node, for item: Value, _ scope: Scope) throws -> Value {
        guard case .tuple(let tuple) = item else { return try evaluator.evaluate(node, item, scope) }
        let inner: Scope = try heap.store(Frame(bindings: tuple.pointee.bindings, outer: scope))
        return try evaluator.evaluate(node, tuple.pointee.context, inner)
    }

    func sort(_ items: Run<Value>, by terms: Run<SortTerm>, _ scope: Scope) throws -> Run<Value> {
        guard items.count > 1 else { return items }
        var (keys, order): (Run<Value>, Run<Int>) = (Run(), Run())
        for index in 0..<items.count {
            try order.append(index, in: heap)
            for term in terms { try keys.append(try evaluate(term.key, for: items[index], scope), in: heap) }
        }
        order = try order.sorted(in: heap) { first, second in
            for term in 0..<terms.count {
                let (left, right): (Value, Value) = (
                    keys[first * terms.count + term], keys[second * terms.count + term]
                )
                try heap.charge()
                if left.exists != right.exists { return right.exists }
                guard left.exists else { continue }
                guard left.isOrdered, right.isOrdered else {
                    throw ExpressionError("T2008", "Only numbers and strings can be sorted")
                }
                guard let order = try left.order(to: right, in: heap) else {
                    throw ExpressionError("T2007", "Numbers and strings cannot be sorted together")
                }
                if order != 0 { return (order > 0) != terms[term].isDescending }
            }
            return false
        }
        var sorted: Run<Value> = try Run(capacity: items.count, in: heap)
        for index in order { try sorted.append(items[index], in: heap) }
        return sorted
    }

    /// The member of an object, or those of all objects in an array.
    func field(_ name: Text, of value: Value) throws -> Value {
        if let members = value.members { return try members.value(for: name, in: heap) }
        guard let list = value.list else { return .nothing }
        try heap.enter()
        var found: Run<Value> = Run()
        for item in try list.items(in: heap) {
            try heap.charge()
            try found.append(all: try field(name, of: item).items(in: heap), in: heap)
        }
        heap.leave()
        return try heap.sequence(found)
    }

    /// `*`
    func children(of context: Value) throws -> Value {
        var (value, found): (Value, Run<Value>) = (context, Run())
        if let list = value.list, list.traits.contains(.wrapsInput) { value = try list.items(in: heap)[0] }
        var hasArray: Bool = false
        try forEachChild(of: value) { child in
            hasArray = hasArray || child.list != nil
            try collect(child, descends: false, into: &found)
        }
        return hasArray ? try heap.array(found) : try heap.sequence(found)
    }

    /// `**`
    func descendants(of value: Value) throws -> Value {
        var found: Run<Value> = Run()
        if value.exists { try collect(value, descends: true, into: &found) }
        return try heap.sequence(found)
    }

    private func collect(_ value: Value, descends: Bool, into found: inout Run<Value>) throws {
        try heap.enter()
        if value.list == nil { try found.append(value, in: heap) }
        if descends || value.list != nil {
            try forEachChild(of: value) { try collect($0, descends: descends, into: &found) }
        }
        heap.leave()
    }

    private func forEachChild(of value: Value, _ body: (Value) throws -> Void) throws {
        if let members = value.members {
            for index in 0..<(try members.count(in: heap)) { try body(try members.value(at: index, in: heap)) }
        } else if let list = value.list {
            for item in try list.items(in: heap) { try body(item) }
        }
    }
}

/// The steps of a path whose items are tuples.
struct TupleSteps {
    private let evaluator: Evaluator
    private let paths: PathEvaluator
    private var heap: Heap { evaluator.heap }

    init(_ evaluator: Evaluator) {
        self.evaluator = evaluator
        paths = PathEvaluator(evaluator)
    }

    func apply(_ step: Node, to input: Run<Value>, areTuples: Bool, _ scope: Scope) throws -> Run<Value> {
        var tuples: Run<Value> = areTuples ? input : Run()
        if !areTuples {
            for item in input { try tuples.append(.tuple(try heap.store(Tuple(context: item))), in: heap) }
        }
        if case .sort(let terms) = step.pointee.kind {
            tuples = try paths.sort(tuples, by: terms, scope)
            if let symbol = step.pointee.index { try number(tuples, as: symbol) }
        } else {
            tuples = try map(tuples, by: step, scope)
        }
        for stage in step.pointee.stages {
            switch stage {
            case .filter(let predicate):
                tuples = try paths.filter(try heap.array(tuples), by: predicate, scope).items(in: heap)
            case .index(let symbol): try number(tuples, as: symbol)
            }
        }
        return tuples
    }

    private func number(_ tuples: Run<Value>, as symbol: Int) throws {
        for case (let index, .tuple(let tuple)) in tuples.enumerated() {
            try evaluator.bind(symbol, to: .integer(index), in: &tuple.pointee.bindings)
        }
    }

    private func map(_ tuples: Run<Value>, by step: Node, _ scope: Scope) throws -> Run<Value> {
        var result: Run<Value> = Run()
        for case .tuple(let outer) in tuples {
            let items: Run<Value> = try paths.evaluate(step, for: .tuple(outer), scope).items(in: heap)
            try heap.charge(items.count)
            for (index, item) in items.enumerated() {
                var tuple: Tuple = outer.pointee
                if case .tuple(let inner) = item {
                    tuple.context = inner.pointee.context
                    for binding in try Grouping(evaluator).bindings(of: inner).reversed() {
                        try evaluator.bind(binding.symbol, to: binding.value, in: &tuple.bindings)
                    }
                } else {
                    if let focus = step.pointee.focus {
                        try evaluator.bind(focus, to: item, in: &tuple.bindings)
                    } else {
                        tuple.context = item
                    }
                    if let symbol = step.pointee.index {
                        try evaluator.bind(symbol, to: .integer(index), in: &tuple.bindings)
                    }
                    if let symbol = step.pointee.ancestor {
                        try evaluator.bind(symbol, to: outer.pointee.context, in: &tuple.bindings)
                    }
                }
                try result.append(.tuple(try heap.store(tuple)), in: heap)
            }
        }
        return result
    }
}
