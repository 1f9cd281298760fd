import Foundation
import SansIO
import TestSupport
import Testing

@Suite struct ExpressionFuzzTests {
    private static let folder = ProjectRoot.url.appendingPathComponent("Tests/Fuzz/Inputs/ExpressionFuzzer")

    @Test(arguments: 1...3) func randomExpressionsEndWell(seed: Int) {
        var maker = RandomExpression(random: SeededGenerator(seed: UInt64(seed)))
        for _ in 0..<TestScale.count(1_000, long: 100_000) {
            let text = maker.next(depth: seed)
            #expect(throws: Never.self, "\(text)") { try ExpressionFuzzCheck.check(Array("\(text)\n\(order)".utf8)) }
        }
    }

    /// Replays the inputs that the fuzzer starts from or has found, and variations of them.
    @Test func anyBytesAreTaken() throws {
        let names = try FileManager.default.contentsOfDirectory(atPath: Self.folder.path).sorted()
        #expect(!names.isEmpty)
        var random = SeededGenerator(seed: 136)
        for name in names {
            let kept = [UInt8](try Data(contentsOf: Self.folder.appendingPathComponent(name)))
            #expect(throws: Never.self, "\(name)") { try ExpressionFuzzCheck.check(kept) }
            for _ in 0..<TestScale.count(100, long: 10_000) {
                var input = kept
                let start = Int.random(in: input.indices, using: &random)
                let end = min(input.count, start + .random(in: 0...2, using: &random))
                input.replaceSubrange(start..<end, with: [kept[.random(in: kept.indices, using: &random)]])
                #expect(throws: Never.self, "\(input)") { try ExpressionFuzzCheck.check(input) }
            }
        }
    }
}
