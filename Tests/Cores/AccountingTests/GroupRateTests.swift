import MemoryPorts
import Testing

@testable import Accounting

/// The rates of the groups of a FIFO queue.
@Suite struct GroupRateTests {
    @Test func groupsThatAreQuietAreForgotten() {
        let shard = VirtualShard()
        var rates = GroupRates()
        var refused = 0
        for number in 0..<100_000 as Range<UInt64> {
            if !rates.take(10, of: number, rate: 1, now: shard.now) { refused += 1 }
            if number % 100 == 0 { shard.advance(by: .seconds(1)) }
        }
        #expect(refused == 0)
        #expect(rates.count < 5_000)
        let isTaken = rates.take(1, of: 99_999, rate: 1, now: shard.now)
        #expect(!isTaken, "its batch was worth ten seconds")
    }

    /// Somebody sends single messages as fast as the limit allows.
    @Test func aBatchPassesBesideSingleMessages() {
        let shard = VirtualShard()
        var rates = GroupRates()
        var taken = (single: 0, batches: 0)
        for _ in 0..<10_000 {
            if rates.take(1, of: 1, rate: 20, now: shard.now) { taken.single += 1 }
            shard.advance(by: .milliseconds(3))
            if rates.take(10, of: 1, rate: 20, now: shard.now) { taken.batches += 1 }
            shard.advance(by: .milliseconds(4))
        }
        #expect(taken.batches > 10)
        #expect((1_400...1_430).contains(taken.single + 10 * taken.batches), "20 a second for 70 seconds: \(taken)")
    }

    @Test func aBurstLeavesNothing() {
        let shard = VirtualShard()
        var rates = GroupRates()
        for number in 0..<50_000 as Range<UInt64> { _ = rates.take(1, of: number, rate: 1, now: shard.now) }
        shard.advance(by: .seconds(60))
        rates.forgetQuiet(now: shard.now)
        #expect(rates.count == 0)
    }

    @Test func aChangedRateAppliesAtOnce() {
        let shard = VirtualShard()
        var rates = GroupRates()
        var taken: [Bool] = []
        for (count, rate, pause) in [(5, 5, 100), (1, 1_000, 10), (9, 1_000, 0)] {
            taken.append(rates.take(count, of: 1, rate: rate, now: shard.now))
            shard.advance(by: .milliseconds(pause))
        }
        #expect(taken == [true, false, true])
    }
}
