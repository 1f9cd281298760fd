import Foundation
import StackResources
import TestSupport
import Testing

/// docs/reference/stack-types.md has a table for each type, which is made from its schema.
@Suite struct TypeManualTests {
    @Test func theManualHasTheTableOfEveryType() throws {
        let page = try String(
            contentsOf: ProjectRoot.url.appending(path: "docs/reference/stack-types.md"),
            encoding: .utf8
        )
        let sections = page.components(separatedBy: "\n### ").dropFirst()
        for section in ResourceTypes.all.map({ Self.section(of: $0.schema) })
        where !sections.contains(where: { ($0 + "\n").hasPrefix(section + "\n\n") }) {
            Issue.record("The manual needs this section:\n### \(section)\n")
        }
        let count = sections.count
        #expect(count == ResourceTypes.all.count)
    }

    private static func section(of schema: ResourceSchema) -> String {
        var rows = ["| properties | \(names(schema.properties, isNested: false, replaces: schema.replaces)) |"]
        for rule in schema.properties where !fields(of: rule).isEmpty {
            rows.append("| in `\(rule.name)` | \(names(fields(of: rule))) |")
        }
        if !schema.attributes.isEmpty {
            rows.append("| attributes | \(schema.attributes.map { "`\($0)`" }.joined(separator: ", ")) |")
        }
        let all = remarks(on: schema.properties, in: "")
        for kind in ["no effect", "unsupported"] {
            var remaining = all.filter { $0.kind == kind }
            while let reason = remaining.first?.reason {
                let paths = remaining.filter { $0.reason == reason }.map(\.subject).joined(separator: ", ")
                rows.append("| \(kind) | \(paths): \(reason) |")
                remaining.removeAll { $0.reason == reason }
            }
        }
        return "\(schema.type)\n\n| | |\n|---|---|\n" + rows.joined(separator: "\n")
    }

    private static func names(
        _ rules: [PropertyRule],
        isNested: Bool = true,
        replaces: (String) -> Bool = { _ in false }
    )
        -> String
    {
        rules.filter(\.isSupported).map { rule -> String in
            let name = rule.isRequired ? "**`\(rule.name)`**" : "`\(rule.name)`"
            let inner = isNested ? names(fields(of: rule)) : ""
            return name + (replaces(rule.name) || rule.replaces ? "†" : "") + (inner.isEmpty ? "" : " (\(inner))")
        }
        .joined(separator: ", ")
    }

    private static func fields(of rule: PropertyRule) -> [PropertyRule] {
        switch rule.shape {
        case .object(let rules), .list(.object(let rules)): rule.name == "Tags" ? [] : rules
        default: []
        }
    }

    private static func remarks(on rules: [PropertyRule], in parent: String) -> [(
        kind: String, subject: String, reason: String
    )] {
        var found: [(kind: String, subject: String, reason: String)] = []
        for rule in rules {
            let subject = "`\(parent)\(rule.name)`"
            if case .unsupported(let reason) = rule.shape { found.append(("unsupported", subject, reason)) }
            if let reason = rule.ignored {
                found.append(("no effect", subject + (rule.ignoredValue.map { " with \($0)" } ?? ""), reason))
            }
            found += remarks(on: fields(of: rule), in: "\(parent)\(rule.name).")
        }
        return found
    }
}
