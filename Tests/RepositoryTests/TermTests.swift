import Foundation
import Testing

/// Messages and the manual use the terms that operators search for.
@Suite struct TermTests {
    private let standardTerms = [
        "active member": "leader", "active node": "leader", "lone node": "single node", "is damaged": "is corrupt",
        "under way": "in flight", "for room": "for capacity", "no room": "no capacity", "take turns": "round-robin",
    ]

    private func violations(in text: String, of path: String) -> [Violation] {
        standardTerms.filter { text.range(of: $0.key, options: .literal) != nil }.map {
            Violation(path: path, line: nil, text: "write \"\($0.value)\" instead of \"\($0.key)\"")
        }
    }

    @Test func messages() {
        let product = Repository.sources.filter { $0.target != nil && !$0.path.hasPrefix("Sources/Simulator/") }
        #expect(!product.isEmpty)
        for file in product {
            let lines = file.text.utf8.split(separator: UInt8(ascii: "\n")).filter { $0.contains(UInt8(ascii: "\"")) }
            let code = lines.map { String(Substring($0)).components(separatedBy: "// ")[0] }
            expectNone(violations(in: code.joined(separator: "\n"), of: file.path))
        }
    }

    @Test func manual() {
        let pages = DocumentTests.pages.filter { !$0.path.hasPrefix("docs/internals/") }
        expectNone(pages.flatMap { violations(in: $0.text, of: $0.path) })
    }
}
