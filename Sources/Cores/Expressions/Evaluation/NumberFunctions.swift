import CMath

/// Functions on numbers.
enum NumberFunctions {
    static var all: [Builtin] {
        [
            Builtin("number", "(nsb)-", number),
            unary("abs") { $0.magnitude },
            unary("floor") { $0.rounded(.down) },
            unary("ceil") { $0.rounded(.up) },
            unary("sqrt") {
                guard $0 >= 0 else { throw ExpressionError("D3060", "A negative number has no square root") }
                return $0.squareRoot()
            },
            Builtin("round", "n-n?") { call in
                try call[0].double.map {
                    .number(try round($0, places: call[1].double?.clampedInteger ?? 0, in: call.heap))
                } ?? .nothing
            },
            Builtin("power", "n-n", power),
            aggregate("sum", ifEmpty: .number(0)) { $0.reduce(0, +) },
            aggregate("average") { $0.reduce(0, +) / Double($0.count) },
            extreme("max", order: 1),
            extreme("min", order: -1),
            Builtin("formatBase", "n-n?", formatBase),
            Builtin("formatNumber", "n-so?", formatNumber),
            Builtin("formatInteger", "n-s") { call in
                guard let number = try finite(call), let picture = try call.picture(1) else { return .nothing }
                return try call.formatted(try IntegerPicture(picture).format(number.rounded(.down)))
            },
            Builtin("parseInteger", "s-s") { call in
                guard let text = try call.picture(0), let picture = try call.picture(1) else { return .nothing }
                var rest: ArraySlice<Unicode.Scalar> = text[...]
                guard let number = try IntegerPicture(picture).parse(&rest, allowsSign: true), rest.isEmpty else {
                    return .nothing
                }
                return .number(number)
            },
        ]
    }

    private static func unary(_ name: String, _ body: @escaping (Double) throws -> Double) -> Builtin {
        Builtin(name, "n-") { try $0[0].double.map { .number(try body($0)) } ?? .nothing }
    }

    private static func aggregate(
        _ name: String,
        ifEmpty: Value = .nothing,
        _ body: @escaping (LazyMapSequence<Run<Value>, Double>) -> Double
    ) -> Builtin {
        Builtin(name, "a<n>") { call in
            let items: Run<Value> = try call.items(0)
            return !call[0].exists
                ? .nothing : items.isEmpty ? ifEmpty : .number(body(items.lazy.map { $0.double ?? 0 }))
        }
    }

    /// A function that gives the item that has this order to all others. A large integer keeps its digits.
    private static func extreme(_ name: String, order: Int) -> Builtin {
        Builtin(name, "a<n>") { call in
            let items: Run<Value> = try call.items(0)
            guard var best = items.first else { return .nothing }
            for item in items where try item.order(to: best, in: call.heap) == order { best = item }
            guard let number = best.double else { return .nothing }
            if case .numeral(let numeral) = best, number.magnitude > 9e15 {
                try call.heap.charge(characters: numeral.pointee.text.count)
            }
            return best.largeInteger == nil ? .number(number) : best
        }
    }

    private static func finite(_ call: Invocation) throws -> Double? {
        guard call[0].double?.isFinite != false else { throw ExpressionError("D1001", "A number is out of range") }
        return call[0].double
    }

    private static func number(_ call: Invocation) throws -> Value {
        if case .boolean(let truth) = call[0] { return .number(truth ? 1 : 0) }
        guard let text = try call.text(0) else { return call[0] }
        if let number = NumberText.parse(text), number.isFinite {
            let numeral: Numeral = Numeral(value: number, text: text)
            let isLargeInteger: Bool =
                number.magnitude > 9e15 && numeral.isInteger
                && text.first { $0 != UInt8(ascii: "-") } != UInt8(ascii: "0")
            return isLargeInteger ? .numeral(try call.heap.store(numeral)) : .number(number)
        }
        if text.count > 2, text[0] == UInt8(ascii: "0"), text[2] >= UInt8(ascii: "0"),
            let kind = Text("xob").firstIndex(of: text[1] | 0x20),
            let whole = UInt64(text.part(2, text.count).string, radix: [16, 8, 2][kind])
        {
            return .number(Double(whole))
        }
        throw ExpressionError("D3030", "The string is not a number")
    }

    /// Rounds the decimal digits, so 2.675 is a tie although the nearest binary number is less. A tie goes to the even digit.
    private static func round(_ number: Double, places: Int, in heap: Heap) throws -> Double {
        guard number.isFinite, places != 0 else { return number.rounded(.toNearestOrEven) + 0 }
        if (1...9).contains(places) {
            let scale: Double = (0..<places).reduce(1) { scale, _ in scale * 10 }
            let scaled: Double = number * scale
            if scaled.magnitude < 1e12, (scaled - scaled.rounded()).magnitude < 0.49 {
                return scaled.rounded() / scale + 0
            }
        }
        try heap.charge(40)
        var decimal: NumberText.Decimal = NumberText.Decimal(number)
        decimal.round(toDigits: decimal.point + places)
        return (Double(decimal.text) ?? .infinity) * (number < 0 ? -1 : 1) + 0
    }

    private static func power(_ call: Invocation) throws -> Value {
        guard let base = call[0].double else { return .nothing }
        let result: Double = busbar_power(base, call[1].double ?? .nan)
        guard result.isFinite else { throw ExpressionError("D3061", "The power is not a finite number") }
        return .number(result)
    }

    private static func formatBase(_ call: Invocation) throws -> Value {
        guard let number = try finite(call) else { return .nothing }
        let radix: Int = (call[1].double ?? 10).rounded(.toNearestOrEven).clampedInteger
        guard (2...36).contains(radix) else { throw ExpressionError("D3100", "The base must be between 2 and 36") }
        var whole: Int128? = Int128(exactly: number.rounded(.toNearestOrEven))
        if case .numeral(let numeral) = call[0], whole != nil, numeral.pointee.text.count <= 40 {
            whole = Int128(numeral.pointee.text.string) ?? whole
        }
        guard let whole else { throw ExpressionError("D1001", "A number is out of range") }
        try call.heap.charge(40)
        return try call.heap.string(String(whole, radix: radix))
    }

    private static func formatNumber(_ call: Invocation) throws -> Value {
        guard let number = try finite(call), let picture = try call.picture(1) else { return .nothing }
        let symbols: NumberPicture.Symbols = try NumberPicture.Symbols { name in
            guard let text = try call[2].members?.value(for: Text(name), in: call.heap).text, !text.isEmpty else {
                return nil
            }
            guard text.count <= 16 else {
                throw ExpressionError("U1008", "A symbol of $formatNumber can have at most 16 bytes")
            }
            return Array(text.string.unicodeScalars)
        }
        return try call.formatted(try NumberPicture(picture, symbols: symbols).format(number))
    }
}
