import Testing

@testable import Replication

@Suite struct CellStateTests {
    private struct Member {
        var files: [String: String]
        var baseline: StateBaseline

        init(_ state: CellState) {
            files = state.entries
            baseline = StateBaseline(entries: files, revision: state.revision)
        }

        @discardableResult
        mutating func submit(_ changes: [String: String?] = [:], to state: inout CellState) -> [String] {
            for (key, value) in changes { files[key] = value }
            let edits = baseline.edits(in: files, state: state)
            let stale = state.apply(edits)
            for edit in edits { baseline.settle(edit.key, edit.value) }
            _ = baseline.edits(in: files, state: state)
            return stale
        }
    }

    private var state = CellState(entries: ["account/a": "", "account/a/key/k": "on", "setting/s": "1"])
    private var one: Member
    private var other: Member

    init() { (one, other) = (Member(state), Member(state)) }

    @Test mutating func editsOfTwoMembersMerge() {
        one.submit(["account/a/key/k": nil], to: &state)
        other.submit(["setting/s": "2"], to: &state)
        one.submit(to: &state)
        #expect(state.entries == ["account/a": "", "setting/s": "2"] && state.revision == 2)
    }

    @Test mutating func aLateSubmissionDoesNotUndoARevocation() {
        other.files["account/a/key/new"] = "on"
        one.submit(["account/a/key/new": "on"], to: &state)
        one.submit(["account/a/key/new": nil], to: &state)
        _ = other.baseline.edits(in: other.files, state: state)
        #expect(other.submit(to: &state) == ["account/a/key/new"])
        other.submit(to: &state)
        #expect(state.entries["account/a/key/new"] == nil)
    }

    @Test mutating func aDeliberateRollbackApplies() {
        one.submit(["setting/s": "2"], to: &state)
        one.submit(["setting/s": "1"], to: &state)
        #expect(state.entries["setting/s"] == "1")
    }

    @Test mutating func aRemovedAccountTakesItsKeysAndGetsNoNewOnes() {
        other.submit(["account/a/key/early": "on"], to: &state)
        one.submit(["account/a": nil, "account/a/key/k": nil], to: &state)
        let stale = other.submit(["account/a": "renamed", "account/a/key/late": "on"], to: &state)
        #expect(stale == ["account/a", "account/a/key/late"] && state.entries == ["setting/s": "1"])
    }

    @Test mutating func beyondTheHistoryOnlyRevocationsApply() {
        let keys = (0...CellState.History.capacity).map { "account/\($0)" }
        for value in ["", nil] { state.apply(keys.map { StateEdit(key: $0, value: value) }) }
        #expect(other.submit(["account/0": "", "account/a/key/k": nil], to: &state) == ["account/0"])
        #expect(state.entries["account/a/key/k"] == nil)
    }

    @Test func aProposalNeedsAMajorityForTheSameValue() {
        let (set, remove) = (StateEdit(key: "setting/s", value: "2"), StateEdit(key: "setting/s", value: nil))
        #expect(StateEdit.agreed(among: [[set], [remove], []], memberCount: 3).isEmpty)
        #expect(StateEdit.agreed(among: [[set], [remove], [remove]], memberCount: 3) == [remove])
        #expect(StateEdit.agreed(among: [[set], [set]], memberCount: 4).isEmpty)
    }
}
