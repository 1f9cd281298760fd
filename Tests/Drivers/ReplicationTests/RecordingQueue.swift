import Replication
import StorePorts

/// A commit queue on which no store waits.
final class RecordingQueue: CommitQueuePort {
    var appliedIndex: UInt64 = 0
    var isFull = false
    var roomBytes = UInt64.max
    private(set) var markIndices: [UInt64] = []

    func marked(_ mark: StoreMark, at index: UInt64) { markIndices.append(index) }
    func accepted(_ number: UInt64, index: UInt64) {}
    func refused(_ number: UInt64, _ error: StoreError) {}
    func refuseOld(_ number: UInt64, at index: UInt64, isMarked: Bool) -> Bool { false }
    func committed(upTo index: UInt64) {}
    func end(_ error: StoreError) {}
}
