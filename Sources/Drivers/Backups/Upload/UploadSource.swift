import SansIO

/// The numbered, committed changes of a store, and checkpoints with their place among them. All calls block, and fail with a `StoreError`.
///
/// A **stream** is a sequence of changes without a gap, named by a random number. A checkpoint begins one if none is running.
package protocol UploadSource: Sendable {
    /// Makes a checkpoint. `begun` first gets its stream and ``UploadCheckpoint/start``, and changes can be read from then on.
    func checkpoint(begun: (_ stream: UInt64, _ start: UInt64) -> Void) throws -> UploadCheckpoint

    /// Reads the changes after a number: at least one if there is any, and no more than `bytes` otherwise. It works also after the
    /// store has closed.
    ///
    /// - Returns: nil if the stream has ended.
    func changes(of stream: UInt64, after number: UInt64, bytes: Int) throws -> UploadRun?

    /// Continues the stream of an earlier leader, if the log has the same changes under the same numbers.
    func resume(_ stream: UInt64, after tail: UploadRun) throws -> Bool
}

/// Changes with consecutive numbers, and the marks between them.
package struct UploadRun: Equatable, Sendable {
    package var first: UInt64
    package var changes: [[UInt8]]
    /// Whether it has all that were acknowledged when the read began.
    package var isComplete: Bool

    package init(first: UInt64, changes: [[UInt8]], isComplete: Bool) {
        self.first = first
        self.changes = changes
        self.isComplete = isComplete
    }
}

/// The files of a checkpoint, and their place in a stream.
package struct UploadCheckpoint {
    package var stream: UInt64
    /// The files have all changes up to this one.
    package var start: UInt64
    /// They are consistent once the changes up to this one are repeated.
    package var end: UInt64
    package var time: Timestamp
    package var files: () throws -> [CheckpointContent]
    /// Called after the last read. It throws if the store has taken the files away meanwhile.
    package var check: () throws -> Void = {}
    package var release: () -> Void = {}

    package init(
        stream: UInt64,
        start: UInt64,
        end: UInt64,
        time: Timestamp,
        files: @escaping () throws -> [CheckpointContent]
    ) {
        self.stream = stream
        self.start = start
        self.end = end
        self.time = time
        self.files = files
    }
}
