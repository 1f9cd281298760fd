import AccessPolicy
import Advice
import EventModel
import SansIO

/// The advice on a template's patterns and policies, and on the types of its variables.
package struct TemplateAdvice: Sendable {
    /// A value of a pattern that is nothing but `${var.NAME}`, in a field that can have any type.
    private struct VariableUse: Sendable {
        let name: String
        let line: Int
        let path: String
        let isExcluded: Bool
    }

    private var found: [Advice] = []
    /// The first use of each variable without a default, whose type only an edge's value can suggest.
    private var openUses: [TextKey: VariableUse] = [:]
    private var defaults: [TextKey: JSONValue] = [:]

    package init(_ template: FleetTemplate) {
        for member in template.document["variables"]?.members ?? [] {
            defaults[TextKey(member.key)] = member.value.value
        }
        for rule in template.document["rules"]?.list ?? [] {
            guard let written = rule["EventPattern"] else { continue }
            let pattern: TemplateNode = Self.document(written)
            for advice in PatternAdvice.all(on: pattern, for: .events, isKnown: Placeholders.isFree) {
                found.add(advice)
            }
            visit(pattern, at: "")
        }
    }

    /// What holds for every edge. Each begins with its line.
    package var warnings: [String] { found.map(\.description) }

    /// The advice on the policies of buses and queues. `vocabulary` is asked only if there is one.
    package static func onPolicies(of template: FleetTemplate, vocabulary: () -> PolicyVocabulary) -> [Advice] {
        let buses: [TemplateNode] = template.document["buses"]?.list ?? []
        let queues: [TemplateNode] = (template.document["queues"]?.list ?? []).compactMap { $0["Attributes"] }
        let policies: [TemplateNode] = (buses + queues).compactMap { $0["Policy"] }
        guard !policies.isEmpty else { return [] }
        let advisor: PolicyTreeAdvice = PolicyTreeAdvice(
            attachment: .resource,
            vocabulary: vocabulary(),
            isKnown: Placeholders.isFree
        )
        return Array(policies.flatMap { advisor.all(on: document($0)) }.prefix(Advice.maximumCount))
    }

    /// A document may be written as a string. One that is not JSON stays so, and is refused when it is rendered.
    private static func document(_ written: TemplateNode) -> TemplateNode {
        do { return try written.parsed(as: "the document") } catch { return written }
    }

    /// The warnings about an edge's own values. They do not name it, so that those of several edges are equal.
    package func warnings(for edge: EdgeFacts) -> [String] {
        edge.variables.sorted { $0.key < $1.key }.compactMap { name, text in
            guard let use = openUses[TextKey(name)], let value = Self.literal(text) else { return nil }
            return Self.advice(on: use, being: value, otherwise: "give the variable a default in quotes").description
        }
    }

    private static func literal(_ text: String) -> JSONValue? {
        if let truth = Bool(text) { return .bool(truth) }
        guard case .number(let number)? = try? JSONValue(parsing: text, maximumDepth: 1) else { return nil }
        return .number(number)
    }

    private mutating func visit(_ node: TemplateNode, at path: String) {
        for member in node.members ?? [] {
            if member.key.utf8.elementsEqual("$or".utf8) {
                for branch in member.value.list ?? [] { visit(branch, at: path) }
                continue
            }
            let inner: String = Advice.shown(path.isEmpty ? member.key : "\(path).\(member.key)")
            if let values = member.value.list { check(values, at: inner) } else { visit(member.value, at: inner) }
        }
    }

    private mutating func check(_ values: [TemplateNode], at path: String) {
        // With a comparison beside it, the author has asked for both types.
        let compared: Set<TextKey> = Set(
            values.flatMap { $0["numeric"]?.list ?? [] }.compactMap { $0.text.map { TextKey($0) } }
        )
        for node in values {
            if let excluded = node["anything-but"] {
                for value in excluded.list ?? [excluded] { check(value, at: path, isExcluded: true) }
            } else if node.text.map({ compared.contains(TextKey($0)) }) != true {
                check(node, at: path, isExcluded: false)
            }
        }
    }

    private mutating func check(_ node: TemplateNode, at path: String, isExcluded: Bool) {
        guard !PatternAdvice.isAlwaysString(path), let name = node.text.flatMap(Placeholders.variableName) else {
            return
        }
        let use: VariableUse = VariableUse(name: name, line: node.line, path: path, isExcluded: isExcluded)
        if let given = defaults[TextKey(name)] {
            guard given.string == nil else { return }
            found.add(Self.advice(on: use, being: given, otherwise: "put the variable's default in quotes"))
        } else if openUses[TextKey(name)] == nil {
            openUses[TextKey(name)] = use
        }
    }

    private static func advice(on use: VariableUse, being value: JSONValue, otherwise: String) -> Advice {
        let placeholder: String = "${var.\(use.name)}"
        let kind: String = value.bool == nil ? "number" : "truth value"
        let fix: String =
            if value.bool != nil {
                "write true or false in its place"
            } else if use.isExcluded {
                "write [{numeric: [\"<\", \"\(placeholder)\"]}, {numeric: [\">\", \"\(placeholder)\"]}]"
            } else {
                "write {numeric: [\"=\", \"\(placeholder)\"]}"
            }
        let fact: String = "\(placeholder) becomes a string, which never equals a \(kind) in \(use.path)"
        return Advice(line: use.line, "\(fact): \(fix), or \(otherwise) if the field is a string")
    }
}
