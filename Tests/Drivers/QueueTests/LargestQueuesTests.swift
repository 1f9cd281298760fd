import SansIO
import StorePorts
import Testing

@testable import Queues

/// Which queues metrics name.
@Suite struct LargestQueuesTests {
    private func size(_ bytes: UInt64) -> QueueSize {
        QueueSize(count: 1, bytes: bytes, oldest: Timestamp(milliseconds: Int64(bytes)))
    }

    @Test func newQueuesAreNamedWhileThereIsRoom() {
        var largest = LargestQueues()
        for queue in 1...150 as ClosedRange<UInt64> { largest.add(queue) }
        #expect(largest.named == Set(1...100))
        largest.remove(1)
        largest.add(151)
        #expect(largest.named == Set(2...100).union([151]))
    }

    @Test func aSweepNamesTheLargest() {
        var largest = LargestQueues()
        for queue in 1...150 as ClosedRange<UInt64> { largest.add(queue) }
        for queue in 1...150 as ClosedRange<UInt64> { largest.see(queue, size(queue)) }
        largest.choose()
        #expect(largest.named == Set(51...150))
        #expect(largest.oldestOfOthers == Timestamp(milliseconds: 1))
        for queue in 1...20 as ClosedRange<UInt64> { largest.see(queue, size(queue)) }
        largest.choose()
        #expect(largest.named.count == 100 && largest.named.isSuperset(of: 1...20), "others keep their names")
        #expect(largest.oldestOfOthers == nil)
    }
}
