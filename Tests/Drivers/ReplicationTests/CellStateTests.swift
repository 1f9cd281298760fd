import Testing

@testable import Replication

@Suite struct CellStateTests {
    private var state = CellState(entries: ["account/a": "", "account/a/key/k": "on", "setting/s": "1"])

    @Test mutating func aLateEditDoesNotBringBackAReplacedValue() {
        let late = StateEdit(key: "setting/s", value: "2", since: state.revision)
        for value in ["2", "3"] { state.set("setting/s", to: value) }
        #expect(state.apply([late]) == ["setting/s"])
        #expect(state.apply([StateEdit(key: "setting/s", value: "2", since: state.revision)]).isEmpty)
    }

    @Test mutating func aRemovedAccountTakesItsKeysAndGetsNoNewOnes() {
        state.set("account/a", to: nil)
        let stale = state.apply([
            StateEdit(key: "account/a", value: "renamed", isAddition: false, since: 0),
            StateEdit(key: "account/a/key/late", value: "on"),
        ])
        #expect(stale == ["account/a", "account/a/key/late"] && state.entries == ["setting/s": "1"])
    }

    @Test mutating func beyondTheHistoryOnlyRevocationsApply() {
        let keys = (0...CellState.History.capacity).map { "account/\($0)" }
        for value in ["", nil] { state.apply(keys.map { StateEdit(key: $0, value: value) }) }
        let edits = [
            StateEdit(key: "account/0", value: "", since: 0), StateEdit(key: "account/a/key/k", value: nil, since: 0),
        ]
        #expect(state.apply(edits) == ["account/0"] && state.entries["account/a/key/k"] == nil)
    }

    @Test func aProposalNeedsAMajorityForTheSameValue() {
        let (set, remove) = (StateEdit(key: "setting/s", value: "2"), StateEdit(key: "setting/s", value: nil))
        #expect(StateEdit.agreed(among: [[set], [remove], []], memberCount: 3).isEmpty)
        #expect(StateEdit.agreed(among: [[set], [remove], [remove]], memberCount: 3) == [remove])
        #expect(StateEdit.agreed(among: [[set], [set]], memberCount: 4).isEmpty)
    }
}
