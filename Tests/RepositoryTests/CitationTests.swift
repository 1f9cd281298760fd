import Foundation
import Testing

/// Comments and pages cite the documentation by section: `control §n`, `patterns §n` (docs/internals/aws) and `architecture §n`.
@Suite struct CitationTests {
    @Test(.enabled(if: Repository.trackedFiles != nil, "this is no git working tree"))
    func citationsLeadToSections() {
        let checker = CitationChecker(pages: DocumentTests.pages)
        #expect(checker.sections["control"]?.contains("4.9") == true)
        #expect(checker.sections["patterns"]?.contains("2.16") == true)
        let sign = Data("\u{A7}".utf8)
        let violations = (Repository.trackedFiles ?? []).flatMap { path -> [Violation] in
            guard let data = try? Data(contentsOf: Repository.root.appending(path: path)),
                data.firstRange(of: sign) != nil, Self.isText(path, data)
            else { return [] }
            return checker.check(path, text: String(decoding: data, as: UTF8.self))
        }
        expectNone(violations)
    }

    /// Sources, scripts and pages.
    private static func isText(_ path: String, _ data: Data) -> Bool {
        data.starts(with: Data("#!".utf8))
            || [".swift", ".c", ".cpp", ".h", ".py", ".sh", ".md"].contains(where: path.hasSuffix)
    }

    private static let checker = CitationChecker(pages: [
        page(
            "docs/internals/aws/a.md",
            "# A\nCited as\n`control $n`.\n## 4. Buses\n### 4.9 Destinations\n#### 4.10. Endpoints"
        ),
        page("docs/internals/aws/b.md", "# B\nCited as `patterns $n`.\n## 2 Patterns\n## Old 3"),
        page("docs/internals/architecture.md", "# Architecture\n## 7. Peer protocol"),
        page("docs/other.md", "# Other\n## 99. Control"),
    ])

    private static func page(_ path: String, _ text: String) -> DocumentTests.Page {
        DocumentTests.Page(path: path, text: sections(text))
    }

    /// `$` stands for the section sign, so that this file cites nothing.
    private static func sections(_ text: String) -> String { text.replacing("$", with: "\u{A7}") }

    @Test(arguments: [
        ("/// (spec: control $4.8).", ["1 control $4.8"]),
        ("\n// control $4, $5 and $6.1; patterns $2, $4", ["2 control $5", "2 control $6.1", "2 patterns $4"]),
        ("control $4.9-$4.11", ["1 control $4.11"]),
        ("control $4.9-4.11", ["1 control $4.11"]),
        ("control $4 \"quoted\", $3", ["1 control $3"]),
        ("/// control $4,\n/// $5", ["2 control $5"]),
        ("/// see control\n/// $5", ["2 control $5"]),
        ("architecture $99", ["1 architecture $99"]),
        ("(DESIGN $7, spec: control $4)", ["1 DESIGN $7"]),
        ("patterns $3", ["1 patterns $3"]),
    ])
    func findsCitationsOfNothing(text: String, expected: [String]) {
        let found = Self.checker.check("Sources/A/A.swift", text: Self.sections(text))
        #expect(
            found.map { "\($0.line ?? 0) \($0.text)" } == expected.map { Self.sections($0) + " leads to no section" }
        )
    }

    @Test(arguments: [
        "control $4, $4.9, $4.10. patterns $2; architecture $7", "control $4.9-$4.10", "control $n", "$5",
        "RFC 9113 $6.8, $8", "control $4, RFC 9113 $6.8 and $8", "control $4\nlet a = 1\n// $5",
    ])
    func acceptsCitations(text: String) {
        #expect(Self.checker.check("Sources/A/A.swift", text: Self.sections(text)).isEmpty)
    }

    /// On a page that is cited itself, a section without a name is one of the same numbering.
    @Test func checksPagesOfSections() {
        let text = Self.sections("See $4.9 and $5, `patterns $2` and RFC 9113 $6.\nFacts: $6")
        #expect(
            Self.checker.check("docs/internals/aws/a.md", text: text).map(\.text) == [
                Self.sections("control $5 leads to no section"), Self.sections("control $6 leads to no section"),
            ]
        )
    }
}

/// Finds citations whose section is not there.
struct CitationChecker {
    /// The numbers of the sections, by the word that cites them. `DESIGN` has none: that document is not in the
    /// repository.
    private(set) var sections: [String: Set<String>] = [
        "control": [], "patterns": [], "sts": [], "kms": [], "functions": [], "pipes": [], "logs": [],
        "architecture": [],
        "DESIGN": [],
    ]
    /// The word that cites a page's own sections, by path.
    private var words: [String: String] = [:]

    init(pages: [DocumentTests.Page]) {
        for page in pages {
            guard let word = Self.word(citing: page) else { continue }
            words[page.path] = word
            for heading in page.text.split(separator: "\n") where heading.hasPrefix("#") {
                let title = heading.drop { $0 == "#" }.drop { $0 == " " }
                sections[word, default: []].formUnion(Self.numbers(title))
            }
        }
    }

    /// A page of docs/internals/aws says it: "Cited as `control §n`".
    private static func word(citing page: DocumentTests.Page) -> String? {
        if page.path == "docs/internals/architecture.md" { return "architecture" }
        guard page.path.hasPrefix("docs/internals/aws/"), let start = page.text.firstRange(of: "Cited as") else {
            return nil
        }
        let citation = page.text[start.upperBound...].split(separator: "`").dropFirst().first
        return citation?.split(separator: " ").first.map(String.init)
    }

    /// The numbers with which a text begins: one, or the ends of a range.
    private static func numbers(_ text: Substring) -> [String] {
        text.prefix { $0.isWholeNumber || ".-–".contains($0) }.split { "-–".contains($0) }
            .map { $0.hasSuffix(".") ? String($0.dropLast()) : String($0) }.filter { !$0.isEmpty }
    }

    func check(_ path: String, text: String) -> [Violation] {
        var violations: [Violation] = []
        var word = words[path]
        for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            let pieces = line.split(separator: "\u{A7}", omittingEmptySubsequences: false)
            // A line that begins with a section goes on with the list of the line before.
            if pieces[0].contains(where: { $0.isLetter || $0.isNumber }) { word = words[path] }
            word = self.word(at: pieces[0], current: word)
            for piece in pieces.dropFirst() {
                if let word {
                    for number in Self.numbers(piece) where sections[word]?.contains(number) != true {
                        let text = "\(word) \u{A7}\(number) leads to no section"
                        violations.append(Violation(path: path, line: index + 1, text: text))
                    }
                }
                word = self.word(at: piece.drop { $0.isWholeNumber || $0 == "." }, current: word)
            }
        }
        return violations
    }

    /// The word that a section after this text belongs to: a name before it, or the one of the list that it is in. Another
    /// document's name, such as `RFC 9113`, ends the list.
    private func word(at text: Substring, current: String?) -> String? {
        let end = text.reversed().drop { " `(".contains($0) }.prefix { $0.isLetter || $0.isNumber }
        let last = String(end.reversed())
        if last.isEmpty { return current }
        if sections[last] != nil { return last }
        return last == last.uppercased() ? nil : current
    }
}
