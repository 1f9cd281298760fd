import EventModel

/// Functions on values of any type, and on objects.
enum ValueFunctions {
    static var all: [Builtin] {
        [
            Builtin("string", "x-b?", string),
            Builtin("boolean", "x-") { $0[0].exists ? .boolean(try $0[0].isTruthy(in: $0.heap)) : .nothing },
            Builtin("not", "x-") { $0[0].exists ? .boolean(try !$0[0].isTruthy(in: $0.heap)) : .nothing },
            Builtin("exists", "x") { .boolean($0[0].exists) },
            Builtin("type", "x", type),
            Builtin("error", "s?") { throw raised("D3137", $0[0], otherwise: "$error() was called") },
            Builtin("assert", "bs?") {
                guard case .boolean(true) = $0[0] else { throw raised("D3141", $0[1], otherwise: "$assert() failed") }
                return .nothing
            },
            Builtin("parse", "s-", parse),
            Builtin("clone", "(oa)-") { try Calls($0.evaluator).copy($0[0]) },
            Builtin("keys", "x-", keys),
            Builtin("lookup", "x-s") { call in
                try call[1].text.map { try PathEvaluator(call.evaluator).field($0, of: call[0]) } ?? .nothing
            },
            Builtin("spread", "x-", spread),
            Builtin("merge", "a<o>", merge),
            Builtin("each", "o-f", each),
            Builtin("sift", "o-f", sift),
        ]
    }

    private static func raised(_ code: String, _ message: Value, otherwise: String) -> ExpressionError {
        guard let text = message.text, !text.isEmpty else { return ExpressionError(code, otherwise) }
        return ExpressionError(code, text.part(0, text.offset(after: 500)).string)
    }

    private static func string(_ call: Invocation) throws -> Value {
        guard call[0].exists else { return .nothing }
        return .string(
            try ValueWriter.text(
                of: call[0],
                style: try call[1].isTruthy(in: call.heap) ? .indented : .compact,
                in: call.heap
            )
        )
    }

    private static func type(_ call: Invocation) -> Value {
        switch call[0] {
        case .nothing: .nothing
        case .null: .string(Text("null"))
        case .boolean: .string(Text("boolean"))
        case .number, .numeral: .string(Text("number"))
        case .string: .string(Text("string"))
        case .array: .string(Text("array"))
        case .object, .tuple: .string(Text("object"))
        case .function: .string(Text("function"))
        }
    }

    private static func parse(_ call: Invocation) throws -> Value {
        guard let text = try call.text(0) else { return .nothing }
        var reader: JSONReader = JSONReader(Array(text.buffer))
        do throws(JSONError) {
            try reader.skip(try reader.next())
            _ = try reader.next()
        } catch {
            throw ExpressionError("U1006", "The argument of $parse is not JSON: \(error)")
        }
        return try InputScanner.value(of: text.part(0, text.count), in: call.heap)
    }

    /// Calls `body` for a value, or for each value in an array and in the arrays in it.
    private static func forEachLeaf(of value: Value, in heap: Heap, _ body: (Value) throws -> Void) throws {
        try heap.enter()
        if let list = value.list {
            for item in try list.items(in: heap) { try forEachLeaf(of: item, in: heap, body) }
        } else {
            try body(value)
        }
        heap.leave()
    }

    private static func keys(_ call: Invocation) throws -> Value {
        let (heap, seen): (Heap, Members) = (call.heap, try Members(in: call.heap))
        try forEachLeaf(of: call[0], in: heap) { leaf in
            guard let members = leaf.members else { return }
            for index in 0..<(try members.count(in: heap)) { try seen.set(members.key(at: index), to: .null, in: heap) }
        }
        var keys: Run<Value> = Run()
        for index in 0..<(try seen.count(in: heap)) { try keys.append(.string(seen.key(at: index)), in: heap) }
        return try heap.sequence(keys)
    }

    private static func spread(_ call: Invocation) throws -> Value {
        guard call[0].list != nil || call[0].members != nil else { return call[0] }
        let heap: Heap = call.heap
        var items: Run<Value> = Run()
        try forEachLeaf(of: call[0], in: heap) { leaf in
            guard let members = leaf.members else { return try items.append(leaf, in: heap) }
            for index in 0..<(try members.count(in: heap)) {
                let single: Members = try Members(capacity: 1, in: heap)
                try single.set(members.key(at: index), to: try members.value(at: index, in: heap), in: heap)
                try items.append(.object(single), in: heap)
            }
        }
        return call[0].list == nil || items.isEmpty ? try heap.sequence(items) : try heap.array(items)
    }

    private static func merge(_ call: Invocation) throws -> Value {
        guard call[0].exists else { return .nothing }
        let merged: Members = try Members(in: call.heap)
        for case .object(let members) in try call.items(0) { try merged.merge(members, in: call.heap) }
        return .object(merged)
    }

    /// Calls the second argument for each member of the first, and `body` with the key, the value and the answer.
    private static func visit(_ call: Invocation, _ body: (Text, Value, Value) throws -> Void) throws {
        guard let members = call[0].members else { return }
        var index: Int = 0
        while try index < members.count(in: call.heap) {
            let (key, value): (Text, Value) = (members.key(at: index), try members.value(at: index, in: call.heap))
            try body(key, value, try call.apply(call[1], value, .string(key), call[0]))
            index += 1
        }
    }

    private static func each(_ call: Invocation) throws -> Value {
        var answers: Run<Value> = Run()
        try visit(call) { _, _, answer in if answer.exists { try answers.append(answer, in: call.heap) } }
        return try call.heap.sequence(answers)
    }

    private static func sift(_ call: Invocation) throws -> Value {
        let kept: Members = try Members(in: call.heap)
        try visit(call) { key, value, answer in
            if try answer.isTruthy(in: call.heap) { try kept.set(key, to: value, in: call.heap) }
        }
        return try kept.count(in: call.heap) > 0 ? .object(kept) : .nothing
    }
}
