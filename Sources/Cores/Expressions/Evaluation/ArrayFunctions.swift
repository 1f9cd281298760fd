/// Functions on arrays, and those that call a function for each item.
enum ArrayFunctions {
    static var all: [Builtin] {
        [
            Builtin("count", "a") { .integer(try $0[0].items(in: $0.heap).count) },
            Builtin("append", "xx", append),
            Builtin("reverse", "a", reverse),
            Builtin("distinct", "x", distinct),
            Builtin("sort", "af?", sort),
            Builtin("zip", "a+", zip),
            Builtin("partition", "an", partition),
            Builtin("range", "nnn", range),
            Builtin("map", "af", map),
            Builtin("filter", "af") { try $0.heap.sequence(try matching($0, atMost: .max)) },
            Builtin("single", "af?", single),
            Builtin("reduce", "afj?", reduce),
        ]
    }

    private static func append(_ call: Invocation) throws -> Value {
        guard call[0].exists, call[1].exists else { return call[0].exists ? call[0] : call[1] }
        let (first, second): (Run<Value>, Run<Value>) = (try call.items(0), try call.items(1))
        var items: Run<Value> = try Run(capacity: first.count + second.count, in: call.heap)
        try items.append(all: first, in: call.heap)
        try items.append(all: second, in: call.heap)
        return try call.heap.array(items)
    }

    private static func reverse(_ call: Invocation) throws -> Value {
        let items: Run<Value> = try call.items(0)
        guard items.count > 1 else { return call[0] }
        var reversed: Run<Value> = try Run(capacity: items.count, in: call.heap)
        for item in items.reversed() { try reversed.append(item, in: call.heap) }
        return try call.heap.array(reversed)
    }

    private static func distinct(_ call: Invocation) throws -> Value {
        let (heap, items): (Heap, Run<Value>) = (call.heap, try call.items(0))
        guard let list = call[0].list, items.count > 1 else { return call[0] }
        // Equal values have equal fingerprints, so an item is compared only with the few that share its own.
        let buckets: Members = try Members(in: heap)
        var (kept, alike): (Run<Value>, Run<Run<Value>>) = (Run(), Run())
        for item in items {
            let key: Text = try withUnsafeBytes(of: try fingerprint(of: item, in: heap)) {
                try Text(copying: $0, in: heap)
            }
            let index: Int = try buckets.index(of: key, in: heap) ?? alike.count
            if index == alike.count {
                try buckets.set(key, to: .null, in: heap)
                try alike.append(Run(), in: heap)
            }
            if try alike[index].contains(where: { try $0.equals(item, in: heap) }) { continue }
            try alike.place(of: index).pointee.append(item, in: heap)
            try kept.append(item, in: heap)
        }
        return .array(try List(kept, list.traits.intersection(.sequence), in: heap))
    }

    private static func fingerprint(of value: Value, in heap: Heap) throws -> UInt64 {
        func mix(_ first: UInt64, _ second: UInt64) -> UInt64 {
            ((first << 7 | first >> 57) ^ second) &* 0x9E37_79B9_7F4A_7C15
        }
        try heap.enter()
        defer { heap.leave() }
        switch value {
        case .number, .numeral: return ((value.double ?? 0) + 0).bitPattern
        case .boolean(let truth): return truth ? 1 : 2
        case .string(let text):
            try heap.charge(characters: text.count)
            return text.buffer.reduce(3) { mix($0, UInt64($1)) }
        case .array(let list): return try list.items(in: heap).reduce(4) { mix($0, try fingerprint(of: $1, in: heap)) }
        case .object(let members):
            return try (0..<members.count(in: heap)).reduce(5) { sum, index in
                let key: UInt64 = try fingerprint(of: .string(members.key(at: index)), in: heap)
                return sum &+ mix(key, try fingerprint(of: try members.value(at: index, in: heap), in: heap))
            }
        case .nothing, .null, .function, .tuple: return 6
        }
    }

    private static func sort(_ call: Invocation) throws -> Value {
        let (heap, items): (Heap, Run<Value>) = (call.heap, try call.items(0))
        guard items.count > 1 else { return call[0] }
        return try heap.array(
            try items.sorted(in: heap) { left, right in
                if call[1].exists { return try call.apply(call[1], left, right, least: 2).isTruthy(in: heap) }
                guard let order = try left.order(to: right, in: heap) else {
                    throw ExpressionError("D3070", "Without a function, $sort needs only numbers or only strings")
                }
                return order > 0
            }
        )
    }

    private static func zip(_ call: Invocation) throws -> Value {
        var (columns, rows): (Run<Run<Value>>, Run<Value>) = (Run(), Run())
        for index in 0..<call.arguments.count { try columns.append(try call.items(index), in: call.heap) }
        for index in 0..<(columns.lazy.map(\.count).min() ?? 0) {
            var row: Run<Value> = try Run(capacity: columns.count, in: call.heap)
            for column in columns { try row.append(column[index], in: call.heap) }
            try rows.append(try call.heap.array(row), in: call.heap)
        }
        return try call.heap.array(rows)
    }

    private static func partition(_ call: Invocation) throws -> Value {
        guard call[0].exists else { return .nothing }
        guard let size = call[1].double?.clampedInteger, size > 0 else {
            throw ExpressionError("U1008", "The size of $partition must be at least 1")
        }
        let items: Run<Value> = try call.items(0)
        var parts: Run<Value> = Run()
        for first in stride(from: 0, to: items.count, by: size) {
            var part: Run<Value> = Run()
            try part.append(from: items.place(of: first), count: min(size, items.count - first), in: call.heap)
            try parts.append(try call.heap.array(part), in: call.heap)
        }
        return try call.heap.array(parts)
    }

    private static func range(_ call: Invocation) throws -> Value {
        guard let first = call[0].double, let last = call[1].double, let step = call[2].double else { return .nothing }
        guard step != 0 else { throw ExpressionError("U1008", "The step of $range must not be 0") }
        let steps: Double = ((last - first) / step).rounded(.down)
        return try call.heap.array(
            try Operators.numbers(from: first, step: step, count: steps < 0 ? 0 : steps + 1, in: call.heap)
        )
    }

    private static func map(_ call: Invocation) throws -> Value {
        var answers: Run<Value> = Run()
        for (index, item) in try call.items(0).enumerated() {
            let answer: Value = try call.apply(call[1], item, .integer(index), call[0])
            if answer.exists { try answers.append(answer, in: call.heap) }
        }
        return try call.heap.sequence(answers)
    }

    private static func matching(_ call: Invocation, atMost limit: Int) throws -> Run<Value> {
        var kept: Run<Value> = Run()
        for (index, item) in try call.items(0).enumerated() where kept.count < limit {
            if try !call[1].exists || call.apply(call[1], item, .integer(index), call[0]).isTruthy(in: call.heap) {
                try kept.append(item, in: call.heap)
            }
        }
        return kept
    }

    private static func single(_ call: Invocation) throws -> Value {
        guard call[0].exists else { return .nothing }
        let found: Run<Value> = try matching(call, atMost: 2)
        guard found.count < 2 else { throw ExpressionError("D3138", "$single found more than one item") }
        guard found.count == 1 else { throw ExpressionError("D3139", "$single found no item") }
        return found[0]
    }

    private static func reduce(_ call: Invocation) throws -> Value {
        guard call[0].exists else { return .nothing }
        guard try Calls(call.evaluator).arity(of: call[1]) >= 2 else {
            throw ExpressionError("D3050", "The function of $reduce needs at least two parameters")
        }
        var total: Value = call[2]
        for (index, item) in try call.items(0).enumerated() {
            total = index == 0 && !total.exists ? item : try call.apply(call[1], total, item, .integer(index), call[0])
        }
        return total
    }
}
