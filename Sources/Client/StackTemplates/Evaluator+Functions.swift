import EventModel
import SansIO
import TemplateTree

extension Evaluator {
    private static let functions: [String] = [
        "Fn::Base64", "Fn::FindInMap", "Fn::GetAtt", "Fn::If", "Fn::ImportValue", "Fn::Join", "Fn::Length",
        "Fn::Select", "Fn::Split", "Fn::Sub", "Fn::ToJsonString",
    ]
    private static let unsupportedFunctions: [String] = [
        "Fn::Cidr", "Fn::GetAZs", "Fn::GetStackOutput", "Fn::RefAll", "Fn::ValueOf", "Fn::ValueOfAll",
    ]

    mutating func apply(_ call: TemplateNode.Member, in node: TemplateNode) -> Term {
        if call.isMacro || Self.unsupportedFunctions.contains(call.key) {
            uses.unsupported = uses.unsupported ?? node.error("\(Mistakes.quote(call.key)) is not supported")
            return .unknown(line: node.line)
        }
        guard node.members?.count == 1 else {
            return fail(node, "\(Mistakes.quote(call.key)) cannot have other keys beside it; check the indentation")
        }
        let result: Term?
        switch call.key {
        case "Ref": result = name(call.value, "the name in Ref").map { reference(to: $0, at: node) }
        case "Fn::GetAtt": result = attribute(call, at: node)
        case "Fn::Sub": result = substitute(call, at: node)
        case "Fn::If": result = branch(of: call).map { term(of: $0) }
        case "Fn::Join": result = join(call, line: node.line)
        case "Fn::Select": result = select(call, line: node.line)
        case "Fn::Split": result = split(call, line: node.line)
        case "Fn::FindInMap": result = find(call, line: node.line)
        case "Fn::ImportValue": result = importValue(call, at: node)
        case "Fn::Base64": result = base64(call, line: node.line)
        case "Fn::Length": result = length(call, line: node.line)
        case "Fn::ToJsonString": result = jsonText(call, line: node.line)
        case "Fn::Ref": result = fail(node, "there is no function 'Fn::Ref'; did you mean 'Ref'?")
        case _ where Self.conditionFunctions.contains(call.key):
            result = fail(node, "\(call.key) is allowed only in Conditions and Rules")
        default:
            let hint: String = mistakes.hint(for: call.key, among: Self.functions + Self.conditionFunctions)
            result = fail(node, "there is no function \(Mistakes.quote(call.key))\(hint)")
        }
        return result ?? .unknown(line: node.line)
    }

    /// The branch of `Fn::If` that applies; nil after a mistake.
    mutating func branch(of call: TemplateNode.Member) -> TemplateNode? {
        guard let arguments = arguments(of: call, 3...3, "a list of a condition's name and two values"),
            let holds = condition(named: arguments[0])
        else { return nil }
        return arguments[holds ? 1 : 2]
    }

    mutating func reference(to name: String, at node: TemplateNode) -> Term {
        if name == "AWS::NoValue" { return Term(line: node.line, .absent) }
        guard let declared = scope.parameters[TextKey(name)] else { return mention(name, attribute: nil, at: node) }
        guard let value = declared, !isExhausted else { return .unknown(line: node.line) }
        let elements: [Term] = value.elements.map { text in
            guard value.isSecret else { return Term(line: node.line, piece: .written(text)) }
            // A dynamic reference is no secret itself, but what it gives is.
            if DynamicReference.isWhole(text) {
                return Term(line: node.line, .text([.written(text), .secret("", parameter: nil)]))
            }
            return Term(line: node.line, piece: .secret(text, parameter: value.isList ? nil : name))
        }
        return paid(value.isList ? Term(line: node.line, .list(elements)) : elements[0])
    }

    /// The value of `Resource.Attribute`; nil if the text has another form.
    mutating func attribute(path: String, at node: TemplateNode) -> Term? {
        let bytes: [UInt8] = Array(path.utf8)
        guard let dot = bytes.firstIndex(of: UInt8(ascii: ".")), dot + 1 < bytes.count else { return nil }
        return mention(bytes.text(in: 0..<dot), attribute: bytes.text(in: dot + 1..<bytes.count), at: node)
    }

    private mutating func mention(_ logicalID: String, attribute: String?, at node: TemplateNode) -> Term {
        guard require(resource: logicalID, at: node, orParameter: attribute == nil) else {
            return .unknown(line: node.line)
        }
        let reference: ResourceReference = ResourceReference(
            logicalID: logicalID,
            attribute: attribute,
            line: node.line
        )
        uses.mentions.append(Mention(reference: reference))
        return paid(Term(line: node.line, piece: .mention(uses.mentions.count - 1)))
    }

    private mutating func attribute(_ call: TemplateNode.Member, at node: TemplateNode) -> Term? {
        let parts: [TemplateNode] = call.value.list ?? [call.value]
        let names: [String] = parts.compactMap { name($0, "a name in Fn::GetAtt") }
        guard names.count == parts.count else { return nil }
        if let value = attribute(path: names.joined(separator: "."), at: node) { return value }
        return fail(node, "Fn::GetAtt takes a resource and an attribute, as in Queue.Arn or [Queue, Arn]")
    }

    private mutating func importValue(_ call: TemplateNode.Member, at node: TemplateNode) -> Term? {
        guard let name = name(call.value, "the name in Fn::ImportValue") else { return nil }
        guard let text = scope.exports[TextKey(name)] else {
            let hint: String = hint(for: name) { Array($0.exports.keys) }
            return fail(node, "no other stack of this account and region exports \(Mistakes.quote(name))\(hint)")
        }
        uses.imports.append(name)
        return paid(Term(line: node.line, piece: .computed(text)))
    }

    private mutating func find(_ call: TemplateNode.Member, line: Int) -> Term? {
        guard let arguments = arguments(of: call, 3...4, "a list of a mapping's name and two keys") else { return nil }
        var fallback: Term?
        if arguments.count == 4 {
            guard arguments[3].members?.count == 1, let node = arguments[3]["DefaultValue"] else {
                return fail(arguments[3], "the fourth argument of Fn::FindInMap must be a mapping with DefaultValue")
            }
            fallback = term(of: node)
        }
        let keys: [StackValue] = arguments.prefix(3).map { string($0, "a key in Fn::FindInMap") }
        let isSecret: Bool = keys.contains(where: \.isSecret)
        guard let name = keys[0].text, let first = keys[1].text, let second = keys[2].text else {
            return unknown(from: fallback, isSecret: isSecret, line: line)
        }
        let shown: [String] = keys.map { $0.isSecret ? "with this secret name" : Mistakes.quote($0.text ?? "") }
        guard let table = scope.mappings[TextKey(name)] else {
            let hint: String = isSecret ? "" : hint(for: name) { Array($0.mappings.keys) }
            return fail(arguments[0], "there is no mapping \(shown[0])\(hint)")
        }
        guard let row = table[TextKey(first)] ?? (fallback == nil ? nil : [:]) else {
            return fail(arguments[1], "the mapping \(shown[0]) has no key \(shown[1])")
        }
        guard let found = row[TextKey(second)].map({ constant($0) }) ?? fallback else {
            return fail(arguments[2], "the mapping \(shown[0]) has no key \(shown[2]) under the key \(shown[1])")
        }
        return isSecret ? secret(found) : found
    }

    /// A value of a mapping, in which nothing is a function.
    private mutating func constant(_ node: TemplateNode) -> Term {
        guard node.list != nil || node.members != nil else { return term(of: node) }
        guard pay(Term.partCost, line: node.line) else { return .unknown(line: node.line) }
        guard let members = node.members else {
            return Term(line: node.line, .list(node.children.map { constant($0) }))
        }
        guard pay(members.reduce(0) { $0 + $1.key.utf8.count }, line: node.line) else {
            return .unknown(line: node.line)
        }
        return Term(line: node.line, .mapping(members.map { Term.Member(key: $0.key, value: constant($0.value)) }))
    }

    /// The choice that a secret has made is secret.
    mutating func secret(_ term: Term) -> Term {
        term.isAbsent ? term : paid(Term(settle(term), isSecret: true))
    }

    /// A result that may turn out to be a part of `source`, and so needs all that it needs.
    mutating func unknown(from source: Term?, isSecret: Bool, line: Int) -> Term {
        let containsSecret: Bool = source.map { settle($0).containsSecret } ?? false
        return .unknown(line: line, isSecret: isSecret || containsSecret)
    }

    private mutating func base64(_ call: TemplateNode.Member, line: Int) -> Term? {
        let value: StackValue = string(call.value, "the argument of Fn::Base64")
        guard let text = value.text, pay(text.utf8.count / 3 * 4, line: line) else {
            return .unknown(line: line, isSecret: value.isSecret)
        }
        return Term(line: line, computed: Base64.encode(Array(text.utf8)), isSecret: value.isSecret)
    }

    private mutating func jsonText(_ call: TemplateNode.Member, line: Int) -> Term? {
        let value: StackValue = value(of: call.value)
        guard let json = value.json else {
            let outline: String = value.json(replacingUnknown: .string(StackValue.gap)).text
            return paid(Term(line: line, outline: outline, isSecret: value.containsSecret))
        }
        return paid(Term(line: line, computed: json.text, isSecret: value.containsSecret))
    }
}
