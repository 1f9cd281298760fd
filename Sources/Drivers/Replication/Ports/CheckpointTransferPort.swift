import SansIO
import StorePorts

/// Copies a checkpoint from another member to where ``StandbyPort`` installs it from.
package protocol CheckpointTransferPort: AnyObject {
    /// Completes with the last entry of the checkpoint. The other member keeps the log behind it until ``release()``.
    func start(
        from peer: PeerAddress,
        notBefore index: UInt64,
        completion: @escaping (Result<UInt64, StoreError>) -> Void
    )
    func release()
    /// Completes with whether the rest of the checkpoint fits on the disk.
    func checkRoom(completion: @escaping (Bool) -> Void)
}
