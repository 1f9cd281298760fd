/// What a function value points to.
enum Callable: BitwiseCopyable {
    /// The index of a function in the library.
    case builtin(Int)
    /// A lambda or a transform, with the place at which it was defined.
    case closure(Node, context: Value, Scope)
    /// A function with some of its arguments. The others are nil.
    case partial(Value, Run<Value?>)
    /// `first ~> second`
    case composition(Value, Value)
    case regex(RegularExpression)
    /// The member `next` of a match: it searches the rest of the text.
    case nextMatch(RegularExpression, Text, offset: Int, characters: Int)
}

struct TailCall: BitwiseCopyable {
    let function: Value
    let arguments: Run<Value>
    let context: Value
    let node: Node
}

extension Value {
    var callable: Callable? { if case .function(let pointer) = self { pointer.load(as: Callable.self) } else { nil } }
}

/// Calls functions.
struct Calls {
    private let evaluator: Evaluator
    private var heap: Heap { evaluator.heap }

    init(_ evaluator: Evaluator) { self.evaluator = evaluator }

    /// Evaluates a call. `first` is the value that `~>` puts before its arguments.
    func call(_ node: Node, first: Value?, _ context: Value, _ scope: Scope) throws -> Value {
        guard case .call(let callee, let parts) = node.pointee.kind else { preconditionFailure("the node is no call") }
        let function: Value = try evaluator.evaluate(callee, context, scope)
        var arguments: Run<Value> = try Run(capacity: parts.count + 1, in: heap)
        if let first { try arguments.append(first, in: heap) }
        for part in parts { try arguments.append(try evaluator.evaluate(part, context, scope), in: heap) }
        if node.pointee.isTailCall, case .closure? = function.callable {
            evaluator.state.pointee.tailCall = TailCall(
                function: function,
                arguments: arguments,
                context: context,
                node: node
            )
            return .nothing
        }
        return try apply(function, to: arguments, context: context)
    }

    func partial(_ callee: Node, _ parts: Run<Node?>, _ context: Value, _ scope: Scope) throws -> Value {
        var arguments: Run<Value?> = try Run(capacity: parts.count, in: heap)
        for part in parts {
            try arguments.append(try part.map { try evaluator.evaluate($0, context, scope) }, in: heap)
        }
        let function: Value = try evaluator.evaluate(callee, context, scope)
        guard function.isFunction else { throw ExpressionError("T1008", "Only a function can be applied in part") }
        return try evaluator.function(.partial(function, arguments))
    }

    func chain(_ left: Node, _ right: Node, _ context: Value, _ scope: Scope) throws -> Value {
        let value: Value = try evaluator.evaluate(left, context, scope)
        if case .call = right.pointee.kind {
            do {
                return try PathEvaluator(evaluator).applySuffixes(
                    of: right,
                    to: try call(right, first: value, context, scope),
                    scope
                )
            } catch {
                throw Evaluator.located(error, at: right)
            }
        }
        let function: Value = try evaluator.evaluate(right, context, scope)
        guard function.isFunction else { throw ExpressionError("T2006", "The right side of ~> is not a function") }
        if value.isFunction { return try evaluator.function(.composition(value, function)) }
        return try apply(function, to: try Run(value, in: heap))
    }

    /// Calls a function, and then each function that is called in tail position, so that those need no stack.
    func apply(_ function: Value, to arguments: Run<Value>, context: Value = .null) throws -> Value {
        var value: Value = try applyOnce(function, to: arguments, context: context)
        while let next = evaluator.state.pointee.tailCall {
            evaluator.state.pointee.tailCall = nil
            do {
                value = try applyOnce(next.function, to: next.arguments, context: next.context)
            } catch {
                throw Evaluator.located(error, at: next.node)
            }
        }
        return value
    }

    /// The number of arguments that a function declares.
    func arity(of function: Value) throws -> Int {
        switch function.callable {
        case .builtin(let index): return Library.shared.arity(at: index)
        case .closure(let node, _, _):
            if case .lambda(let parameters, _, _) = node.pointee.kind { return parameters.count }
        case .partial(_, let arguments):
            try heap.charge(characters: arguments.count)
            return arguments.count { $0 == nil }
        default: break
        }
        return 1
    }

    private func applyOnce(_ function: Value, to arguments: Run<Value>, context: Value) throws -> Value {
        switch function.callable {
        case .closure(let node, let captured, let scope):
            guard case .lambda(let parameters, let signature, let body) = node.pointee.kind else {
                return try transform(arguments, by: node, scope)
            }
            let valid: Run<Value> = try signature?.validate(arguments, context: context, in: heap) ?? arguments
            let inner: Scope = try heap.store(Frame(outer: scope))
            for index in 0..<parameters.count {
                try evaluator.bind(
                    parameters[index],
                    to: index < valid.count ? valid[index] : .nothing,
                    in: &inner.pointee.bindings
                )
            }
            return try evaluator.evaluate(body, captured, inner)
        case let other?:
            try heap.enter()
            defer { heap.leave() }
            return try applyNative(other, to: arguments, context: context)
        case nil:
            throw ExpressionError("T1006", "What is called is not a function")
        }
    }

    private func applyNative(_ callable: Callable, to arguments: Run<Value>, context: Value) throws -> Value {
        switch callable {
        case .builtin(let index):
            return try Library.shared.call(index, with: arguments, context: context, evaluator)
        case .partial(let function, let given):
            var (all, rest): (Run<Value>, Run<Value>.Iterator) = (
                try Run(capacity: given.count, in: heap), arguments.makeIterator()
            )
            for argument in given { try all.append(argument ?? rest.next() ?? .nothing, in: heap) }
            return try apply(function, to: all, context: context)
        case .composition(let first, let second):
            let value: Value = try evaluator.collapsed(
                try apply(first, to: try Run(arguments.first ?? .nothing, in: heap))
            )
            return try apply(second, to: try Run(value, in: heap))
        case .regex(let regex):
            guard let text = arguments.first?.text else { return .nothing }
            return try match(regex, in: text, after: nil, characters: 0)
        case .nextMatch(let regex, let text, let offset, let characters):
            return try match(regex, in: text, after: offset, characters: characters)
        case .closure:
            preconditionFailure("a closure is not native")
        }
    }

    /// A match as the object that a regular expression gives when it is called.
    private func match(_ regex: RegularExpression, in text: Text, after offset: Int?, characters: Int)
        throws -> Value
    {
        guard let match = try regex.match(in: text, after: offset, in: heap) else { return .nothing }
        try heap.charge(characters: match.end - (offset ?? 0))
        let start: Int = characters + text.part(offset ?? 0, match.start).characterCount
        let end: Int = start + text.part(match.start, match.end).characterCount
        let members: Members = try Members(capacity: 5, in: heap)
        try members.set(Text("match"), to: .string(text.part(match.start, match.end)), in: heap)
        try members.set(Text("start"), to: .integer(start), in: heap)
        try members.set(Text("end"), to: .integer(end), in: heap)
        try members.set(Text("groups"), to: try heap.array(match.groups), in: heap)
        try members.set(
            Text("next"),
            to: try evaluator.function(.nextMatch(regex, text, offset: match.end, characters: end)),
            in: heap
        )
        return .object(members)
    }

    /// `| location | update, delete |` on a copy of the argument.
    private func transform(_ arguments: Run<Value>, by node: Node, _ scope: Scope) throws -> Value {
        guard case .transform(let location, let update, let delete) = node.pointee.kind else {
            preconditionFailure("a closure is a lambda or a transform")
        }
        guard let original = arguments.first, original.exists else { return .nothing }
        guard original.members != nil || original.list != nil else {
            throw ExpressionError("T0410", "Only an object or an array can be transformed")
        }
        let copy: Value = try copy(original)
        for target in try evaluator.evaluate(location, copy, scope).items(in: heap) {
            let changes: Value = try evaluator.evaluate(update, target, scope)
            guard changes.members != nil || !changes.exists else {
                throw ExpressionError(
                    "T2011",
                    "The update of a transform must be an object",
                    at: update.pointee.position
                )
            }
            if let members = changes.members { try target.members?.merge(members, in: heap) }
            guard let delete else { continue }
            for name in try evaluator.evaluate(delete, target, scope).items(in: heap) {
                guard let key = name.text else {
                    throw ExpressionError(
                        "T2012",
                        "The names that a transform deletes must be strings",
                        at: delete.pointee.position
                    )
                }
                try heap.charge()
                try target.members?.remove(key, in: heap)
            }
        }
        return copy
    }

    /// A copy that shares no object with the value.
    func copy(_ value: Value) throws -> Value {
        try heap.enter()
        defer { heap.leave() }
        if let list = value.list {
            var items: Run<Value> = Run()
            for item in try list.items(in: heap) { try items.append(try copy(item), in: heap) }
            return try heap.array(items)
        }
        guard let members = value.members else { return value }
        let count: Int = try members.count(in: heap)
        let result: Members = try Members(capacity: count, in: heap)
        for index in 0..<count {
            try result.set(members.key(at: index), to: try copy(try members.value(at: index, in: heap)), in: heap)
        }
        return .object(result)
    }
}
