import SansIO
import Testing

@testable import RetryControl

@Suite struct ConcurrencyLimitTests {
    private let start = Timestamp(milliseconds: 1_768_480_496_000)

    @Test func theLimitGrowsWhileItIsUsed() {
        var limit = ConcurrencyLimit()
        #expect(limit.value == 16)
        for _ in 0..<100 { limit.noteAnswer(after: .milliseconds(20), underWay: 3) }
        #expect(limit.value == 16)
        for _ in 0..<16 { limit.noteAnswer(after: .milliseconds(20), underWay: limit.value) }
        #expect(limit.value == 32)
        for _ in 0..<1_000 { limit.noteAnswer(after: .milliseconds(20), underWay: limit.value) }
        #expect(limit.value == 512)
    }

    @Test func oneOverloadHalvesTheLimitOnce() {
        var limit = ConcurrencyLimit()
        for _ in 0..<16 { limit.noteOverload(began: start, now: start + .seconds(5)) }
        #expect(limit.value == 8)
        for round in 1...9 {
            let began = start + .seconds(5 * round)
            limit.noteOverload(began: began, now: began + .seconds(5))
        }
        #expect(limit.value == 1)
    }

    @Test func afterAnOverloadTheLimitGrowsSlowly() {
        var limit = ConcurrencyLimit()
        limit.noteOverload(began: start, now: start)
        for _ in 0..<8 { limit.noteAnswer(after: .milliseconds(20), underWay: 8) }
        #expect(limit.value == 8)
        for _ in 0..<3 { limit.noteAnswer(after: .milliseconds(20), underWay: 8) }
        #expect(limit.value == 9)
    }

    @Test func slowAnswersEndTheGrowth() {
        var limit = ConcurrencyLimit()
        limit.noteAnswer(after: .milliseconds(20), underWay: 16)
        for _ in 0..<100 { limit.noteAnswer(after: .milliseconds(200), underWay: 16) }
        #expect(limit.value == 17)
    }

    @Test func failuresCountOnlyIfTheyAreFrequentAndTheLimitIsInUse() {
        var limit = ConcurrencyLimit()
        limit.noteFailure(began: .zero, now: .zero, underWay: 7)
        for _ in 0..<3 { limit.noteAnswer(after: .milliseconds(1), underWay: 1) }
        limit.noteFailure(began: .zero, now: .zero, underWay: 16)
        #expect(limit.value == 16)
        limit.noteFailure(began: .zero, now: .zero, underWay: 16)
        #expect(limit.value == 8)
        limit.noteFailure(began: start, now: start, underWay: 8)
        #expect(limit.value == 8, "nothing was answered since the cut")
        limit.noteAnswer(after: .seconds(4), underWay: 8)
        limit.noteFailure(began: start, now: start, underWay: 8)
        #expect(limit.value == 4)
    }
}
