import SansIO
import StorePorts
import Testing

@testable import Encryption

@Suite struct RecentAppendsTests {
    private func record(_ byte: UInt8, count: Int = 1) -> IntakeRecord {
        IntakeRecord(acceptedAt: .zero, event: Array(repeating: byte, count: count), targets: [1, 2])
    }

    @Test func anAppendStaysUntilItsLastDelivery() {
        var recent = RecentAppends()
        recent.add([record(1)], as: [record(11)], from: 5)
        recent.add([record(2), record(3)], as: [record(12), record(13)], from: 7)
        let taken = [4, 6, 9, 7, 8, 8, 7, 7, 5].map { recent.take($0).map { $0.plaintext + $0.ciphertext } ?? [] }
        #expect(taken == [[], [], [], [2, 12], [3, 13], [3, 13], [2, 12], [], [1, 11]])
    }

    @Test func appendsThatNobodyTakesAreEvicted() {
        var recent = RecentAppends()
        let sequences: ClosedRange<UInt64> = 1...9
        for first in sequences { recent.add([record(1, count: 1 << 20)], as: [record(2)], from: first) }
        let kept = sequences.filter { recent.take($0) != nil }
        #expect(kept == [6, 7, 8, 9])
    }
}
