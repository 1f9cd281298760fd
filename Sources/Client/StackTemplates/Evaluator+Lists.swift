import EventModel
import SansIO
import TemplateTree

extension Evaluator {
    mutating func join(_ call: TemplateNode.Member, line: Int) -> Term? {
        guard let arguments = arguments(of: call, 2...2, "a list of a delimiter and a list") else { return nil }
        let delimiter: [TextPiece] = pieces(of: term(of: arguments[0]), "the delimiter of Fn::Join")
        let source: Term = term(of: arguments[1])
        guard let elements = elements(of: source, "the second argument of Fn::Join") else {
            let both: Term = Term(line: line, .list([Term(line: line, .text(delimiter)), source]))
            return unknown(from: both, isSecret: false, line: line)
        }
        let delimiterCost: Int = Term.cost(of: delimiter)
        var joined: [TextPiece] = []
        for (index, element) in elements.filter({ !$0.isAbsent }).enumerated() {
            let next: [TextPiece] = pieces(of: element, "an element in Fn::Join")
            guard pay(delimiterCost + Term.cost(of: next), line: line) else { return nil }
            if index > 0 { joined += delimiter }
            joined += next
        }
        return Term(line: line, .text([.written("")] + joined))
    }

    mutating func select(_ call: TemplateNode.Member, line: Int) -> Term? {
        guard let arguments = arguments(of: call, 2...2, "a list of an index and a list") else { return nil }
        let position: StackValue = string(arguments[0], "the index of Fn::Select")
        let source: Term = term(of: arguments[1])
        guard let elements = elements(of: source, "the second argument of Fn::Select"), let text = position.text else {
            return unknown(from: source, isSecret: position.isSecret, line: line)
        }
        guard let index = Int(text), elements.indices.contains(index) else {
            let shown: String = position.isSecret ? "at this secret index" : Mistakes.quote(text)
            return fail(arguments[0], "the list of Fn::Select has no element \(shown); the first one is 0")
        }
        return position.isSecret ? secret(elements[index]) : elements[index]
    }

    mutating func split(_ call: TemplateNode.Member, line: Int) -> Term? {
        guard let arguments = arguments(of: call, 2...2, "a list of a delimiter and a string") else { return nil }
        let values: [StackValue] = arguments.map { string($0, "an argument of Fn::Split") }
        let isSecret: Bool = values.contains(where: \.isSecret)
        if values[0].text == "" { return fail(arguments[0], "the delimiter of Fn::Split cannot be empty") }
        guard let delimiter = values[0].text.map({ Array($0.utf8) }),
            let bytes = values[1].text.map({ Array($0.utf8) }),
            pay(bytes.count * delimiter.count, line: line)
        else { return .unknown(line: line, isSecret: isSecret) }
        var elements: [Term] = []
        var start: Int = 0
        while start <= bytes.count {
            guard pay(2 * Term.partCost, line: line) else { return nil }
            let end: Int = bytes.position(of: delimiter, from: start) ?? bytes.count
            elements.append(Term(line: line, computed: bytes.text(in: start..<end), isSecret: isSecret))
            start = end + delimiter.count
        }
        return Term(line: line, .list(elements))
    }

    mutating func length(_ call: TemplateNode.Member, line: Int) -> Term? {
        let value: StackValue = value(of: call.value)
        if value.content == .unknown { return .unknown(line: line, isSecret: value.isSecret) }
        guard let list = value.list else { return fail(call.value, "the argument of Fn::Length must be a list") }
        return Term(StackValue(.integer(list.count), line: line), isSecret: value.containsSecret)
    }

    /// The text of a term that becomes part of a string. `AWS::NoValue` is empty there.
    mutating func pieces(of term: Term, _ subject: String) -> [TextPiece] {
        switch term.content {
        case .text(let pieces):
            return pieces
        case .absent:
            return []
        case .scalar(let scalar) where !scalar.isNull:
            return [.computed(scalar.text)]
        default:
            mistakes.add(line: term.line, "\(subject) must be a string")
            return [.unknown(isSecret: false)]
        }
    }

    /// Nil if the list is unknown, and after a mistake.
    private mutating func elements(of term: Term, _ subject: String) -> [Term]? {
        if case .list(let elements) = term.content { return elements }
        if case .text(let pieces) = term.content, pieces.count == 1 {
            let value: StackValue = settle(term)
            if value.content == .unknown { return nil }
            if let list = value.list { return list.map { Term($0) } }
        }
        mistakes.add(line: term.line, "\(subject) must be a list")
        return nil
    }
}
