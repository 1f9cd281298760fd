import Backups
import Foundation

/// Lets one command at a time work on a restored directory, and lets `promote` ask `restore --follow` to end.
///
/// Both are locks on files, so nothing remains of a command that is killed.
package final class PromotionLock: Sendable {
    private let descriptor: Int32

    private static let workName: String = "restore.lock"
    private static let requestName: String = "promote.lock"

    /// Nil if another process has the lock.
    private init?(_ path: String, _ mode: Int32) throws(PromotionFailure) {
        let opened = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard opened >= 0 else {
            throw PromotionFailure("\(path) cannot be opened: \(String(cString: strerror(errno)))")
        }
        guard flock(opened, mode | LOCK_NB) == 0 else {
            close(opened)
            return nil
        }
        descriptor = opened
    }

    deinit {
        flock(descriptor, LOCK_UN)
        close(descriptor)
    }

    /// What a restore keeps until it ends; nil while another restore or a promotion has it.
    package static func work(in data: String) throws(PromotionFailure) -> PromotionLock? {
        try PromotionLock("\(data)/\(workName)", LOCK_EX)
    }

    /// What `promote` keeps while it waits for ``work(in:)``; nil while another process has it.
    package static func request(in data: String) throws(PromotionFailure) -> PromotionLock? {
        try PromotionLock("\(data)/\(requestName)", LOCK_EX)
    }

    /// Keeps a node from opening the store; nil while one has it open.
    package static func store(in data: String) throws(PromotionFailure) -> PromotionLock? {
        try PromotionLock("\(data)/lock", LOCK_EX)
    }

    /// Keeps the member of a cell from starting, but lets its log be read; nil while it runs.
    package static func member(in data: String) throws(PromotionFailure) -> PromotionLock? {
        try PromotionLock("\(data)/cell/lock", LOCK_SH)
    }

    /// Whether a node has used a directory, and does not do so now. It creates no file there.
    package static func isStopped(_ data: String) -> Bool {
        let file: Int32 = open("\(data)/lock", O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 else { return false }
        defer { close(file) }
        return flock(file, LOCK_SH | LOCK_NB) == 0
    }

    /// Whether a promotion waits. A follower then polls once more, closes the store, and ends.
    package static func isRequested(in data: String) -> Bool {
        do { return try PromotionLock("\(data)/\(requestName)", LOCK_SH) == nil } catch { return false }
    }
}
