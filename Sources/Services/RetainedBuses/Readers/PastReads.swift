import EventModel
import Router
import SansIO

/// Lets each account read the past one chunk at a time, so that its memory and its load on the store do not grow with its subscribers.
final class PastReads {
    /// The sizes of a chunk. A subscriber's grows while it uses all of it.
    static let chunkBytes: ClosedRange<Int> = (32 << 10)...(512 << 10)

    private var lines: [AccountID: SerialChanges] = [:]

    /// Runs `read` after the earlier reads of an account. It must call its argument once, when it no longer has the chunk.
    func run(for account: AccountID, _ read: @escaping (_ release: @escaping () -> Void) -> Void) {
        let line: SerialChanges = lines[account] ?? SerialChanges()
        lines[account] = line
        line.run { [weak self] end in
            read {
                if line.waitingCount == 0 { self?.lines[account] = nil }
                end {}
            }
        }
    }
}
