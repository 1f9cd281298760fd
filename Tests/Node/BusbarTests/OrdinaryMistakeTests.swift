import Foundation
import Testing

@testable import NodeSettings

/// Each key of the example configurations with each ordinary mistake: it is absent, empty, there twice, of the wrong type or
/// misspelt. One mistake gives one error, which names the key and its line, and tells no secret.
@Suite struct OrdinaryMistakeTests {
    private static let secret = "a-secret/that+nobody=may-see0123"

    /// The examples of `deploy/examples` and of the documentation, with files of the tests in the place of those that they name,
    /// and with secrets in the file.
    private static func example(_ name: String) throws -> ConfigurationSample {
        let folder = TestNodeFiles.shared.path("cluster")
        let isPage = name.hasSuffix(".md")
        let place = isPage ? "docs/reference" : "deploy/examples"
        let file = TestNodeFiles.root.appendingPathComponent("\(place)/\(name)")
        var text = try String(contentsOf: file, encoding: .utf8)
        if isPage {
            let lines = text.components(separatedBy: "\n")
            let begin = try #require(lines.firstIndex { $0.trimmingCharacters(in: .whitespaces) == "```yaml" })
            text = lines[(begin + 1)...].prefix { $0.trimmingCharacters(in: .whitespaces) != "```" }.joined(
                separator: "\n"
            )
        }
        text = text.replacing(#/secretFile: [^\s}]+/#, with: "secret: \(secret)")
        for (part, present) in [
            ("example.com", "busbar.local"), ("/etc/busbar/node.", "/etc/busbar/central-1."),
            ("/etc/busbar/api.", "/etc/busbar/central-1."), ("/etc/busbar", folder), ("/var/lib/busbar", folder),
        ] { text = text.replacing(part, with: present) }
        return try ConfigurationSample(text)
    }

    private static func problems(_ text: String) -> [String] {
        do {
            _ = try ConfigurationFile.parse(text, file: "busbar.yaml", environment: [:])
            return []
        } catch {
            return (error as? ConfigurationFile.Invalid)?.problems ?? ["\(error)"]
        }
    }

    private static func key(_ place: String) -> String { place.split(separator: ".").last.map(String.init) ?? place }

    /// The line of the key, of the entry or of the section that a message names.
    private static func line(of problem: String, in written: ConfigurationSample.Written) -> Int? {
        guard let match = problem.firstMatch(of: #/^line \d+: (\S+) /#) else { return nil }
        let place = String(match.1)
        if let line = written.lines[place] { return line }
        // What is missing has the line where its section begins.
        let section = place.split(separator: ".").dropLast().joined(separator: ".")
        return written.lines.filter { $0.key.hasPrefix(section + ".") }.map(\.value).min() ?? 1
    }

    @Test(arguments: ["central.yaml", "edge.yaml", "partner.yaml", "configuration.md"])
    func oneMistakeIsOneErrorWithItsLine(name: String) throws {
        let example = try Self.example(name)
        #expect(Self.problems(example.written.text) == [], "the example itself is good")
        var (refused, seed) = (0, 0)
        for place in example.places {
            for mistake in ConfigurationSample.Mistake.allCases {
                seed += 1
                let written = example.written(with: mistake, at: place, seed: seed)
                let found = Self.problems(written.text)
                let what = "\(place) \(mistake): \(found)"
                #expect(!found.contains { $0.contains("nobody") }, "a secret is told: \(what)")
                // Only a key that has a default can be absent.
                if mistake == .absent, found.isEmpty { continue }
                #expect(found.count == 1, "\(what)")
                let problem = found.first ?? ""
                refused += 1
                #expect(problem.contains(Self.key(place)), "\(what)")
                let line = mistake == .misspelt || mistake == .twice ? nil : Self.line(of: problem, in: written)
                let own = example.written.lines[place] ?? 0
                switch mistake {
                case .absent: #expect(problem.hasPrefix("line \(line ?? 0): "), "\(what)")
                case .empty, .wrongType: #expect(problem.hasPrefix("line \(own): \(place) "), "\(what)")
                case .misspelt:
                    #expect(problem.hasPrefix("line \(own): "), "\(what)")
                    #expect(problem.hasSuffix("is not a known key; did you mean '\(Self.key(place))'?"), "\(what)")
                case .twice:
                    #expect(problem.contains(": \(place) stands twice (first on line \(own))"), "\(what)")
                }
            }
        }
        #expect(refused >= 80)
    }

    /// People confuse the keys that name a secret with the one that has it, and forget the blank after a colon.
    @Test(arguments: [
        "secretFile: \(secret)", "secretEnvironment: \(secret)", "secret:\(secret)", "secret: [\(secret)]",
        "\(secret): 1", "secret: \(secret), secret: \(secret)", "secret: \"\(secret)",
        "secret: {\(secret)}",
    ])
    func noMistakeTellsASecret(mistake: String) throws {
        let example = try Self.example("central.yaml").written.text
        let changed = example.replacing("secret: '\(Self.secret)'", with: mistake, maxReplacements: 1)
        #expect(changed != example)
        for text in [changed, "accounts: [{id: \"111122223333\", keys: [{id: A, \(mistake)}]}]"] {
            let found = Self.problems(text)
            #expect(!found.isEmpty)
            #expect(!found.contains { $0.contains("nobody") }, "\(found)")
        }
    }

    @Test func noMistakeTellsThePasswordOfACollector() {
        let found = Self.problems("traces: {endpoint: \"https://user:nobody@collector.example.com\"}")
        #expect(found.contains { $0.contains("traces.endpoint") && $0.contains("headerFiles") }, "\(found)")
        #expect(!found.contains { $0.contains("nobody") }, "\(found)")
    }

    /// People also write a key where its file or its variable belongs.
    @Test(
        arguments: [
            "listeners: [{port: 1, tls: {certificate: a.pem, key: KEY}}]",
            "peers: {port: 1, certificate: a.pem, key: KEY, roots: a.pem}", "gossip: {port: 1, keyRing: KEY}",
            "endpoints: {sealingKeyFile: KEY}", "endpoints: {sealingKeyEnvironment: KEY}",
            "services: [{key: {credentialsFile: KEY}}]",
        ],
        [
            #"-----BEGIN PRIVATE \#("KEY-----")\nMIIEvnobody/maysee0123\n-----END PRIVATE \#("KEY-----")\n"#,
            "0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0f0fnobody",
        ]
    )
    func noMistakeTellsAKey(section: String, key: String) {
        let found = Self.problems(section.replacing("KEY", with: "\"\(key)\""))
        #expect(found.contains { $0.hasSuffix(" belongs here") }, "\(found)")
        #expect(!found.contains { $0.contains("nobody") }, "\(found)")
    }
}
