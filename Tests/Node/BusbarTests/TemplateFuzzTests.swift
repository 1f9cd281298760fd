import EventModel
import Rollouts
import SansIO
import TestSupport
import Testing

@testable import busbar

struct TemplateFuzzTests {
    private static let fragments = [
        "${", "}", "$${", "${var.centre}", "${secret.a}", "[", "]", "{", ": ", "- ", "\n", "\t", "\"", "'", "&a ", "*a",
        "? ", "!", "~", "null", "-1", "1e999", "99999999999999999999", "\u{301}", "\u{0}", "\\", "#", "---\n", "[]",
        "{}",
    ]

    private func mutated(_ text: String, _ random: inout SeededGenerator) -> String {
        var lines = text.split(separator: "\n").map(String.init)
        for _ in 0..<Int.random(in: 1...2, using: &random) {
            let index = Int.random(in: lines.indices, using: &random)
            let (line, fragment) = (lines[index], Self.fragments.randomElement(using: &random) ?? "")
            let cut = Int.random(in: 0...line.count, using: &random)
            switch Int.random(in: 0..<5, using: &random) {
            case 0: lines.remove(at: index)
            case 1: lines.insert(lines.randomElement(using: &random) ?? "", at: index)
            case 2: lines[index] = "\(line.prefix { $0 != ":" }): \(fragment)"
            case 3: lines[index] = String(line.prefix(cut))
            default: lines[index] = "\(line.prefix(cut))\(fragment)\(line.dropFirst(cut))"
            }
        }
        return lines.joined(separator: "\n")
    }

    @Test(arguments: TestScale.seeds(1, long: 100))
    func aDamagedTemplateIsRefusedOrRendersConsistently(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let original = try TemplateSamples.documented()
        let former = try TemplateSamples.state(original)
        var accepted = 0
        for _ in 0..<200 {
            let text = mutated(original, &random)
            let (template, state): (FleetTemplate, EdgeState)
            do throws(TemplateError) {
                template = try TemplateFile.template(in: text)
                state = try template.check(for: TemplateSamples.shop)
            } catch {
                let lines = 1...text.utf8.count { $0 == 0x0A } + 1
                #expect(error.line.map(lines.contains) ?? error.message.contains("line "), "\(error)\n\(text)")
                continue
            }
            accepted += 1
            let stored = try FleetTemplate(json: JSONValue(parsing: template.json.bytes))
            #expect(try stored.render(for: TemplateSamples.shop) == state, "\(text)")
            #expect(try EdgeState(json: JSONValue(parsing: state.json.bytes)) == state, "\(text)")
            #expect(state.diff(from: former).isEmpty == (state.digest == former.digest), "\(text)")
            #expect(state.resources.allSatisfy { ($0.kind == .source) == ($0.secretNames.count == 1) }, "\(text)")
        }
        #expect((1..<200).contains(accepted))
    }
}
