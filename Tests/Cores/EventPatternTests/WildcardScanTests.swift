import Testing

@testable import EventPattern

/// Wildcards against long strings, which are checked together.
@Suite struct WildcardScanTests {
    /// Whether each wildcard matches, as one matcher with all of them decides and as each decides alone.
    private func verdicts(_ wildcards: [String], _ text: String) throws -> (together: [UInt32], alone: [UInt32]) {
        var matcher = RuleMatcher()
        var alone: [UInt32] = []
        let bytes = Array(text.utf8)
        for (index, text) in wildcards.enumerated() {
            // Some combinations are too complex for a rule.
            guard let pattern = try? Pattern.parse(#"{"a":[{"wildcard":"\#(text)"}]}"#) else { continue }
            matcher.add(UInt32(index), pattern)
            let wildcard = try Wildcard.parse(Array(text.utf8)).get()
            if wildcard.matches(bytes.span, 0, bytes.count) { alone.append(UInt32(index)) }
        }
        var scratch = MatchScratch()
        return (matcher.matching(Array(#"{"a":"\#(text)"}"#.utf8), scratch: &scratch), alone)
    }

    @Test func piecesMustBeInOrderAndMayNotOverlap() throws {
        let dashes = String(repeating: "-", count: 5_000)
        let wildcards = [
            "start*abc*end", "start*abd*abc*end", "*abcabd*", "*abca*abd*", "*abc*abd*", "start*", "*end",
            "start*the end", "art*end", "*-abcabd....the*", "*abcabd....tha*", "*n*d", "*nd*d", "*the end*end",
        ]
        let (together, alone) = try verdicts(wildcards, "start\(dashes)abcabd....the end")
        #expect(together == [0, 2, 4, 5, 6, 7, 9, 11])
        #expect(together == alone)
    }

    /// The pieces occur many times, whole and in parts.
    @Test func manyTogetherDecideAsEachAlone() throws {
        let parts = ["ab", "aab", "abb", "abab", "ababababab", "aababababb", "b-a", "-"]
        let text = (0..<3_000).map { parts[$0 * $0 % 7 % parts.count] }.joined()
        var wildcards: [String] = []
        for first in parts {
            for second in parts {
                wildcards += ["*\(first)*\(second)x*", "*\(first)\(second)*", "*\(first)*\(second)*b"]
            }
        }
        let (together, alone) = try verdicts(wildcards, text + "aabx" + text)
        #expect(together == alone && !alone.isEmpty && alone.count < wildcards.count)
    }

    /// More different runs occur than the scan remembers, and some only in the last three bytes.
    @Test func eachRunIsFoundAmongManyThatRepeat() throws {
        let text = (0..<2_000).map { "k\($0 * 7 % 300) " }.joined() + "xyz"
        let wildcards = (0..<400).map { "*k\($0) *" } + ["*xyz*", "*yz*", "*z*", "*zy*"]
        let (together, alone) = try verdicts(wildcards, text)
        #expect(together == alone)
        #expect(alone == Array(0..<300) + [400, 401, 402])
    }

    /// How often 300 wildcards with these pieces were compared with a string, in which none of them is.
    private func comparisons(_ text: String, _ wildcard: (Int) -> String) throws -> Int {
        let text = Array(text.utf8)
        let keys = try (0..<300).compactMap { number in
            AtomKey(.wildcard(try Wildcard.parse(Array(wildcard(number).utf8)).get()))
        }
        let programs = keys.map { Program.make($0) }
        defer { for program in programs { Blocks.release(program) } }
        return text.withUnsafeBufferPointer { bytes in
            guard let base = bytes.baseAddress else { return 0 }
            let scan = WildcardScan(programs, base, bytes.count)
            #expect(scan.matching.isEmpty)
            return scan.comparisons
        }
    }

    /// The string is read once, not once for each wildcard.
    @Test func theWorkDoesNotGrowWithTheWildcardsTimesTheString() throws {
        for size in [500, 5_000] {
            let text = String(repeating: "word7 sto ", count: size)
            #expect(try comparisons(text) { "*word7*stop\($0)*" } == 1, "all find their first piece at once")
        }
    }

    /// At every position, the string begins like all of the pieces.
    @Test func aStringThatResemblesEveryWildcardCostsNoMore() throws {
        let text = String(repeating: "-", count: 20_000)
        let count = try comparisons(text) { "*----------\($0)*" }
        #expect(count <= 10 * 20_000, "\(count)")
    }

    /// Each piece begins with a shorter one, which another wildcard awaits.
    @Test func piecesThatBeginWithOthersAreFound() throws {
        var wildcards: [String] = []
        for length in 1...20 {
            let piece = String(repeating: "ab", count: length)
            wildcards += ["*\(piece)*-", "*\(piece)*\(piece)c*", "*\(piece)x*", "*\(piece)a-*"]
        }
        let text = (0..<600).map { String(repeating: "ab", count: $0 % 13 + 1) + ($0 % 5 == 0 ? "c" : "-") }.joined()
        let (together, alone) = try verdicts(wildcards, text)
        #expect(together == alone && !alone.isEmpty && alone.count < wildcards.count)
    }
}
