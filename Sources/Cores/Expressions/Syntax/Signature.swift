/// The types of a function's parameters, as in `<s-nn?:s>`.
struct Signature: BitwiseCopyable {
    /// One bit for each letter of ``letters``.
    private typealias Types = UInt8

    private struct Parameter: BitwiseCopyable {
        var types: Types
        var isArray: Bool = false
        /// The type of an array's items.
        var items: Types?
        var isOptional: Bool = false
        var repeats: Bool = false
        /// The context takes the place of a missing argument.
        var takesContext: Bool = false
    }

    /// Array, string, number, Boolean, null, object, function, and no value.
    private static var letters: Text { Text("asnblofm") }
    private static let (array, object, function, missing): (Types, Types, Types, Types) = (1, 32, 64, 128)
    private static let mostParameters: Int = 64

    private var parameters: Run<Parameter> = Run()

    /// The number of parameters that need an argument or the context.
    var requiredCount: Int { parameters.count { !$0.isOptional || $0.takesContext } }

    /// Whether a call with this many arguments leaves out an object that the context then stands for.
    func takesContextObject(argumentCount: Int) -> Bool {
        argumentCount < requiredCount
            && parameters.contains { $0.takesContext && $0.types & (Self.object | Self.array) != 0 }
    }

    /// Parses the text between the angle brackets. The type of the result is not checked.
    init(_ text: Text, at position: Int, in heap: Heap) throws {
        var offset: Int = 0
        while offset < text.count, text[offset] != UInt8(ascii: ":") {
            let last: UnsafeMutablePointer<Parameter>? =
                parameters.isEmpty ? nil : parameters.place(of: parameters.count - 1)
            switch text[offset] {
            case UInt8(ascii: "?"): last?.pointee.isOptional = true
            case UInt8(ascii: "+"): last?.pointee.repeats = true
            case UInt8(ascii: "-"):
                last?.pointee.isOptional = true
                last?.pointee.takesContext = true
            case UInt8(ascii: "("):
                let end: Int = text[offset...].firstIndex(of: UInt8(ascii: ")")) ?? text.count
                guard !text[offset..<end].contains(UInt8(ascii: "<")) else {
                    throw ExpressionError("S0402", "A choice of types cannot have type parameters", at: position)
                }
                let types: Types = text[offset..<end].reduce(Self.missing) { $0 | Self.types(of: $1) }
                try parameters.append(Parameter(types: types), in: heap)
                offset = end
            case UInt8(ascii: "<"):
                guard let last, last.pointee.isArray || last.pointee.types == Self.function else {
                    throw ExpressionError("S0401", "Only arrays and functions have type parameters", at: position)
                }
                last.pointee.items = Self.types(of: text.peek(offset + 1))
                var depth: Int = 1
                while depth > 0, offset + 1 < text.count {
                    offset += 1
                    depth += text[offset] == UInt8(ascii: "<") ? 1 : text[offset] == UInt8(ascii: ">") ? -1 : 0
                }
            case UInt8(ascii: "a"): try parameters.append(Parameter(types: .max, isArray: true), in: heap)
            case UInt8(ascii: "f"): try parameters.append(Parameter(types: Self.function), in: heap)
            case let letter where Self.types(of: letter) != 0:
                try parameters.append(Parameter(types: Self.types(of: letter) | Self.missing), in: heap)
            default: break
            }
            offset += 1
        }
        guard parameters.count <= Self.mostParameters else {
            throw ExpressionError(
                "S0401",
                "A signature can have at most \(Self.mostParameters) parameters",
                at: position
            )
        }
    }

    private static func types(of letter: UInt8) -> Types {
        if letter == UInt8(ascii: "x") { return .max }
        if letter == UInt8(ascii: "j") { return ~function }
        return letters.firstIndex(of: letter).map { 1 << Types($0) } ?? 0
    }

    private static func type(of value: Value) -> Types {
        switch value {
        case .array: array
        case .string: 2
        case .number, .numeral: 4
        case .boolean: 8
        case .null: 16
        case .object, .tuple: object
        case .function: function
        case .nothing: missing
        }
    }

    /// The arguments with the context filled in, and with single values as arrays where a parameter is one.
    func validate(_ arguments: Run<Value>, context: Value, in heap: Heap) throws -> Run<Value> {
        var counts: Run<Int> = try Run(capacity: parameters.count, in: heap)
        var furthest: Int = 0
        guard try match(arguments, from: 0, counts: &counts, furthest: &furthest, in: heap) else {
            throw ExpressionError("T0410", "Argument \(furthest + 1) does not match the function's signature")
        }
        var valid: Run<Value> = try Run(capacity: max(parameters.count, arguments.count), in: heap)
        var next: Int = 0
        for index in 0..<parameters.count {
            let parameter: Parameter = parameters[index]
            if counts[index] == 0, parameter.takesContext {
                guard parameter.types & Self.type(of: context) != 0 else {
                    throw ExpressionError("T0411", "The context does not have the type of argument \(index + 1)")
                }
                try valid.append(context, in: heap)
            }
            for _ in 0..<counts[index] {
                let argument: Value = arguments[next]
                next += 1
                try valid.append(
                    parameter.isArray ? try array(argument, next, parameter, in: heap) : argument,
                    in: heap
                )
            }
        }
        return valid
    }

    private func array(_ argument: Value, _ number: Int, _ parameter: Parameter, in heap: Heap) throws -> Value {
        guard argument.exists else { return argument }
        if let wanted = parameter.items {
            let items: Run<Value> = try argument.items(in: heap)
            try heap.charge(characters: items.count)
            guard items.allSatisfy({ Self.type(of: $0) & wanted != 0 }) else {
                throw ExpressionError(
                    "T0412",
                    "The items of argument \(number) do not have the type that the function needs"
                )
            }
        }
        return argument.list == nil ? try heap.array(try argument.items(in: heap)) : argument
    }

    /// Finds how many arguments each further parameter takes: as many as leave a match for the rest.
    private func match(
        _ arguments: Run<Value>,
        from first: Int,
        counts: inout Run<Int>,
        furthest: inout Int,
        in heap: Heap
    ) throws -> Bool {
        let index: Int = counts.count
        guard index < parameters.count else { return first == arguments.count }
        let parameter: Parameter = parameters[index]
        var count: Int = 0
        while first + count < arguments.count, count == 0 || parameter.repeats,
            parameter.types & Self.type(of: arguments[first + count]) != 0
        {
            count += 1
        }
        furthest = max(furthest, first + count)
        try heap.charge(characters: count)
        while count >= (parameter.isOptional ? 0 : 1) {
            try counts.append(count, in: heap)
            if try match(arguments, from: first + count, counts: &counts, furthest: &furthest, in: heap) { return true }
            counts.truncate(to: index)
            count -= 1
        }
        return false
    }
}
