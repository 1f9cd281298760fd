import Consensus
import StorePorts

/// The store of a member: instead of rows, it has one number that depends on all entries in their order.
///
/// As in the product, a crash can undo what was applied after the last ``persisted(upTo:)``, and a process that starts repeats
/// everything after the base of its log. The base is a mark, because changes refer to earlier ones, back to the latest mark.
struct StoreModel {
    /// The store after one entry.
    struct State: Equatable {
        /// The entry.
        var index: UInt64 = 0
        /// Depends on this entry and all before it.
        var sum: UInt64 = 0
    }

    /// The present state. After ``reopen(at:)`` behind ``whole``, its sum means nothing.
    private(set) var state = State()
    /// The state after each entry since the last checkpoint.
    private var kept: [State]
    private var durableIndex: UInt64
    /// The files contain this state, although earlier entries are being repeated: a crash came between a checkpoint and the log
    /// that belongs to it.
    private(set) var whole: State?

    /// The state at the latest mark, from which a process may begin.
    private(set) var marked = State()
    /// The changes that this process has applied since the latest mark.
    private var recent: [CellChange.Reference] = []

    /// A store that was copied, or the empty one with which a cell begins.
    init(_ state: State = State(index: 1)) {
        self.state = state
        marked = state
        kept = [state]
        durableIndex = state.index
    }

    /// The first change after an entry to which others may refer.
    func reference(after index: UInt64) -> CellChange.Reference? { recent.first { $0.index > index } }

    /// Applies an entry; returns false if it refers to a change that this process does not know.
    mutating func apply(_ entry: LogEntry) -> Bool {
        var trace = TraceHash()
        trace.fold(state.sum)
        trace.fold(entry.term << 8 | UInt64(entry.kind.rawValue))
        trace.fold(entry.data)
        state = State(index: state.index + 1, sum: trace.value)
        if let whole, whole.index == state.index {
            state = whole
            self.whole = nil
        }
        if state.index == kept[0].index + UInt64(kept.count) { kept.append(state) }
        guard entry.kind == .change else { return true }
        guard StoreMark(entry.data) == nil else {
            recent = []
            if whole == nil { marked = state }
            return true
        }
        guard let change = CellChange(entry.data) else { return true }
        recent.append(CellChange.Reference(index: state.index, number: change.number))
        return change.reference.map { recent.contains($0) } ?? true
    }

    /// What a checkpoint contains that ends at an applied entry. It is a later state while the files are ahead of the log.
    func copy(endingAt index: UInt64) -> State { kept.first { $0.index == index } ?? kept[0] }

    /// Notes that everything up to an entry is on disk.
    mutating func persisted(upTo index: UInt64) { durableIndex = max(durableIndex, index) }

    /// Goes back to a state from which a new process repeats the log; false if the files lack entries before it.
    mutating func reopen(at index: UInt64) -> Bool {
        (whole, recent) = (nil, [])
        kept.removeAll { [durableIndex] in $0.index > durableIndex }
        if let place = kept.firstIndex(where: { $0.index == index }) {
            state = kept[place]
            marked = state
            return true
        }
        guard let first = kept.first, index < first.index else { return false }
        whole = first
        marked = first
        state = State(index: index)
        return true
    }
}
