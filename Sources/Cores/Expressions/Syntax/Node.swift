/// A part of a compiled expression. It lives in the program's heap, and does not change after parsing.
typealias Node = UnsafeMutablePointer<Syntax>

struct Syntax: BitwiseCopyable {
    enum Kind: BitwiseCopyable {
        case literal(Value)
        case name(Text)
        /// `$`
        case context
        /// `$$`
        case root
        /// A variable, and what it means where nothing has bound it. The symbol is negative if the expression never binds it.
        case variable(symbol: Int, otherwise: Global)
        case wildcard
        case descendants
        case parent(UnsafeMutablePointer<Ancestor>)
        case regex(RegularExpression)
        case path(Run<Node>)
        case negation(Node)
        case binary(Operator, Node, Node)
        case array(Run<Node>)
        case object(Run<Pair>)
        case block(Run<Node>)
        case condition(Node, then: Node, otherwise: Node?)
        case bind(symbol: Int, Node)
        case call(Node, arguments: Run<Node>)
        /// A call in which some arguments are `?`, here nil.
        case partial(Node, arguments: Run<Node?>)
        case lambda(parameters: Run<Int>, Signature?, body: Node)
        /// `~>`
        case chain(Node, Node)
        case transform(Node, update: Node, delete: Node?)
        case sort(Run<SortTerm>)
    }

    var kind: Kind
    /// The character of the template at which the part's token begins, counted from 1.
    let position: Int
    /// Filters of the value as a whole.
    var predicates: Run<Stage> = Run()
    /// Of a step: filters and positions that apply to what the step gives for each item.
    var stages: Run<Stage> = Run()
    /// `{…}` behind the part.
    var grouping: Run<Pair>?
    /// `[]` follows the part, or one of its steps.
    var keepsArray: Bool = false
    /// An array constructor as the first or last step.
    var constructsArray: Bool = false
    /// A call whose value is that of the enclosing function.
    var isTailCall: Bool = false
    /// A step that binds variables for later steps, or a path that passes such variables out of its parentheses.
    var makesTuples: Bool = false
    /// The symbols of `@$name`, of `#$name`, and of the step's input for a later `%`.
    var focus: Int?
    var index: Int?
    var ancestor: Int?
    /// The `%` within this part that refer to a step outside of it.
    var openAncestors: Run<UnsafeMutablePointer<Ancestor>> = Run()

    var steps: Run<Node>? { if case .path(let steps) = kind { steps } else { nil } }

    var isVariable: Bool {
        switch kind {
        case .context, .root, .variable: true
        default: false
        }
    }
}

enum Global: BitwiseCopyable {
    case nothing
    case events
    /// The index of a function in the library.
    case builtin(Int)
}

enum Operator: BitwiseCopyable {
    case add, subtract, multiply, divide, remainder
    case equal, notEqual, less, lessOrEqual, greater, greaterOrEqual
    case concatenate, and, or, isIn, range
    /// `??`
    case orIfMissing
    /// `?:`
    case orIfFalse
}

enum Stage: BitwiseCopyable {
    case filter(Node)
    case index(symbol: Int)
}

struct Pair: BitwiseCopyable {
    let key: Node
    let value: Node
}

struct SortTerm: BitwiseCopyable {
    let key: Node
    let isDescending: Bool
}

/// What one `%` refers to: the symbol under which a step binds its input, once `level` steps back have been found.
struct Ancestor: BitwiseCopyable {
    var symbol: Int
    var level: Int = 1
    let position: Int
}
