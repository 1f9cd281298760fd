import EventModel
import Foundation
import SansIO
import TemplateTree
import TestSupport
import Testing

@Suite struct TemplateMutationTests {
    private let folder = ProjectRoot.url.appendingPathComponent("Tests/Fuzz/Inputs/TemplateFuzzer")

    private func parts(of node: TemplateNode) -> [TemplateNode] { [node] + node.children.flatMap(parts) }

    /// Replaces or removes one part, a few levels down.
    private func mutate(_ node: TemplateNode, with parts: [TemplateNode], _ random: inout SeededGenerator)
        -> TemplateNode
    {
        guard !node.children.isEmpty, Int.random(in: 0..<8, using: &random) > 0 else {
            return parts[Int.random(in: parts.indices, using: &random)]
        }
        let index = Int.random(in: node.children.indices, using: &random)
        let removes = Int.random(in: 0..<16, using: &random) == 0
        if var members = node.members {
            members[index].value = mutate(members[index].value, with: parts, &random)
            if removes { members.remove(at: index) }
            return TemplateNode(line: 1, .mapping(members))
        }
        var elements = node.children
        elements[index] = mutate(elements[index], with: parts, &random)
        if removes { elements.remove(at: index) }
        return TemplateNode(line: 1, .list(elements))
    }

    @Test func theInputsOfTheFuzzerPass() throws {
        for file in try FileManager.default.contentsOfDirectory(at: folder, includingPropertiesForKeys: nil) {
            try TemplateFuzzCheck.check([UInt8](try Data(contentsOf: file)))
        }
    }

    @Test(arguments: ["functions", "serverless"])
    func mutatedTemplatesAreRefusedOrKeepThePromises(name: String) throws {
        let root = TemplateNode(
            try JSONValue(parsing: [UInt8](try Data(contentsOf: folder.appendingPathComponent(name))))
        )
        #expect(try TemplateFuzzCheck.accepts(root))
        let parts = parts(of: root)
        var random = SeededGenerator(seed: 1)
        let runs = TestScale.count(40, long: 2_000)
        var accepted = 0
        for _ in 0..<runs where try TemplateFuzzCheck.accepts(mutate(root, with: parts, &random)) { accepted += 1 }
        #expect(accepted > 0 && accepted < runs)
    }
}
