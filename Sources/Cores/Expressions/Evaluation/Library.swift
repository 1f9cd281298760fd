/// One call of a function of the library, with arguments that match its signature.
struct Invocation {
    let evaluator: Evaluator
    let arguments: Run<Value>

    var heap: Heap { evaluator.heap }

    subscript(index: Int) -> Value { index < arguments.count ? arguments[index] : .nothing }

    /// The items of an argument; none if it has no value.
    func items(_ index: Int) throws -> Run<Value> {
        let items: Run<Value> = try self[index].items(in: heap)
        try heap.charge(characters: items.count)
        return items
    }

    /// An argument that is a string, charged for reading it once.
    func text(_ index: Int) throws -> Text? {
        try heap.charge(characters: self[index].text?.count ?? 0)
        return self[index].text
    }

    /// An argument that is a picture, or a text that is read by one. Both are short, and slow to work with.
    func picture(_ index: Int) throws -> Scalars? {
        guard let text = self[index].text else { return nil }
        guard text.count <= 1_024 else {
            throw ExpressionError("U1008", "A picture, a date or a number can have at most 1024 bytes")
        }
        try heap.charge(100 + text.count * 20)
        return Array(text.string.unicodeScalars)
    }

    /// The result of a picture, which takes long for each character.
    func formatted(_ text: String) throws -> Value {
        try heap.charge(text.utf8.count * 4)
        return try heap.string(text)
    }

    /// Calls a function with as many of these arguments as it declares, but at least with `least`.
    func apply(_ function: Value, _ offered: Value..., least: Int = 1) throws -> Value {
        let calls: Calls = Calls(evaluator)
        let count: Int = min(offered.count, max(least, try calls.arity(of: function)))
        var arguments: Run<Value> = try Run(capacity: count, in: heap)
        for index in 0..<count { try arguments.append(offered[index], in: heap) }
        return try evaluator.collapsed(try calls.apply(function, to: arguments))
    }
}

/// A function of the library.
struct Builtin {
    let name: String
    let signature: StaticString
    let body: (Invocation) throws -> Value

    init(_ name: String, _ signature: StaticString, _ body: @escaping (Invocation) throws -> Value) {
        self.name = name
        self.signature = signature
        self.body = body
    }
}

/// The functions of JSONata and those that AWS adds. It is made once, and never changes.
struct Library: @unchecked Sendable {
    private struct Entry {
        let callable: UnsafeMutablePointer<Callable>
        let signature: Signature
        let body: (Invocation) throws -> Value
    }

    static let shared = Library()

    private let entries: UnsafeMutableBufferPointer<Entry>
    private var indices: [String: Int] = [:]

    private init() {
        let all: [Builtin] =
            ValueFunctions.all + ArrayFunctions.all + NumberFunctions.all + StringFunctions.all + SearchFunctions.all
            + EncodingFunctions.all + TimeAndChanceFunctions.all
        let heap: Heap = Heap(limits: .maximum)
        entries = .allocate(capacity: all.count)
        for (index, builtin) in all.enumerated() {
            do {
                let signature: Signature = try Signature(Text(builtin.signature), at: 0, in: heap)
                let entry: Entry = Entry(
                    callable: try heap.store(.builtin(index)),
                    signature: signature,
                    body: builtin.body
                )
                entries.initializeElement(at: index, to: entry)
            } catch {
                preconditionFailure("the signature of \(builtin.name) is not valid: \(error)")
            }
            indices[builtin.name] = index
        }
    }

    func index(of name: String) -> Int? { indices[name] }
    func value(at index: Int) -> Value { .function(entries[index].callable) }
    func signature(at index: Int) -> Signature { entries[index].signature }
    func arity(at index: Int) -> Int { entries[index].signature.requiredCount }

    func call(_ index: Int, with arguments: Run<Value>, context: Value, _ evaluator: Evaluator) throws -> Value {
        let valid: Run<Value> = try entries[index].signature.validate(arguments, context: context, in: evaluator.heap)
        return try entries[index].body(Invocation(evaluator: evaluator, arguments: valid))
    }
}
