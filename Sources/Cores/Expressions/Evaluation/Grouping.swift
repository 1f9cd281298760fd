/// Constructs objects. The items with the same key form a group, which is the context of that key's value.
struct Grouping {
    private struct Group: BitwiseCopyable {
        let pair: Int
        var items: Run<Value> = Run()
    }

    private let evaluator: Evaluator
    private var heap: Heap { evaluator.heap }

    init(_ evaluator: Evaluator) { self.evaluator = evaluator }

    func object(_ pairs: Run<Pair>, of input: Value, _ scope: Scope) throws -> Value {
        let paths: PathEvaluator = PathEvaluator(evaluator)
        var items: Run<Value> = try input.items(in: heap)
        if items.isEmpty { items = try Run(.nothing, in: heap) }
        try heap.charge(characters: items.count)
        let keys: Members = try Members(capacity: pairs.count, in: heap)
        var groups: Run<Group> = try Run(capacity: pairs.count, in: heap)
        for item in items {
            for pair in 0..<pairs.count {
                let key: Value = try paths.evaluate(pairs[pair].key, for: item, scope)
                guard key.exists else { continue }
                guard let name = key.text else {
                    throw failure("T1003", "The key of an object must be a string", pairs[pair])
                }
                let index: Int = try keys.index(of: name, in: heap) ?? groups.count
                if index == groups.count {
                    try keys.set(name, to: .nothing, in: heap)
                    try groups.append(Group(pair: pair), in: heap)
                }
                guard groups[index].pair == pair else {
                    throw failure("D1009", "Two members have the same key", pairs[pair])
                }
                if items.count > 1 { try groups.place(of: index).pointee.items.append(item, in: heap) }
            }
        }
        let members: Members = try Members(capacity: groups.count, in: heap)
        for index in 0..<groups.count {
            let context: Value = items.count == 1 ? items[0] : try merged(groups[index].items)
            let value: Value = try paths.evaluate(pairs[groups[index].pair].value, for: context, scope)
            if value.exists { try members.set(keys.key(at: index), to: value, in: heap) }
        }
        return .object(members)
    }

    private func failure(_ code: String, _ message: String, _ pair: Pair) -> ExpressionError {
        ExpressionError(code, message, at: pair.key.pointee.position)
    }

    /// The items as one context. Of tuples, the values of each variable are joined too.
    private func merged(_ items: Run<Value>) throws -> Value {
        guard items.count > 1 else { return items[0] }
        guard case .tuple(let first) = items[0] else { return try joined(items) { $0 } }
        func part(of item: Value, _ read: (UnsafeMutablePointer<Tuple>) throws -> Value?) rethrows -> Value {
            if case .tuple(let tuple) = item { try read(tuple) ?? .nothing } else { .nothing }
        }
        var tuple: Tuple = Tuple(context: try joined(items) { part(of: $0) { $0.pointee.context } })
        for binding in try bindings(of: first) {
            let value: Value = try joined(items) { item in
                try part(of: item) { try bindings(of: $0).first { $0.symbol == binding.symbol }?.value }
            }
            try evaluator.bind(binding.symbol, to: value, in: &tuple.bindings)
        }
        return .tuple(try heap.store(tuple))
    }

    private func joined(_ items: Run<Value>, _ part: (Value) throws -> Value) throws -> Value {
        var all: Run<Value> = try Run(capacity: items.count, in: heap)
        for item in items { try all.append(all: try part(item).items(in: heap), in: heap) }
        return try heap.array(all)
    }

    /// The variables of a tuple, the newest first.
    func bindings(of tuple: UnsafeMutablePointer<Tuple>) throws -> Run<Binding> {
        var (all, next): (Run<Binding>, UnsafeMutablePointer<Binding>?) = (Run(), tuple.pointee.bindings)
        while let binding = next {
            try all.append(binding.pointee, in: heap)
            next = binding.pointee.older
        }
        return all
    }
}
