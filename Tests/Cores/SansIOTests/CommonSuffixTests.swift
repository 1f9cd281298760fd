import StorePorts
import Testing

@Suite struct CommonSuffixTests {
    @Test func countsUpToTheLastDifference() {
        let whole = (0..<160).map { UInt8($0) }
        func count(_ part: [UInt8]) -> Int {
            whole.withUnsafeBytes { whole in part.withUnsafeBytes { $0.commonSuffixCount(with: whole) } }
        }
        for length in 0...whole.count {
            let part = Array(whole.suffix(length))
            #expect(count(part) == length)
            let counts = part.indices.map { place in
                var changed = part
                changed[place] ^= 1
                return count(changed)
            }
            #expect(counts == Array(part.indices.reversed()))
        }
    }
}
