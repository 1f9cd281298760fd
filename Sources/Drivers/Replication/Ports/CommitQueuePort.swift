import StorePorts

/// Where the leader's store waits for its changes to be committed. The store numbers its submissions.
package protocol CommitQueuePort: AnyObject {
    /// Everything up to this entry is in the store's files.
    var appliedIndex: UInt64 { get }
    /// Whether too few members have disk space.
    var isFull: Bool { get set }
    /// The free bytes on the disks of a majority.
    var roomBytes: UInt64 { get set }

    /// A mark is in the log, in front of the submission that is accepted next.
    func marked(_ mark: StoreMark, at index: UInt64)
    /// A submission is in the log, and its last change has this index.
    func accepted(_ number: UInt64, index: UInt64)
    func refused(_ number: UInt64, _ error: StoreError)
    /// Refuses a submission whose references standbys could not resolve at `index`, or behind a new mark. Returns whether it did.
    func refuseOld(_ number: UInt64, at index: UInt64, isMarked: Bool) -> Bool
    func committed(upTo index: UInt64)
    /// Fails all waiting and later submissions.
    func end(_ error: StoreError)
}
