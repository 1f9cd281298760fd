import EventModel
import SansIO
import Testing

@testable import Metrics

@Suite struct MetricValueTests {
    /// Values below 16 are exact; larger ones are estimated.
    @Test func percentilesAreWrongBySixPercentAtMost() throws {
        var generator = SeededGenerator(seed: 11)
        for limit: UInt64 in [10, 300, 40_000, 9_000_000] {
            var value = MetricValue()
            var all = (0..<2_000).map { _ in generator.next() % limit }
            for one in all { value.add(one) }
            all.sort()
            for percent in [0.1, 25, 50, 90, 99, 99.9, 100] {
                let exact = Double(all[max(0, Int(Double(all.count) * percent / 100 + 0.999) - 1)])
                let found = value.percentile(percent)
                #expect(abs(found - exact) <= exact * 0.0625 + (limit > 16 ? 0.5 : 0), "p\(percent) below \(limit)")
            }
        }
    }

    @Test func valuesOfMinutesAddUp() {
        var first = MetricValue()
        first.add(times: 3)
        var second = MetricValue()
        second.add(10)
        first.add(second)
        #expect(Statistic.sum(first) == 13)
        #expect(Statistic.sampleCount(first) == 4)
        #expect(Statistic.average(first) == 3.25)
        #expect(Statistic.minimum(first) == 1)
        #expect(Statistic.maximum(first) == 10)
        #expect(Statistic("p75").map { $0(first) } == 1)
        #expect(Statistic("p76").map { $0(first) } == 10)
    }

    @Test(arguments: ["tm90", "p101", "p", "pp9", "p1e1", "IQM", "sum", ""])
    func otherStatisticsAreUnknown(name: String) { #expect(Statistic(name) == nil) }
}
