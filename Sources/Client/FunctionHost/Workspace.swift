import CProcess
import Foundation
import Glibc
import Synchronization

/// The private folder with a worker's deployed code, runtimes and temporary files, and the way its programs are isolated.
package final class Workspace: Sendable {
    static let runtimeName: String = "/runtime"
    static let pythonName: String = "/busbar_runtime.py"
    static let nodeName: String = "/busbar_runtime.cjs"
    static let prefix: String = "busbar-function-"

    let path: String
    let user: CodeUser
    /// Nil with `--no-sandbox`.
    let sandbox: Sandbox?
    /// Locked while this process lives. That keeps other workers and systemd-tmpfiles from removing the folder.
    private let lock: Int32
    private let changes: Mutex<Void> = Mutex(())

    /// Where programs see the runtimes.
    var runtimeFolder: String { sandbox == nil ? path + Self.runtimeName : Sandbox.runtimeFolder }

    /// Creates the folder. `name` is the user who runs the code, or nil for the worker's own, and `variables` are the worker's.
    ///
    /// With nil for `allowed`, the programs run without a sandbox.
    package init(for job: FunctionJob, user name: String?, allowing allowed: AllowedPaths?, variables: [String: String])
        throws
    {
        let user = try CodeUser(name)
        try Self.require(busbar_hide_memory() == 0, "protect the worker's key")
        let sandbox: Sandbox? = try allowed.map { try Self.sandbox(for: job, user, $0, variables) }
        let parent = Self.parent(for: user, isSandboxed: sandbox != nil, variables: variables, say: job.say)
        Self.removeAbandoned(in: parent)
        let path = try Self.makeFolder("\(parent)/\(Self.prefix)")
        (self.path, self.user, self.sandbox) = (path, user, sandbox)
        lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        do { try fill(say: job.say) } catch {
            remove()
            throw error
        }
    }

    deinit { close(lock) }

    private static func sandbox(
        for job: FunctionJob,
        _ user: CodeUser,
        _ allowed: AllowedPaths,
        _ variables: [String: String]
    ) throws -> Sandbox {
        for path in allowed.readable + allowed.writable where CodeUser.resolve(path) == "/" || !user.reaches(path) {
            throw Program.Failure(
                description:
                    "--allow-read and --allow-write take an existing path below / that the code's user can reach, not \(path)"
            )
        }
        let authority: String? = job.environment["AWS_CA_BUNDLE"]
        let view: CodeView? =
            job.command.isEmpty
            ? CodeView(allowing: allowed, authority: authority, user: user, variables: variables) : nil
        do { return try Sandbox(for: job, user: user, view: view) } catch {
            guard job.command.isEmpty else { throw Program.Failure(description: "--isolate: \(error)") }
            throw Program.Failure(
                description: "deployed code needs a sandbox, but \(error). Install bubblewrap, or pass --no-sandbox "
                    + "if whoever deploys the code may read the files of its user, including the worker's key"
            )
        }
    }

    package func remove() { remove(path) }

    func remove(_ folder: String) { try? change { busbar_remove_tree(folder) } }

    /// Runs one change of the code at a time, because a removal misses files that are added meanwhile.
    func change(_ body: () throws -> Void) throws { try changes.withLock { _ in try body() } }

    /// Creates the temporary folder of one process.
    func makeScratch() throws -> String {
        let scratch = try Self.makeFolder(path + "/tmp-")
        try Self.require(user.id == geteuid() || chown(scratch, user.id, user.group) == 0, "share \(scratch)")
        return scratch
    }

    private func fill(say: (String) -> Void) throws {
        try Self.require(flock(lock, LOCK_EX) == 0, "lock \(path)")
        if user.id != geteuid(), busbar_share_folder(lock, user.id) != 0 {
            try Self.require(fchown(lock, 0, user.group) == 0 && fchmod(lock, 0o750) == 0, "share \(path)")
            say("warning: \(path) does not support ACLs, so all users of group \(user.group) can read the code")
        }
        let runtimes = path + Self.runtimeName
        try Self.require(mkdir(runtimes, 0o755) == 0 && chmod(runtimes, 0o755) == 0, "create \(runtimes)")
        let files = [
            (runtimes + Self.pythonName, RuntimeScript.python), (runtimes + Self.nodeName, RuntimeScript.node),
            // Ends Node.js's search for the type of a module.
            (path + "/package.json", "{}"),
        ]
        for (file, text) in files {
            try Data(text.utf8).write(to: URL(fileURLWithPath: file))
            try Self.require(chmod(file, 0o444) == 0, "share \(file)")
        }
    }

    /// Node.js searches all parent folders for modules, so without a sandbox no other user may add anything to them.
    private static func parent(
        for user: CodeUser,
        isSandboxed: Bool,
        variables: [String: String],
        say: (String) -> Void
    )
        -> String
    {
        let wanted = variables["TMPDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
        let homes = variables["HOME"].map { [$0 + "/.cache", $0] } ?? []
        let found = ([wanted, "/var/cache"] + homes).first {
            access($0, W_OK) == 0 && user.reaches($0) && CodeUser.isProtected($0, allowsSticky: isSandboxed)
        }
        if found == nil {
            say(
                "warning: other users may be able to plant modules in or above \(wanted). Set TMPDIR to a private folder"
            )
        } else if let found, found != wanted {
            say("using \(found), because \(wanted) is inaccessible, or other users can write in or above it")
        }
        return CodeUser.resolve(found ?? wanted) ?? wanted
    }

    private static func makeFolder(_ prefix: String) throws -> String {
        var template = Array("\(prefix)XXXXXX".utf8CString)
        try require(mkdtemp(&template) != nil, "create a folder \(prefix)*")
        return String(decoding: template.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
    }

    /// Removes the folders of this user's workers that were killed. An empty one may not be locked yet.
    private static func removeAbandoned(in parent: String) {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? [] where name.hasPrefix(prefix) {
            let path = "\(parent)/\(name)"
            let folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
            guard folder >= 0 else { continue }
            defer { close(folder) }
            var status = stat()
            guard fstat(folder, &status) == 0, status.st_uid == geteuid(),
                [runtimeName, pythonName].contains(where: { access(path + $0, F_OK) == 0 }),
                flock(folder, LOCK_EX | LOCK_NB) == 0
            else { continue }
            busbar_remove_tree(path)
        }
    }

    static func require(_ succeeded: Bool, _ step: @autoclosure () -> String) throws {
        guard !succeeded else { return }
        let reason = String(cString: strerror(errno))
        throw Program.Failure(description: "cannot \(step()): \(reason)")
    }
}
