import EmbeddedStore
import SansIO
import StorePorts
import Synchronization

/// The log of a cell that commits every change at once.
final class ReplicatedLog: Sendable {
    private let state = Mutex<(entries: [[UInt8]], queue: CommitQueue?)>(([], nil))

    var entries: [[UInt8]] { state.withLock { $0.entries } }

    func makeQueue() -> CommitQueue {
        let queue = CommitQueue(appliedIndex: 0) { [unowned self] changes, number in
            state.withLock { state in
                state.entries += changes
                state.queue?.accepted(number, index: UInt64(state.entries.count))
                state.queue?.committed(upTo: UInt64(state.entries.count))
            }
        }
        // A leader begins with a mark. Without it, the store writes only the first format, which has no archives.
        let mark = StoreMark(time: .zero, format: StoreMark.newestFormat)
        state.withLock { $0 = ([mark.entry], queue) }
        queue.marked(mark, at: 1)
        return queue
    }
}
