/// The operators on values.
struct Operators {
    static let mostRangeItems: Double = 1e7

    private let evaluator: Evaluator
    private var heap: Heap { evaluator.heap }

    init(_ evaluator: Evaluator) { self.evaluator = evaluator }

    func negate(_ value: Value) throws -> Value {
        guard value.exists else { return value }
        guard let number = value.double else { throw ExpressionError("D1002", "Only a number can be negated") }
        guard case .numeral(let numeral) = value, number.magnitude > 9e15 else { return .number(-number) }
        try heap.charge(characters: numeral.pointee.text.count)
        guard let digits = value.largeInteger else { return .number(-number) }
        let bytes: [UInt8] = number < 0 ? Array(digits.dropFirst()) : [UInt8(ascii: "-")] + Array(digits)
        return .numeral(try heap.store(Numeral(value: -number, text: try Text(copying: bytes, in: heap))))
    }

    func apply(_ operation: Operator, _ leftPart: Node, _ rightPart: Node, _ context: Value, _ scope: Scope) throws
        -> Value
    {
        let left: Value = try evaluator.evaluate(leftPart, context, scope)
        switch operation {
        case .and: if try !left.isTruthy(in: heap) { return .boolean(false) }
        case .or: if try left.isTruthy(in: heap) { return .boolean(true) }
        case .orIfMissing: if left.exists { return left }
        case .orIfFalse: if try left.isTruthy(in: heap) { return left }
        default: break
        }
        return try combine(operation, left, try evaluator.evaluate(rightPart, context, scope))
    }

    private func combine(_ operation: Operator, _ left: Value, _ right: Value) throws -> Value {
        switch operation {
        case .and, .or: return .boolean(try right.isTruthy(in: heap))
        case .orIfMissing, .orIfFalse: return right
        case .add: return try arithmetic(left, right, +)
        case .subtract: return try arithmetic(left, right, -)
        case .multiply: return try arithmetic(left, right, *)
        case .divide: return try arithmetic(left, right, /)
        case .remainder:
            // The time of a remainder grows with the difference of the exponents.
            if let number = left.double, number.isNormal { try heap.charge(Int(number.exponent.magnitude) / 16) }
            return try arithmetic(left, right) { $0.truncatingRemainder(dividingBy: $1) }
        case .equal: return .boolean(try left.exists && right.exists && left.equals(right, in: heap))
        case .notEqual: return .boolean(try left.exists && right.exists && !left.equals(right, in: heap))
        case .less: return try compare(left, right) { $0 < 0 }
        case .lessOrEqual: return try compare(left, right) { $0 <= 0 }
        case .greater: return try compare(left, right) { $0 > 0 }
        case .greaterOrEqual: return try compare(left, right) { $0 >= 0 }
        case .isIn: return .boolean(try left.exists && right.items(in: heap).contains { try left.equals($0, in: heap) })
        case .range: return try range(left, right)
        case .concatenate:
            let (first, second): (Text, Text) = (
                try ValueWriter.text(of: left, in: heap), try ValueWriter.text(of: right, in: heap)
            )
            var bytes: Run<UInt8> = try Run(capacity: first.count + second.count, in: heap)
            try bytes.append(first, in: heap)
            try bytes.append(second, in: heap)
            return .string(Text(bytes))
        }
    }

    @inline(__always)
    private func arithmetic(_ left: Value, _ right: Value, _ operation: (Double, Double) -> Double) throws -> Value {
        if left.double?.isInfinite == true || right.double?.isInfinite == true {
            throw ExpressionError("D1001", "A number is out of range")
        }
        if let first = left.double, let second = right.double { return .number(operation(first, second)) }
        if left.exists, left.double == nil {
            throw ExpressionError("T2001", "The left side of the operator is not a number")
        }
        if right.exists, right.double == nil {
            throw ExpressionError("T2002", "The right side of the operator is not a number")
        }
        return .nothing
    }

    @inline(__always)
    private func compare(_ left: Value, _ right: Value, _ holds: (Int) -> Bool) throws -> Value {
        if let order = try left.order(to: right, in: heap) {
            return .boolean(holds(order) && left.double?.isNaN != true && right.double?.isNaN != true)
        }
        guard left.isOrdered || !left.exists, right.isOrdered || !right.exists else {
            throw ExpressionError("T2010", "Only numbers and strings can be compared")
        }
        guard left.exists, right.exists else { return .nothing }
        throw ExpressionError("T2009", "A number cannot be compared with a string")
    }

    private func range(_ left: Value, _ right: Value) throws -> Value {
        func isInteger(_ value: Value) -> Bool {
            value.double.map { $0.isFinite && $0 == $0.rounded() } ?? !value.exists
        }
        guard isInteger(left) else { throw ExpressionError("T2003", "The left side of .. is not an integer") }
        guard isInteger(right) else { throw ExpressionError("T2004", "The right side of .. is not an integer") }
        guard let first = left.double, let last = right.double, first <= last else { return .nothing }
        return try heap.sequence(try Self.numbers(from: first, step: 1, count: last - first + 1, in: heap))
    }

    static func numbers(from first: Double, step: Double, count: Double, in heap: Heap) throws -> Run<Value> {
        guard count <= mostRangeItems else {
            throw ExpressionError("D2014", "A range can have at most ten million items")
        }
        var items: Run<Value> = try Run(capacity: Int(count), in: heap)
        for index in 0..<Int(count) { try items.append(.number(first + Double(index) * step), in: heap) }
        return items
    }
}
