import TemplateTree
import TextFiles

/// Why a stack command has failed. Its lines are safe for a terminal, whatever a template or a record has put into them.
package struct StackFailure: Error, CustomStringConvertible {
    package let description: String

    /// Each detail gets an indented line.
    package init(_ heading: String, details: [String] = []) {
        description = ([heading] + details.map { "  \($0)" }).map(TerminalText.escaped).joined(separator: "\n")
    }

    init(joining failures: [StackFailure]) { description = failures.map(\.description).joined(separator: "\n") }

    /// Names the places of mistakes as editors and compilers do: `template.yaml:12`.
    init(_ heading: String, problems: [TemplateError], in file: String) {
        let details: [String] = problems.map { (problem: TemplateError) -> String in
            problem.line.map { "\(file):\($0): \(problem.message)" } ?? problem.message
        }
        self.init(heading, details: details)
    }

    /// A file that cannot be used.
    init(_ problems: [TemplateError], in file: String) {
        self.init("\(file) cannot be used:", problems: problems, in: file)
    }
}
