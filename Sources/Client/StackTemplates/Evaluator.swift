import EventModel
import SansIO
import TemplateTree

/// Evaluates the intrinsic functions of a template (spec: stacks §2).
///
/// A mistake is noted and gives an unknown value, so one pass finds all of them. Whatever makes or copies a value pays for it first.
struct Evaluator {
    struct Mention {
        var reference: ResourceReference
        var namesDynamicReference: Bool = false
        var isResolved: Bool = false
    }

    /// What the evaluated nodes need.
    struct Uses {
        var mentions: [Mention] = []
        var imports: [String] = []
        /// The names of the dynamic references without a value.
        var missing: [String] = []
        /// The first function that Busbar does not have.
        var unsupported: TemplateError?

        /// A resource that only names a dynamic reference is not needed, since the user supplies the value.
        var references: [ResourceReference] {
            mentions.filter { $0.isResolved || !$0.namesDynamicReference }.map(\.reference)
        }
    }

    private static let maximumCost: Int = 16 << 20

    var scope: EvaluationScope
    var mistakes: Mistakes = Mistakes()
    var uses: Uses = Uses()
    /// Whether a parameter has no value, which explains unknown values.
    var lacksParameters: Bool = false
    /// The dynamic references whose values were needed.
    var usedSupplies: Set<TextKey> = []
    let resolve: (ResourceReference) -> JSONValue?
    private var remaining: Int = Self.maximumCost

    init(scope: EvaluationScope, resolve: @escaping (ResourceReference) -> JSONValue?) {
        self.scope = scope
        self.resolve = resolve
    }

    var isExhausted: Bool { remaining < 0 }

    mutating func takeUses() -> Uses {
        defer { uses = Uses() }
        return uses
    }

    /// False if the evaluation has become too large. It then stays so.
    mutating func pay(_ cost: Int, line: Int) -> Bool {
        guard !isExhausted else { return false }
        remaining -= cost
        if isExhausted {
            mistakes.add(line: line, "the functions of the template produce more than \(Self.maximumCost >> 20) MiB")
        }
        return !isExhausted
    }

    mutating func paid(_ term: Term) -> Term { pay(term.cost, line: term.line) ? term : .unknown(line: term.line) }

    mutating func fail(_ node: TemplateNode, _ message: String) -> Term {
        mistakes.add(node, message)
        return .unknown(line: node.line)
    }

    mutating func value(of node: TemplateNode) -> StackValue {
        let term: Term = term(of: node)
        return settle(term)
    }

    mutating func term(of node: TemplateNode) -> Term {
        guard pay(Term.partCost, line: node.line) else { return .unknown(line: node.line) }
        switch node.content {
        case .scalar(let scalar):
            guard pay(node.text?.utf8.count ?? 0, line: node.line) else { return .unknown(line: node.line) }
            return Term(line: node.line, scalar.string.map { .text([.written($0)]) } ?? .scalar(scalar))
        case .list(let elements):
            return Term(line: node.line, .list(elements.map { term(of: $0) }))
        case .mapping(let members):
            if let call = node.call { return apply(call, in: node) }
            guard pay(members.reduce(0) { $0 + $1.key.utf8.count }, line: node.line) else {
                return .unknown(line: node.line)
            }
            return Term(line: node.line, .mapping(members.map { Term.Member(key: $0.key, value: term(of: $0.value)) }))
        }
    }

    /// Resolves the references in a term, and removes what is absent.
    mutating func settle(_ term: Term) -> StackValue {
        switch term.content {
        case .absent:
            return StackValue(line: term.line, .scalar(.null))
        case .scalar(let scalar):
            return StackValue(line: term.line, .scalar(scalar))
        case .text(let pieces):
            return settle(pieces, line: term.line)
        case .list(let elements):
            return StackValue(line: term.line, .list(elements.filter { !$0.isAbsent }.map { settle($0) }))
        case .mapping(let members):
            let present: [Term.Member] = members.filter { !$0.value.isAbsent }
            let settled: [StackValue.Member] = present.map { StackValue.Member(key: $0.key, value: settle($0.value)) }
            return StackValue(line: term.line, .mapping(settled))
        }
    }

    /// A value that has a `text`, or is unknown.
    mutating func string(_ node: TemplateNode, _ subject: String) -> StackValue {
        let value: StackValue = value(of: node)
        guard value.text == nil, value.content != .unknown else { return value }
        mistakes.add(node, "\(subject) must be a string")
        return StackValue(line: node.line, .unknown)
    }

    /// A text that is known before the deployment, and may be shown; nil after a mistake.
    mutating func name(_ node: TemplateNode, _ subject: String) -> String? {
        let mentions: Int = uses.mentions.count
        let value: StackValue = string(node, subject)
        if uses.mentions.count > mentions {
            mistakes.add(node, "\(subject) cannot depend on a resource")
        } else if value.isSecret {
            mistakes.add(node, "\(subject) cannot contain a secret")
        } else {
            return value.text
        }
        return nil
    }

    /// The arguments of a function; nil after a mistake.
    mutating func arguments(of call: TemplateNode.Member, _ counts: ClosedRange<Int>, _ form: String) -> [TemplateNode]?
    {
        if let list = call.value.list, counts.contains(list.count) { return list }
        mistakes.add(call.value, "\(call.key) takes \(form)")
        return nil
    }

    mutating func hint(for name: String, among candidates: (EvaluationScope) -> [TextKey]) -> String {
        let scope: EvaluationScope = scope
        return mistakes.hint(for: name, among: candidates(scope).map(\.text))
    }

    /// Whether a resource exists in the stack. It is a mistake if it does not.
    mutating func require(resource name: String, at node: TemplateNode, orParameter: Bool = false) -> Bool {
        let quoted: String = Mistakes.quote(name)
        switch scope.resources[TextKey(name)] {
        case .present:
            return true
        case .excluded(let condition):
            let reason: String = "its condition \(Mistakes.quote(condition)) is false"
            mistakes.add(node, "the resource \(quoted) is needed here, but \(reason)")
        case nil:
            let hint: String = hint(for: name) { scope in
                Array(scope.resources.keys) + (orParameter ? Array(scope.parameters.keys) + ["AWS::NoValue"] : [])
            }
            mistakes.add(node, "there is no \(orParameter ? "parameter or resource" : "resource") \(quoted)\(hint)")
        }
        return false
    }
}
