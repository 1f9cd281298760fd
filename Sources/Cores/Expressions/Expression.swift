import SansIO

/// A compiled JSONata expression, with the functions that AWS adds. Any number of threads can evaluate it at once.
///
/// Two expressions are equal if their templates are.
public struct Expression: Sendable, Hashable {
    /// The most characters of a template. AWS allows these for the input of an API call, and ``usualLength`` elsewhere.
    public static let maximumLength: Int = 262_144
    /// The most characters of a transformer or a target parameter. The caller checks this.
    public static let usualLength: Int = 8_192

    /// The text, with `{%` and `%}`.
    public let template: String
    private let program: Program

    /// Whether a whole string is in `{% … %}`, apart from white space around it.
    public static func isExpression(_ text: String) -> Bool { source(in: text) != nil }

    /// What stands between `{%` and `%}`.
    private static func source(in template: String) -> Substring.UTF8View? {
        func isSpace(_ byte: UInt8?) -> Bool { byte == 0x20 || byte == 0x09 || byte == 0x0A || byte == 0x0D }
        var bytes: Substring.UTF8View = template[...].utf8
        while isSpace(bytes.first) { bytes = bytes.dropFirst() }
        while isSpace(bytes.last) { bytes = bytes.dropLast() }
        guard bytes.count >= 4, bytes.starts(with: "{%".utf8), bytes.reversed().starts(with: "}%".utf8) else {
            return nil
        }
        return bytes.dropFirst(2).dropLast(2)
    }

    /// Compiles a template of the form `{% … %}`.
    ///
    /// - Throws: a syntax error, or that a function does not exist, with the position in the template.
    public init(template: String) throws(ExpressionError) {
        guard let source = Self.source(in: template) else {
            throw ExpressionError("S0201", "An expression must begin with {% and end with %}", kind: .syntax, at: 1)
        }
        guard template.unicodeScalars.count <= Self.maximumLength else {
            throw ExpressionError(
                "U1003",
                "An expression can have at most \(Self.maximumLength) characters",
                kind: .syntax
            )
        }
        self.template = template
        let skipped: Int = template.utf8.distance(from: template.startIndex, to: source.startIndex)
        program = try Program(source, firstPosition: skipped + 1)
    }

    /// The fields of an event that the expression can read, such as `["Data", "detail", "id"]`, in order.
    ///
    /// A path stands for everything below it, and passes through arrays. The empty path is the whole event.
    public var fieldPaths: [[String]] { program.fieldPaths }

    /// The fields that the expression names. It needs one path of each set: `a ?? b` has one set with both.
    ///
    /// A field that is only given to `$exists` is not among them.
    public var namedPaths: Set<Set<[TextKey]>> {
        withExtendedLifetime(program) { NamedPaths.choices(of: program.root) }
    }

    /// Evaluates the expression. A result that is null or no value is an error.
    public func evaluate(_ input: ExpressionInput, limits: ExpressionLimits) -> Result<
        ExpressionResult, ExpressionError
    > {
        let heap: Heap = Heap(limits: limits)
        defer { withExtendedLifetime(program) { heap.release() } }
        do {
            return .success(
                try input.withValue(in: heap) { events in
                    let value: Value = try Evaluator.evaluate(
                        program.root,
                        on: events,
                        now: input.now,
                        seed: input.seed,
                        in: heap
                    )
                    return try Self.result(of: value, limits: limits, in: heap)
                }
            )
        } catch {
            var failure: ExpressionError = ExpressionError(error)
            failure.steps = heap.steps
            return .failure(failure)
        }
    }

    private static func result(of value: Value, limits: ExpressionLimits, in heap: Heap) throws -> ExpressionResult {
        switch value {
        case .nothing: throw ExpressionError("U1007", "The result has no value")
        case .null: throw ExpressionError("U1007", "The result is null")
        case .function: throw ExpressionError("U1007", "The result is a function")
        default: break
        }
        let text: Text = try value.text ?? ValueWriter.json(of: value, style: .exact, in: heap)
        guard text.count <= limits.resultBytes else {
            throw ExpressionError("U1003", "The result has more than \(limits.resultBytes) bytes")
        }
        try heap.charge(bytes: text.count)
        // A string can have a lone surrogate, which UTF-8 cannot encode.
        let needsRepair: Bool = value.text != nil && text.origin != .plain && text.buffer.contains(0xED)
        let bytes: [UInt8] = needsRepair ? Array(text.string.utf8) : Array(text.buffer)
        return ExpressionResult(bytes: bytes, isString: value.text != nil, steps: heap.steps)
    }

    /// Compares the templates.
    public static func == (left: Expression, right: Expression) -> Bool {
        left.template.utf8.elementsEqual(right.template.utf8)
    }

    /// Hashes the template.
    public func hash(into hasher: inout Hasher) { hasher.combine(template) }
}

/// Owns the memory of a compiled expression, which nothing changes after parsing.
final class Program: @unchecked Sendable {
    let root: Node
    let fieldPaths: [[String]]
    private let heap: Heap
    private let regularExpressions: [RegularExpression]

    init(_ source: some Collection<UInt8>, firstPosition: Int) throws(ExpressionError) {
        let heap: Heap = Heap(limits: ExpressionLimits(steps: 1_000_000, memoryBytes: 64 << 20))
        var parser: Parser = Parser(Text(""), firstPosition: firstPosition, heap: heap)
        let root: Node
        do {
            parser = Parser(try Text(copying: source, in: heap), firstPosition: firstPosition, heap: heap)
            root = try parser.parse()
            try parser.names.resolve(builtin: Library.shared.index)
        } catch {
            for regex in parser.regularExpressions { regex.release() }
            heap.release()
            var failure: ExpressionError = ExpressionError(error)
            if failure.isOverBudget { failure.message = "The expression is too complex" }
            failure.kind = .syntax
            throw failure
        }
        self.root = root
        self.heap = heap
        regularExpressions = parser.regularExpressions
        fieldPaths = FieldPaths.read(by: root, names: parser.names) { callee, count in
            guard case .variable(let symbol, .builtin(let index)) = callee.pointee.kind, symbol < 0 else { return true }
            return Library.shared.signature(at: index).takesContextObject(argumentCount: count)
        }
    }

    deinit {
        for regex in regularExpressions { regex.release() }
        heap.release()
    }
}
