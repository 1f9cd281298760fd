import Foundation
import Metrics
import Monitoring
import Testing

/// What the documentation says of the tree must be so.
@Suite struct DocumentTests {
    /// A page of the documentation.
    struct Page {
        /// Relative to the root.
        let path: String
        let text: String

        /// Targets of links that lead to files: `](target)` outside of code.
        var links: [String] {
            var links: [String] = []
            var isCode = false
            for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
                if line.drop(while: { $0 == " " }).hasPrefix("```") { isCode.toggle() }
                guard !isCode else { continue }
                for part in line.components(separatedBy: "](").dropFirst() {
                    let target = String(part.prefix { $0 != ")" })
                    if !target.contains("://") { links.append(target) }
                }
            }
            return links
        }

        /// The anchors of its headings, as GitHub makes them.
        var anchors: Set<String> {
            let headings = text.split(separator: "\n").filter { $0.hasPrefix("#") }
            return Set(
                headings.map { heading in
                    let title = heading.drop { $0 == "#" }.drop { $0 == " " }.lowercased()
                    return String(title.filter { $0.isLetter || $0.isNumber || " -_".contains($0) })
                        .replacing(" ", with: "-")
                }
            )
        }
    }

    static let pages: [Page] = (Repository.trackedFiles ?? []).filter { $0.hasSuffix(".md") }.compactMap { path in
        guard let data = try? Data(contentsOf: Repository.root.appending(path: path)) else { return nil }
        return Page(path: path, text: String(decoding: data, as: UTF8.self))
    }

    @Test func linksLeadSomewhere() {
        #expect(!Self.pages.isEmpty || Repository.trackedFiles == nil)
        let violations = Self.pages.flatMap { page in
            page.links.compactMap { link in
                let fault = Self.fault(of: link, on: page)
                return fault.map { Violation(path: page.path, line: nil, text: "links to \(link): \($0)") }
            }
        }
        expectNone(violations)
    }

    @Test func pagesNamedInMessagesAndCommentsExist() throws {
        let folders = ["Sources/", "deploy/", "certs/", "Tests/Runner/"]
        for path in Repository.trackedFiles ?? [] where folders.contains(where: path.hasPrefix) {
            let text = String(decoding: try Data(contentsOf: Repository.root.appending(path: path)), as: UTF8.self)
            for rest in text.components(separatedBy: "docs/").dropFirst() {
                guard let link = rest.prefixMatch(of: /[\w\/-]+\.md(?:#[\w-]+)?/)?.output else { continue }
                let fault = Self.fault(of: String(link), on: Page(path: "docs/README.md", text: ""))
                #expect(fault == nil, "\(path) names docs/\(link)")
            }
        }
    }

    @Test func everyPageIsInTheIndexAndEveryDecisionHasAStatus() {
        let listed = Self.pages.filter { $0.path == "docs/README.md" }.flatMap(\.links).map { "docs/\($0)" }
        for page in Self.pages where page.path.hasPrefix("docs/") && page.path != "docs/README.md" {
            if page.path.hasPrefix("docs/internals/decisions/") {
                #expect(page.text.contains("\nStatus: "), "\(page.path) has no status")
            } else if !page.path.hasPrefix("docs/internals/aws/") {
                #expect(listed.contains(page.path), "docs/README.md does not list \(page.path)")
            }
        }
    }

    /// What is wrong with a link; nil when there are a file and a heading for it.
    private static func fault(of link: String, on page: Page) -> String? {
        let parts = link.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        let own = Repository.root.appending(path: page.path)
        let file = parts[0].isEmpty ? own : own.deletingLastPathComponent().appending(path: parts[0])
        guard FileManager.default.fileExists(atPath: file.standardizedFileURL.path) else { return "no such file" }
        guard parts.count > 1 else { return nil }
        let text = (try? String(contentsOf: file, encoding: .utf8)) ?? ""
        return Page(path: parts[0], text: text).anchors.contains(parts[1]) ? nil : "no such heading"
    }

    /// The names in the first columns of the tables of a page.
    private func listed(in page: String) throws -> Set<String> {
        let text = try String(contentsOf: Repository.root.appending(path: page), encoding: .utf8)
        return Set(text.components(separatedBy: "\n| `").dropFirst().map { String($0.prefix { $0 != "`" }) })
    }

    /// docs/reference/metrics.md lists every series that is declared, and no other.
    @Test func metricsAreListed() throws {
        let declared = Set(SeriesDeclaration.declared.map(\.name))
        let listed = try listed(in: "docs/reference/metrics.md")
        // One sentence describes the series that the listener for other nodes has, too.
        let missing = declared.subtracting(listed).filter { !$0.hasPrefix("busbar_peer_listener_") }
        #expect(missing.sorted() == [], "not listed")
        #expect(listed.subtracting(declared).sorted() == [], "listed and not declared")
    }

    @Test func causesOfExplainAreListed() throws {
        let source = try #require(Repository.sources.first { $0.path.hasSuffix("/EventStory.swift") }).text
        let cases = try #require(source.firstMatch(of: /enum Kind: .*\{([^}]+)/)).1
        let path = Repository.root.appending(path: "docs/reference/explain.md")
        let page = try String(contentsOf: path, encoding: .utf8)
        #expect(cases.split { !$0.isLetter }.filter { $0 != "case" && !page.contains("`\($0)`") } == [])
    }

    /// A node has exactly the series that are declared.
    @Test func metricsAreDeclared() {
        var written: Set<String> = []
        for file in Repository.sources where file.path.hasPrefix("Sources/Node/AdminAPI/") {
            for (start, prefixes) in [
                ("\"busbar_", ["busbar"]), ("\"process_", ["process"]),
                ("\"\\(prefix)_", ["busbar", "busbar_peer_listener"]),
            ] {
                for part in file.text.components(separatedBy: start).dropFirst() {
                    for prefix in prefixes { written.insert("\(prefix)_\(part.prefix { $0 != "\"" })") }
                }
            }
        }
        written.remove("busbar_peer_listener")
        #expect(written.sorted() == SeriesDeclaration.declared.map(\.name).sorted())
    }

    /// docs/reference/cloudwatch.md lists every metric of CloudWatch with its dimensions and its unit.
    @Test func metricsOfCloudWatchAreListed() throws {
        let path = Repository.root.appending(path: "docs/reference/cloudwatch.md")
        let lines = Set(try String(contentsOf: path, encoding: .utf8).split(separator: "\n").map(String.init))
        for metric in Metric.allCases {
            let declaration = metric.declaration
            let row = "| `\(declaration.name)` | \(declaration.unit.rawValue) | \(declaration.meaning) |"
            #expect(lines.contains(row), "\(metric.namespace) needs the row: \(row)")
        }
        #expect(try listed(in: "docs/reference/cloudwatch.md") == Set(Metric.allCases.map(\.declaration.name)))
    }
}
