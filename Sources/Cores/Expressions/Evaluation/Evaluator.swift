import SansIO

/// The variables of a block, a call or a tuple. A closure sees what its frame binds later, which lets functions call themselves.
struct Frame: BitwiseCopyable {
    var bindings: UnsafeMutablePointer<Binding>?
    let outer: Scope?
}

typealias Scope = UnsafeMutablePointer<Frame>

/// One evaluation of a compiled expression.
struct Evaluator {
    struct State: BitwiseCopyable {
        /// `$events` and `$$`.
        let events: Value
        let nowMilliseconds: Int64
        var seed: UInt64
        /// A call in tail position, which the caller of the current function makes after that has returned.
        var tailCall: TailCall?
    }

    let heap: Heap
    let state: UnsafeMutablePointer<State>

    static func evaluate(_ root: Node, on events: Value, now: Timestamp, seed: UInt64, in heap: Heap) throws -> Value {
        var context: Value = events
        if events.list != nil {
            context = .array(try List(try Run(events, in: heap), [.sequence, .wrapsInput], in: heap))
        }
        let state: State = State(events: events, nowMilliseconds: now.milliseconds, seed: seed)
        let evaluator: Evaluator = Evaluator(heap: heap, state: try heap.store(state))
        return try evaluator.evaluate(root, context, try heap.store(Frame(outer: nil)))
    }

    func evaluate(_ node: Node, _ context: Value, _ scope: Scope) throws -> Value {
        try heap.enter()
        var value: Value
        do {
            value = try bareValue(of: node, context, scope)
            if !node.pointee.predicates.isEmpty || node.pointee.grouping != nil {
                value = try PathEvaluator(self).applySuffixes(of: node, to: value, scope)
            }
        } catch {
            throw Self.located(error, at: node)
        }
        heap.leave()
        return try collapsed(value, keepsArray: node.pointee.keepsArray)
    }

    /// A sequence of no items as no value, and one of a single item as that item.
    @inline(__always)
    func collapsed(_ value: Value, keepsArray: Bool = false) throws -> Value {
        guard case .array(var list) = value, list.traits.contains(.sequence), !list.traits.contains(.tuples) else {
            return value
        }
        if keepsArray { list.traits.insert(.keepsSingle) }
        let items: Run<Value> = try list.items(in: heap)
        return items.isEmpty
            ? .nothing : items.count == 1 && !list.traits.contains(.keepsSingle) ? items[0] : .array(list)
    }

    @inline(never)
    static func located(_ error: any Error, at node: Node) -> any Error {
        var known: ExpressionError = ExpressionError(error)
        guard known.position == nil else { return error }
        known.position = node.pointee.position
        return known
    }

    private func bareValue(of node: Node, _ context: Value, _ scope: Scope) throws -> Value {
        switch node.pointee.kind {
        case .literal(let value): return value
        case .name(let name): return try PathEvaluator(self).field(name, of: context)
        case .context:
            guard let list = context.list, list.traits.contains(.wrapsInput) else { return context }
            return try list.items(in: heap)[0]
        case .root: return state.pointee.events
        case .variable(let symbol, let global): return try variable(symbol, otherwise: global, scope)
        case .parent(let ancestor): return try variable(ancestor.pointee.symbol, otherwise: .nothing, scope)
        case .wildcard: return try PathEvaluator(self).children(of: context)
        case .descendants: return try PathEvaluator(self).descendants(of: context)
        case .path(let steps): return try PathEvaluator(self).path(node, steps, context, scope)
        case .negation(let operand): return try Operators(self).negate(try evaluate(operand, context, scope))
        case .binary(let operation, let left, let right):
            return try Operators(self).apply(operation, left, right, context, scope)
        case .array(let items): return try array(items, isStep: node.pointee.constructsArray, context, scope)
        case .object(let pairs): return try Grouping(self).object(pairs, of: context, scope)
        case .block(let parts): return try block(parts, context, scope)
        case .condition(let test, let then, let otherwise):
            let branch: Node? = try evaluate(test, context, scope).isTruthy(in: heap) ? then : otherwise
            guard let branch else { return .nothing }
            return try evaluate(branch, context, scope)
        case .bind(let symbol, let part):
            let value: Value = try evaluate(part, context, scope)
            try bind(symbol, to: value, in: &scope.pointee.bindings)
            return value
        case .call: return try Calls(self).call(node, first: nil, context, scope)
        case .partial(let callee, let arguments): return try Calls(self).partial(callee, arguments, context, scope)
        case .chain(let left, let right): return try Calls(self).chain(left, right, context, scope)
        case .regex(let regex): return try function(.regex(regex))
        case .lambda, .transform: return try function(.closure(node, context: context, scope))
        case .sort: preconditionFailure("sorting is a step of a path")
        }
    }

    func function(_ callable: Callable) throws -> Value { .function(try heap.store(callable)) }

    func bind(_ symbol: Int, to value: Value, in bindings: inout UnsafeMutablePointer<Binding>?) throws {
        bindings = try heap.store(Binding(symbol: symbol, value: value, older: bindings))
    }

    private func variable(_ symbol: Int, otherwise global: Global, _ scope: Scope) throws -> Value {
        var frame: Scope? = symbol < 0 ? nil : scope
        var passed: Int = 0
        while let current = frame {
            var binding: UnsafeMutablePointer<Binding>? = current.pointee.bindings
            while let candidate = binding, candidate.pointee.symbol != symbol {
                binding = candidate.pointee.older
                passed += 1
            }
            try heap.charge(passed >> 3)
            if let binding { return binding.pointee.value }
            (frame, passed) = (current.pointee.outer, passed & 7 + 1)
        }
        switch global {
        case .nothing: return .nothing
        case .events: return state.pointee.events
        case .builtin(let index): return Library.shared.value(at: index)
        }
    }

    private func block(_ parts: Run<Node>, _ context: Value, _ scope: Scope) throws -> Value {
        let inner: Scope = try heap.store(Frame(outer: scope))
        var value: Value = .nothing
        for part in parts { value = try evaluate(part, context, inner) }
        return value
    }

    private func array(_ parts: Run<Node>, isStep: Bool, _ context: Value, _ scope: Scope) throws -> Value {
        var items: Run<Value> = Run()
        for part in parts {
            let value: Value = try evaluate(part, context, scope)
            if case .array = part.pointee.kind {
                if value.exists { try items.append(value, in: heap) }
            } else if let list = value.list {
                if parts.count == 1 {
                    items = try list.items(in: heap)
                } else {
                    try items.append(all: try list.items(in: heap), in: heap)
                }
            } else if value.exists {
                try items.append(value, in: heap)
            }
        }
        return .array(try List(items, isStep ? .constructed : [], in: heap))
    }
}
