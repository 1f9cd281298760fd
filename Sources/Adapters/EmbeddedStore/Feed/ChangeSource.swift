import StorePorts

/// The numbered, committed changes of a store, and checkpoints with their place among them. All calls block.
///
/// A **stream** is a sequence of changes without a gap, named by a random number. A checkpoint begins one if none is running. One
/// thread may read changes while another makes or reads a checkpoint, and should: nothing is kept for long.
package protocol ChangeSource: Sendable {
    /// Makes a checkpoint. It belongs to the running stream unless that has a gap.
    ///
    /// It reads the whole store, which may take longer than changes are kept. So `begun` gets the stream and the checkpoint's
    /// ``SourceCheckpoint/start`` first, and another thread can read changes from then on.
    ///
    /// - Throws: `full` when disk space is short, `corrupt` when the store is, `closed` when it closes, `conflict` after a purge.
    func checkpoint(begun: (_ stream: UInt64, _ start: UInt64) -> Void) throws(StoreError) -> SourceCheckpoint

    /// Reads the changes after a number: at least one if there is any, and no more than `bytes` otherwise. Those up to the number may be
    /// forgotten. A new stream begins after ``SourceCheckpoint/start``.
    ///
    /// - Returns: nil for a **gap**: the stream has ended, and the next checkpoint begins another.
    func changes(of stream: UInt64, after number: UInt64, bytes: Int) throws(StoreError) -> ChangeRun?

    /// Continues the stream of an earlier leader or process, given the last changes that it has uploaded.
    ///
    /// - Returns: false unless the log of the cell has the same changes under the same numbers. So neither a single node nor a cell that
    ///   was restored or formed anew continues a stream.
    func resume(_ stream: UInt64, after tail: ChangeRun) throws(StoreError) -> Bool
}

extension ChangeSource {
    /// Makes a checkpoint for a caller that need not read changes meanwhile, or that reads the running stream already.
    package func checkpoint() throws(StoreError) -> SourceCheckpoint { try checkpoint { _, _ in } }
}

/// A checkpoint and its stream.
package struct SourceCheckpoint: Sendable {
    package var stream: UInt64
    /// The folder, its manifest, and its place in the stream.
    package var files: LinkedCheckpoint

    /// The number before the checkpoint's mark.
    package var start: UInt64 { files.place.mark.index - 1 }
}

extension ChangeRun {
    /// A change without any effect. It stands for an entry of a cell's log that is no change.
    public static let filler: [UInt8] = RowChanges().bytes
}
