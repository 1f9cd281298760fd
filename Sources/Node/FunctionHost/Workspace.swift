import CProcess
import Foundation
import Glibc
import Synchronization

/// The private folder in which a worker keeps deployed code and its runtimes, and the user who runs them.
package final class Workspace: Sendable {
    private static let prefix: String = "busbar-function-"
    private static let pythonName: String = "/busbar_runtime.py"

    let path: String
    let user: uid_t
    let group: gid_t
    /// Locked while this process lives. That keeps other workers and systemd-tmpfiles from removing the folder.
    private let lock: Int32
    private let changes: Mutex<Void> = Mutex(())

    var pythonRuntime: String { path + Self.pythonName }
    var nodeRuntime: String { path + "/busbar_runtime.cjs" }

    /// Creates the folder in `parent`. `name` is the user who runs the code; nil for the user of this process.
    package init(in parent: String, user name: String?) throws {
        (user, group) = try name.map(Self.identity) ?? (geteuid(), getegid())
        try Self.require(busbar_hide_memory() == 0, "protect the worker's key")
        let parent = URL(fileURLWithPath: parent).path
        Self.removeAbandoned(in: parent)
        var template = Array("\(parent)/\(Self.prefix)XXXXXX".utf8CString)
        try Self.require(mkdtemp(&template) != nil, "create a folder in \(parent)")
        path = String(decoding: template.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
        lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        do { try fill() } catch {
            remove()
            throw error
        }
    }

    deinit { close(lock) }

    package func remove() { remove(path) }

    func remove(_ folder: String) { try? change { try FileManager.default.removeItem(atPath: folder) } }

    /// Runs one change of the files at a time, because a removal gives up if they change meanwhile.
    func change(_ body: () throws -> Void) throws { try changes.withLock { _ in try body() } }

    private func fill() throws {
        try Self.require(flock(lock, LOCK_EX) == 0, "lock \(path)")
        if user != geteuid() {
            try Self.require(fchown(lock, 0, group) == 0 && fchmod(lock, 0o750) == 0, "share \(path)")
        }
        for (file, text) in [(pythonRuntime, RuntimeScript.python), (nodeRuntime, RuntimeScript.node)] {
            try Data(text.utf8).write(to: URL(fileURLWithPath: file))
            try Self.require(chmod(file, 0o444) == 0, "share \(file)")
        }
    }

    private static func identity(of name: String) throws -> (uid_t, gid_t) {
        guard let entry = getpwnam(name)?.pointee else {
            throw Program.Failure(description: "--user: there is no user \(name)")
        }
        guard geteuid() == 0 else { throw Program.Failure(description: "--user needs a worker that runs as root") }
        return (entry.pw_uid, entry.pw_gid)
    }

    /// Removes the folders of this user's workers that were killed. One without a runtime may not be locked yet.
    private static func removeAbandoned(in parent: String) {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? [] where name.hasPrefix(prefix) {
            let path = "\(parent)/\(name)"
            let folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
            guard folder >= 0 else { continue }
            defer { close(folder) }
            var status = stat()
            guard fstat(folder, &status) == 0, status.st_uid == geteuid(), access(path + pythonName, F_OK) == 0,
                flock(folder, LOCK_EX | LOCK_NB) == 0
            else { continue }
            try? FileManager.default.removeItem(atPath: path)
        }
    }

    private static func require(_ succeeded: Bool, _ step: @autoclosure () -> String) throws {
        guard !succeeded else { return }
        let reason = String(cString: strerror(errno))
        throw Program.Failure(description: "cannot \(step()): \(reason)")
    }
}
