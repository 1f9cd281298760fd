import EventModel
import Testing

@testable import Metrics

/// Figures of very many subjects are kept, handed out and released in pieces.
@Suite struct ManySubjectsTests {
    private static let count = 10_000

    private func subject(_ number: Int) throws -> MetricSubject {
        MetricSubject(.queue, account: try #require(AccountID("111122223333")), region: "r", name: "queue-\(number)")
    }

    @Test func aSplitDictionaryKeepsEverythingAndEndsInSmallSteps() {
        var dictionary = SplitDictionary<Int, Int>()
        for key in 0..<Self.count { dictionary.insert(-key, for: key) }
        #expect((0..<Self.count).allSatisfy { dictionary[$0] == -$0 })
        #expect(dictionary[Self.count] == nil)
        var steps: [Int] = []
        while case let removed = dictionary.removeSome(), removed > 0 { steps.append(removed) }
        #expect(steps.reduce(0, +) == Self.count)
        #expect(steps.max() == SplitDictionary<Int, Int>.firstCount)
        #expect(dictionary[0] == nil && dictionary[Self.count - 1] == nil)
    }

    @Test func talliesComeInTheirOrderAndEndWhenTheyAreHandedOut() throws {
        let tallies = Tallies()
        let subjects = try (0..<Self.count).map(subject)
        for _ in 0..<2 {
            for (number, subject) in subjects.enumerated() {
                let tally = number % 2 == 0 ? tallies.tally(subject) : tallies.tally(.queue(UInt64(number))) { subject }
                tally.count(.messagesSent)
            }
        }
        let taken = tallies.take()
        #expect(tallies.take().isEmpty)
        var figures = MetricFigures()
        weak var latest: Tally?
        while !taken.isEmpty {
            for tally in taken.next(atMost: 100) {
                figures.add(tally)
                latest = tally
            }
            #expect(latest == nil)
        }
        #expect(figures.entries.map(\.subject) == subjects)
        #expect(subjects.allSatisfy { figures[$0][.messagesSent]?.sum == 2 })
        #expect(figures.pieces.allSatisfy { $0.count <= 512 })
    }
}
