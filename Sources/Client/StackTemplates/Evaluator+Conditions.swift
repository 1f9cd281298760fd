import EventModel
import SansIO
import TemplateTree

extension Evaluator {
    static let conditionFunctions: [String] = [
        "Fn::And", "Fn::Contains", "Fn::EachMemberEquals", "Fn::EachMemberIn", "Fn::Equals", "Fn::Not", "Fn::Or",
    ]

    /// The names of the conditions that a condition uses.
    static func conditions(in node: TemplateNode, into names: inout [String]) {
        if let name = node["Condition"]?.text ?? node["Fn::If"]?.list?.first?.text { names.append(name) }
        for child in node.children { conditions(in: child, into: &names) }
    }

    /// Nil after a mistake.
    mutating func condition(named node: TemplateNode) -> Bool? {
        guard let name = node.text else {
            mistakes.add(node, "the name of a condition must be a string")
            return nil
        }
        if let holds = scope.conditions[TextKey(name)] { return holds }
        let hint: String = hint(for: name) { Array($0.conditions.keys) }
        mistakes.add(node, "there is no condition \(Mistakes.quote(name))\(hint)")
        return nil
    }

    /// The value of a condition or an assertion; nil if it is unknown, and after a mistake.
    mutating func truth(of node: TemplateNode) -> Bool? {
        guard let call = node.members?.first, node.members?.count == 1 else { return literalTruth(of: node) }
        switch call.key {
        case "Condition":
            return condition(named: call.value)
        case "Fn::If":
            guard let branch = branch(of: call) else { return nil }
            return truth(of: branch)
        case "Fn::Not":
            guard let arguments = arguments(of: call, 1...1, "a list of one condition") else { return nil }
            return truth(of: arguments[0]).map { !$0 }
        case "Fn::And", "Fn::Or":
            guard let arguments = arguments(of: call, 1...Int.max, "a list of conditions") else { return nil }
            let values: [Bool] = arguments.compactMap { truth(of: $0) }
            guard values.count == arguments.count else { return nil }
            return call.key == "Fn::And" ? !values.contains(false) : values.contains(true)
        case "Fn::Equals", "Fn::Contains", "Fn::EachMemberEquals", "Fn::EachMemberIn":
            return compare(call)
        default:
            return literalTruth(of: node)
        }
    }

    private mutating func literalTruth(of node: TemplateNode) -> Bool? {
        let value: StackValue = value(of: node)
        if value.text == "true" || value.text == "false" { return value.text == "true" }
        if value.content != .unknown {
            mistakes.add(node, "a condition must be Fn::Equals, Fn::And, Fn::Or, Fn::Not or Condition")
        }
        return nil
    }

    private mutating func compare(_ call: TemplateNode.Member) -> Bool? {
        guard let arguments = arguments(of: call, 2...2, "a list of two values") else { return nil }
        let first: [TextKey]? = texts(arguments[0], isList: call.key != "Fn::Equals", in: call)
        let second: [TextKey]? = texts(arguments[1], isList: call.key == "Fn::EachMemberIn", in: call)
        guard let first, let second else { return nil }
        return call.key == "Fn::Contains" ? first.contains(second[0]) : Set(second).isSuperset(of: first)
    }

    /// Comparisons are by spelling, so `true` equals `"true"`.
    private mutating func texts(_ node: TemplateNode, isList: Bool, in call: TemplateNode.Member) -> [TextKey]? {
        let term: Term = term(of: node)
        if term.isAbsent, !isList { return [""] }
        let value: StackValue = settle(term)
        guard value.isKnown else { return nil }
        let elements: [StackValue]? = isList ? value.list : [value]
        let texts: [TextKey] = (elements ?? []).compactMap(\.text).map { TextKey($0) }
        guard texts.count != elements?.count else { return texts }
        mistakes.add(node, "this argument of \(call.key) must be \(isList ? "a list of strings" : "a string")")
        return nil
    }
}
