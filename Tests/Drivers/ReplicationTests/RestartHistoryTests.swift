import Testing

@testable import Replication

/// How long a member waits that begins anew again and again.
@Suite("RestartHistoryTests")
struct RestartHistoryTests {
    private typealias History = RestartHistory

    @Test func theFirstRestartDoesNotWait() {
        let history = History().next(.lostRole, at: 5_000_000)
        #expect(history.pause == .zero)
        #expect(!history.needsRoom)
    }

    @Test func changesOfRolesDoNotWait() {
        var history = History()
        for turn in 0..<10 {
            history = History(history.next(turn % 2 == 0 ? .handedOver : .lostRole, at: 5_000_000 + Int64(turn)).text)
            #expect(history.pause == .zero)
        }
    }

    @Test func failuresInARowWaitLongerEachTime() {
        var history = History()
        var pauses: [Duration] = []
        for turn in 0..<10 {
            history = History(history.next(.failed("the disk"), at: 5_000_000 + Int64(turn) * 40_000).text)
            pauses.append(history.pause)
        }
        #expect(pauses == [0, 1, 2, 4, 8, 16, 30, 30, 30, 30].map { .seconds($0) })
        #expect(history.next(.lostRole, at: 9_000_000).pause == .zero, "it has run for long since")
    }

    @Test func aFullDiskIsRemembered() {
        let history = History(History().next(.full("no space"), at: 1).text)
        #expect(history.needsRoom)
        #expect(!history.next(.lostRole, at: 2).needsRoom)
    }

    @Test(arguments: [nil, "", "x", "1 2", "1 2 3 4", "-5 x 1"]) func otherTextsAreNoHistory(_ text: String?) {
        #expect(History(text) == History())
    }
}
