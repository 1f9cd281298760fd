import EventModel
import SansIO

/// A part of a string. Strings stay in parts until they are used, since `Fn::Sub` and `Fn::Join` can assemble a dynamic reference.
enum TextPiece {
    /// Text of the template or a parameter, which may contain dynamic references.
    case written(String)
    /// Text from elsewhere, which is never taken for a dynamic reference.
    case computed(String)
    /// `parameter` names the source of a text that is a whole parameter.
    case secret(String, parameter: String?)
    /// The value of a resource, by its index in `Evaluator.Uses.mentions`.
    case mention(Int)
    /// What depends on a resource without a value, or follows from a mistake.
    case unknown(isSecret: Bool)

    var byteCount: Int {
        switch self {
        case .written(let text), .computed(let text), .secret(let text, _): text.utf8.count
        case .mention, .unknown: 0
        }
    }
}

/// A value during evaluation, in which references to resources and dynamic references are still open.
struct Term {
    struct Member {
        var key: String
        var value: Term
    }

    enum Content {
        /// A number, a truth value or null.
        case scalar(JSONValue)
        /// A single piece that is a mention or unknown may turn out to be of any type.
        case text([TextPiece])
        case list([Term])
        case mapping([Member])
        /// `AWS::NoValue`
        case absent
    }

    /// What a value or a piece costs besides its text.
    static let partCost: Int = 32

    var line: Int
    var content: Content

    init(line: Int, _ content: Content) {
        self.line = line
        self.content = content
    }

    init(line: Int, piece: TextPiece) { self.init(line: line, .text([piece])) }

    init(line: Int, computed text: String, isSecret: Bool) {
        self.init(line: line, piece: isSecret ? .secret(text, parameter: nil) : .computed(text))
    }

    /// See ``StackValue/outline``.
    init(line: Int, outline: String, isSecret: Bool) {
        guard !isSecret else {
            self = .unknown(line: line, isSecret: true)
            return
        }
        let parts: [[TextPiece]] = outline.split(separator: StackValue.gap, omittingEmptySubsequences: false).map {
            $0.isEmpty ? [] : [.computed(String($0))]
        }
        self.init(line: line, .text(Array(parts.joined(separator: [.unknown(isSecret: false)]))))
    }

    /// With `isSecret`, all its parts become secret.
    init(_ value: StackValue, isSecret: Bool = false) {
        let isSecret: Bool = isSecret || value.isSecret
        switch value.content {
        case .unknown:
            self.init(line: value.line, outline: value.outline ?? StackValue.gap, isSecret: isSecret)
        case .list(let elements):
            self.init(line: value.line, .list(elements.map { Term($0, isSecret: isSecret) }))
        case .mapping(let members):
            let terms: [Member] = members.map { Member(key: $0.key, value: Term($0.value, isSecret: isSecret)) }
            self.init(line: value.line, .mapping(terms))
        case .scalar(let scalar):
            if let text = isSecret ? value.text : scalar.string {
                self.init(line: value.line, computed: text, isSecret: isSecret)
            } else {
                self.init(line: value.line, .scalar(scalar))
            }
        }
    }

    static func unknown(line: Int, isSecret: Bool = false) -> Term {
        Term(line: line, piece: .unknown(isSecret: isSecret))
    }

    var isAbsent: Bool {
        if case .absent = content { true } else { false }
    }

    /// About the bytes that a copy takes.
    var cost: Int {
        switch content {
        case .scalar(let value): Self.partCost + value.text.utf8.count
        case .absent: Self.partCost
        case .text(let pieces): Self.partCost + Self.cost(of: pieces)
        case .list(let elements): elements.reduce(Self.partCost) { $0 + $1.cost }
        case .mapping(let members): members.reduce(Self.partCost) { $0 + $1.key.utf8.count + $1.value.cost }
        }
    }

    static func cost(of pieces: [TextPiece]) -> Int { pieces.reduce(0) { $0 + partCost + $1.byteCount } }
}
