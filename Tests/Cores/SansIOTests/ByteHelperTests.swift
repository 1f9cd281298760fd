import SansIO
import Testing

@Suite struct ByteHelperTests {
    @Test func aSearchByWordsFindsTheFirstByteInItsRange() {
        var generator = SeededGenerator(seed: 1)
        let alphabet: [UInt8] = [0, 1, 0x2B, 0x2D, 0x7F, 0x80, 0xAC, 0xFF]
        for count in 0..<40 {
            for _ in 0..<50 {
                let bytes = (0..<count).map { _ in
                    Int.random(in: 0..<12, using: &generator) == 0
                        ? 0x2C : alphabet.randomElement(using: &generator) ?? 0
                }
                let start = Int.random(in: 0...count, using: &generator)
                let range = start..<Int.random(in: start...count, using: &generator)
                let found = bytes.span.end(at: 0x2C, in: range)
                #expect(found == bytes[range].firstIndex(of: 0x2C) ?? range.upperBound)
            }
        }
    }

    @Test func textsAreJoinedAndValidated() {
        let long = String(repeating: "é", count: 20)
        #expect(String(joining: "", "a", long, "", "b") == "a\(long)b")
        #expect(String(joining: "") == "")
        let (valid, invalid): ([UInt8], [UInt8]) = (Array(long.utf8), [0x61, 0xED, 0xA0, 0x80])
        let texts = [String(validating: valid.span), String(validating: invalid.span)]
        #expect(texts == [long, nil])
    }
}
