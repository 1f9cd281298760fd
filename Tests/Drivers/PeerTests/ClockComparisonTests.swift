import Cluster
import EventModel
import Membership
import MemoryPorts
import Testing

/// Which clock is wrong, and who says so.
@Suite struct ClockComparisonTests {
    private func node(_ number: Int) -> NodeIdentity {
        guard let node = NodeIdentity(authority: "example.com", cell: "c\(number)", node: "n") else {
            preconditionFailure("no identity")
        }
        return node
    }

    /// Compares clocks as node `own` sees them; `seconds` are the errors of all clocks.
    private func compare(_ seconds: [Double], as own: Int, error: Duration = .zero) -> ClockComparison {
        var samples: [NodeIdentity: ClockSample] = [:]
        for (index, clock) in seconds.enumerated() where index != own {
            samples[node(index)] = ClockSample(lead: .seconds(clock - seconds[own]), error: error)
        }
        return ClockComparison(own: node(own), others: samples)
    }

    @Test func everyNodeNamesTheOneThatIsWrong() {
        let clocks = [0, 0.2, 12, -0.3, 0.1]
        for own in clocks.indices {
            let comparison = compare(clocks, as: own)
            #expect(comparison.hasMajority)
            #expect(comparison.wrong == [node(2)], "as node \(own) sees it")
            let lead = comparison.leads[node(2)] ?? .zero
            #expect(lead > .seconds(11.5) && lead < .seconds(12.5))
        }
    }

    @Test func nineSecondsAreNoAlarmAndNeitherIsASlowAnswer() {
        #expect(compare([0, 0, 9], as: 0).wrong.isEmpty)
        #expect(compare([0, 0, 11], as: 0, error: .seconds(2)).wrong.isEmpty)
        #expect(compare([0, 0, 13], as: 0, error: .seconds(2)).wrong == [node(2)])
    }

    @Test func twoNodesCannotTellWhichOfThemIsWrong() {
        let comparison = compare([0, -3_600], as: 0)
        #expect(!comparison.hasMajority && comparison.wrong == [node(1)])
        #expect(comparison.leads[node(1)] == .seconds(-3_600))
        #expect(compare([0], as: 0).wrong.isEmpty)
    }

    @Test func aClockIsToldOfOnceAndAgainWhenItIsRight() {
        let shard = VirtualShard()
        var lead = Duration.seconds(20)
        let watch = ClockWatch(own: node(0), clock: shard) { [self] in
            [node(1): ClockSample(lead: lead), node(2): ClockSample(lead: .zero)]
        }
        var wrong: [ClockWatch.Finding] = []
        var right: [NodeIdentity] = []
        watch.onWrong = { wrong.append($0) }
        watch.onRight = { right.append($0) }
        shard.advance(by: .seconds(30))
        #expect(wrong.map(\.node) == [node(1)] && wrong.allSatisfy { !$0.isOwn && $0.isCertain })
        for seconds in [9.5, 10.5, 9.5] {
            lead = .seconds(seconds)
            shard.advance(by: .seconds(10))
        }
        #expect(wrong.count == 1 && right.isEmpty, "a clock near the limit is not told of again")
        lead = .zero
        shard.advance(by: .seconds(10))
        #expect(right == [node(1)])
    }
}
