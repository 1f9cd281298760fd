import Backups
import CProcess
import Foundation
import NodeSettings

/// The temporary directory of a rehearsal. It has the cell's keys, so it must not outlast the command.
final class RehearsalDirectory {
    let path: String
    /// Tells later rehearsals that the directory is in use.
    private let lock: FileHandle
    private let interruption: Interruption

    private static let prefix: String = "busbar-rehearsal-"
    private static let lockName: String = "rehearsal.lock"

    /// It first removes what rehearsals of this user have left when they were killed.
    init(in given: String?) throws {
        // /tmp is often in memory.
        let place: String = given ?? ProcessInfo.processInfo.environment["TMPDIR"] ?? "/var/tmp"
        let parent: String = URL(fileURLWithPath: place).standardizedFileURL.path
        let path: String = "\(parent)/\(Self.prefix)\(UUID().uuidString)"
        guard mkdir(path, 0o700) == 0 else { throw Self.failure(path) }
        // The file gets its name only once it is locked.
        let descriptor: Int32 = open("\(path)/new", O_RDONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0, flock(descriptor, LOCK_EX) == 0, rename("\(path)/new", "\(path)/\(Self.lockName)") == 0
        else {
            throw Self.failure(path)
        }
        self.path = path
        lock = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        interruption = Interruption {
            // The command may still be writing there, and cannot once the directory has another name.
            let ended: String = path + "-ended"
            busbar_remove_tree(rename(path, ended) == 0 ? ended : path)
        }
        for name in try FileManager.default.contentsOfDirectory(atPath: parent) where name.hasPrefix(Self.prefix) {
            Self.removeIfAbandoned("\(parent)/\(name)")
        }
    }

    deinit { remove() }

    func remove() { busbar_remove_tree(path) }

    private static func removeIfAbandoned(_ path: String) {
        var status: stat = stat()
        guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, status.st_uid == geteuid() else { return }
        let descriptor: Int32 = open("\(path)/\(lockName)", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        if flock(descriptor, LOCK_EX | LOCK_NB) == 0 { busbar_remove_tree(path) }
    }

    private static func failure(_ path: String) -> RecoveryFailure {
        RecoveryFailure("\(path) cannot be created: \(String(cString: strerror(errno))); choose a place with --scratch")
    }
}
