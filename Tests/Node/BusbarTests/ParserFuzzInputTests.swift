import Foundation
import SansIO
import TestSupport
import Testing

/// Replays the inputs that fuzzers start from or have found, and variations of them.
@Suite struct ParserFuzzInputTests {
    private static let folder = ProjectRoot.url.appendingPathComponent("Tests/Fuzz/Inputs")

    @Test(arguments: FuzzChecks.named.keys.sorted()) func anyBytesAreTaken(fuzzer: String) throws {
        let check = try #require(FuzzChecks.named[fuzzer])
        let folder = Self.folder.appendingPathComponent(fuzzer)
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted()
        #expect(!names.isEmpty)
        var random = SeededGenerator(seed: 64)
        for name in names {
            let kept = [UInt8](try Data(contentsOf: folder.appendingPathComponent(name)))
            #expect(throws: Never.self, "\(name)") { try check(kept) }
            for _ in 0..<TestScale.count(30, long: 3_000) {
                var input = kept
                let start = Int.random(in: 0..<input.count, using: &random)
                let end = min(input.count, start + .random(in: 0...2, using: &random))
                input.replaceSubrange(start..<end, with: [.random(in: 0...255, using: &random)])
                #expect(throws: Never.self, "\(input)") { try check(input) }
            }
        }
    }
}
