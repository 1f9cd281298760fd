import Glibc
import Replication

/// The file that records how far a member's log is committed.
final class CommitRecordFile: CommitRecordPort {
    private let path: String
    private let descriptor: Int32

    /// Opens or creates the file. One that cannot be written is removed, because it would fall behind the store.
    init?(path: String) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            unlink(path)
            return nil
        }
        (self.path, self.descriptor) = (path, descriptor)
    }

    deinit { close(descriptor) }

    func read(count: Int) -> [UInt8]? { try? FilePart.read(path, from: 0, count: count) }

    func write(_ bytes: [UInt8]) -> Bool { pwrite(descriptor, bytes, bytes.count, 0) == bytes.count }

    func remove() { unlink(path) }
}
