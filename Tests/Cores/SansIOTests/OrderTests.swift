import SansIO
import Testing

@Suite struct OrderTests {

    @Test func halvingFindsWhereAnElementBelongs() {
        for count in 0..<9 {
            let numbers = (0..<count).map { $0 * 2 }
            for wanted in -1...(2 * count) {
                let place = numbers.orderedIndex(notBefore: { $0 < wanted })
                #expect(place == numbers.firstIndex { $0 >= wanted } ?? count)
                #expect(numbers.containsInOrder(wanted) == numbers.contains(wanted))
            }
        }
        #expect([1, 2, 3, 4][2...].orderedIndex(notBefore: { $0 < 0 }) == 2)
    }

    @Test func aChangeBeginsWhenTheOneBeforeItHasEnded() {
        let changes = SerialChanges()
        var steps: [String] = []
        var ends: [SerialChanges.End] = []
        changes.run { end in
            steps.append("first")
            ends.append(end)
        }
        changes.run { end in
            steps.append("second")
            end {
                steps.append("second ended")
                changes.run { end in end { steps.append("fourth") } }
            }
        }
        changes.run { end in end { steps.append("third") } }
        #expect(steps == ["first"])
        #expect(changes.waitingCount == 2)
        ends[0]({ steps.append("first ended") })
        #expect(steps == ["first", "first ended", "second", "second ended", "third", "fourth"])
        #expect(changes.waitingCount == 0)
    }

    @Test func makersOfChangesTakeTurns() {
        let changes = SerialChanges()
        var steps: [String] = []
        var ends: [SerialChanges.End] = []
        changes.run { ends.append($0) }
        for number in 1...3 { changes.run(for: 1) { end in end { steps.append("a\(number)") } } }
        for number in 1...2 { changes.run(for: 2) { end in end { steps.append("b\(number)") } } }
        #expect(changes.waitingCount == 5 && changes.waitingCount(of: 1) == 3 && changes.waitingCount(of: 3) == 0)
        ends[0]({})
        #expect(steps == ["a1", "b1", "a2", "b2", "a3"])
        #expect(changes.waitingCount == 0 && changes.waitingCount(of: 1) == 0)
    }

    /// Each of them ends at once; the stack must not grow with their number.
    @Test func manyChangesMayWait() {
        let changes = SerialChanges()
        var ends: [SerialChanges.End] = []
        var count = 0
        changes.run { ends.append($0) }
        for _ in 0..<20_000 { changes.run { end in end { count += 1 } } }
        ends[0]({})
        #expect(count == 20_000)
    }
}
