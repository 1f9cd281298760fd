import SansIO
import Testing

/// Repeats inputs that fuzzing has found or starts with, and variations of them.
@Suite struct ScheduleFuzzInputTests {
    @Test func anyBytesAreTaken() throws {
        let kept = try ScheduleInputs.all()
        #expect(!kept.isEmpty)
        for input in kept { #expect(throws: Never.self, "\(input)") { try ScheduleFuzzCheck.check(input) } }
        let seed = UInt64.random(in: 0 ... .max)
        print("anyBytesAreTaken seed \(seed)")
        var random = SeededGenerator(seed: seed)
        for _ in 0..<1_000 {
            let input = damaged(kept[Int.random(in: 0..<kept.count, using: &random)], &random)
            #expect(throws: Never.self, "\(input), seed \(seed)") { try ScheduleFuzzCheck.check(input) }
        }
    }

    /// Most changes are at the end, where a zone file has its rule for the future.
    private func damaged(_ input: [UInt8], _ random: inout SeededGenerator) -> [UInt8] {
        let marks = Array("0123456789,.-+*/?#LWMJ<>: @\n()".utf8)
        var bytes = input
        for _ in 0..<Int.random(in: 1...5, using: &random) where bytes.count > 4 {
            let first = Bool.random(using: &random) ? max(4, bytes.count - 40) : 4
            let place = Int.random(in: min(first, bytes.count - 1)..<bytes.count, using: &random)
            let mark = marks[Int.random(in: 0..<marks.count, using: &random)]
            switch Int.random(in: 0..<6, using: &random) {
            case 0: bytes.remove(at: place)
            case 1: bytes.insert(mark, at: place)
            case 2: bytes[place] = UInt8.random(in: 0...255, using: &random)
            case 3 where Int.random(in: 0..<5, using: &random) == 0: bytes.removeSubrange(place...)
            default: bytes[place] = mark
            }
        }
        return bytes
    }
}
