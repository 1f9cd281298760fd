import SansIO
import TemplateTree

extension Evaluator {
    private static let opening: [UInt8] = Array("${".utf8)
    private static let closing: [UInt8] = Array("}".utf8)

    mutating func substitute(_ call: TemplateNode.Member, at node: TemplateNode) -> Term? {
        let arguments: [TemplateNode] = call.value.list ?? [call.value]
        guard arguments.count <= 2, let text = arguments.first?.text else {
            return fail(node, "Fn::Sub takes a string, or a list of a string and a mapping of variables")
        }
        var variables: [TextKey: Term] = [:]
        for member in mistakes.members(of: arguments.dropFirst().first, "the second argument of Fn::Sub") {
            variables[TextKey(member.key)] = term(of: member.value)
        }
        guard pay(text.utf8.count, line: node.line) else { return nil }
        let bytes: [UInt8] = Array(text.utf8)
        var result: [TextPiece] = []
        var start: Int = 0
        while let open = bytes.position(of: Self.opening, from: start),
            let close = bytes.position(of: Self.closing, from: open)
        {
            let name: String = bytes.text(in: open + 2..<close).withoutBlanks
            result.append(.written(bytes.text(in: start..<open)))
            if name.hasBytePrefix("!"), let mark = bytes[open..<close].firstIndex(of: UInt8(ascii: "!")) {
                result.append(.written(bytes.text(in: open..<mark)))
                result.append(.written(bytes.text(in: mark + 1..<close + 1)))
            } else {
                let value: Term = variables[TextKey(name)] ?? variable(name, at: arguments[0])
                let next: [TextPiece] = pieces(of: value, "the variable \(Mistakes.quote(name)) of Fn::Sub")
                guard pay(Term.partCost + Term.cost(of: next), line: node.line) else { return nil }
                result += next
            }
            start = close + 1
        }
        result.append(.written(bytes.text(in: start..<bytes.count)))
        return Term(line: node.line, .text(result))
    }

    private mutating func variable(_ name: String, at node: TemplateNode) -> Term {
        // Policies, shell scripts and JavaScript have variables of the same form.
        let head: Substring.UTF8View = name.utf8.prefix { $0 != UInt8(ascii: ".") }
        let isForeign: Bool = head.contains { ":/-_ (".utf8.contains($0) } && !name.hasBytePrefix("AWS::")
        guard !isForeign, !name.isEmpty else {
            return fail(
                node,
                "Fn::Sub has no variable \(Mistakes.quote(name)); to keep it as text, begin it with '${!'"
            )
        }
        if let value = attribute(path: name, at: node) { return value }
        return reference(to: name, at: node)
    }
}
