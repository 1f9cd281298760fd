import CProcess
import Foundation
import Glibc

/// A program in a process group of its own, so that it ends together with what it started, and with this process.
package final class Program: Sendable {
    /// How a program ended, in words.
    typealias End = String

    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    static let missingInterpreter: String = "its interpreter is missing, or its first line ends with CRLF"

    static let ownOutput: [Int32] = [STDOUT_FILENO, STDERR_FILENO]

    private let identifier: pid_t
    /// Nil for a command that is not isolated.
    private let workspace: Workspace?

    /// The name of this host. Foundation would ask the name servers for it.
    package static var hostName: String {
        var name = [CChar](repeating: 0, count: 256)
        _ = gethostname(&name, 255)
        return String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// Starts a program. Its output goes where that of this process goes, and its input is empty.
    ///
    /// - Parameters:
    ///   - command: the program, which is looked for on the `PATH`, and its arguments.
    ///   - environment: all its variables.
    ///   - onEnd: runs once on some thread when the program has ended.
    /// - Throws: ``Failure`` if it cannot be started.
    convenience init(_ command: [String], environment: [String: String], onEnd: @escaping @Sendable (End) -> Void)
        throws
    {
        let identifier = try Self.spawn(command, environment) { files in
            posix_spawn_file_actions_addopen(&files, 0, "/dev/null", O_RDONLY, 0)
        }
        self.init(identifier, workspace: nil, onEnd: onEnd)
    }

    /// Starts a program as the user of a workspace, with a temporary folder that ends with it. `code` is nil for a command.
    convenience init(
        _ command: [String],
        environment: [String: String],
        code: CodeFolder?,
        in workspace: Workspace,
        output: [Int32] = ownOutput,
        onEnd: @escaping @Sendable (End) -> Void
    ) throws {
        let scratch = try workspace.makeScratch()
        let temporary = workspace.sandbox == nil ? scratch : "/tmp"
        var environment = environment
        if code == nil { environment["TMPDIR"] = nil }
        environment.merge(["TMPDIR": temporary, "HOME": temporary]) { given, _ in given }
        let identifier: pid_t
        do {
            identifier =
                try workspace.sandbox?.spawn(
                    command,
                    environment: environment,
                    code: code?.path,
                    scratch: scratch,
                    workspace: workspace.path,
                    output: output
                ) ?? Self.spawn(command, environment, in: code?.path ?? ".", as: workspace.user, output: output)
        } catch {
            busbar_remove_tree(scratch)
            throw error
        }
        self.init(identifier, workspace: workspace) { end in
            busbar_remove_tree(scratch)
            onEnd(end)
        }
    }

    /// Starts a tool of the worker as a user, without variables.
    convenience init(_ command: [String], as user: CodeUser, output: [Int32], onEnd: @escaping @Sendable (End) -> Void)
        throws
    {
        self.init(try Self.spawn(command, [:], in: "/", as: user, output: output), workspace: nil, onEnd: onEnd)
    }

    private init(_ identifier: pid_t, workspace: Workspace?, onEnd: @escaping @Sendable (End) -> Void) {
        (self.identifier, self.workspace) = (identifier, workspace)
        let (watch, isSandboxed) = (ProgramWatch(group: identifier), workspace?.sandbox != nil)
        Thread { onEnd(Self.wait(for: identifier, watch, isSandboxed: isSandboxed)) }.start()
    }

    /// The absolute path of an executable file. A name without a slash is looked for on the `PATH` of `environment`.
    static func find(_ name: String, in environment: [String: String]) -> String? {
        let folders = (environment["PATH"] ?? "/usr/bin:/bin").split(separator: ":")
        let candidates = name.contains("/") ? [name] : folders.map { "\($0)/\(name)" }
        guard let path = candidates.first(where: { access($0, X_OK) == 0 }) else { return nil }
        return path.hasPrefix("/") ? path : "\(FileManager.default.currentDirectoryPath)/\(path)"
    }

    /// Two connected sockets, for the output of a tool.
    static func socketPair(blocks: Bool = true) throws -> (Int32, Int32) {
        var ends: [Int32] = [-1, -1]
        let type: UInt32 = SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | (blocks ? 0 : SOCK_NONBLOCK.rawValue)
        try Workspace.require(socketpair(AF_UNIX, Int32(type), 0, &ends) == 0, "open a pair of sockets")
        return (ends[0], ends[1])
    }

    /// The lines that one read returns.
    static func lines(from file: Int32) -> [String] {
        var bytes: [UInt8] = .init(repeating: 0, count: 4_096)
        var count: Int
        repeat { count = read(file, &bytes, bytes.count) } while count < 0 && errno == EINTR
        return bytes.prefix(max(count, 0)).split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }
    }

    /// Starts a process in a session of its own and without privileges. It inherits `file`.
    static func spawn(
        _ command: [String],
        _ environment: [String: String],
        in folder: String,
        as user: CodeUser,
        network: NetworkNamespace? = nil,
        file: Int32 = -1,
        output: [Int32]
    ) throws -> pid_t {
        let arguments = command.map { strdup($0) }
        let variables = environment.sorted { $0.key < $1.key }.map { strdup("\($0.key)=\($0.value)") }
        defer { for text in arguments + variables { free(text) } }
        let identifier = busbar_spawn_confined(
            arguments + [nil],
            variables + [nil],
            folder,
            user.id,
            user.group,
            network?.files ?? busbar_namespaces(user: -1, network: -1),
            file,
            output
        )
        guard identifier > 0 else {
            let exists = identifier == -ENOENT && access(command[0], F_OK) == 0
            let reason = exists ? missingInterpreter : String(cString: strerror(-identifier))
            throw Failure(description: "cannot start \(command[0]): \(reason)")
        }
        return identifier
    }

    /// Starts a process in a group of its own. `open` sets up its files.
    static func spawn(
        _ command: [String],
        _ environment: [String: String],
        open: (inout posix_spawn_file_actions_t) -> Void
    ) throws -> pid_t {
        var files = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&files)
        defer { posix_spawn_file_actions_destroy(&files) }
        open(&files)
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        // This process handles signals in its own way, which the program must not inherit.
        var signals = sigset_t()
        sigfillset(&signals)
        posix_spawnattr_setsigdefault(&attributes, &signals)
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        posix_spawnattr_setpgroup(&attributes, 0)
        let flags = POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK
        posix_spawnattr_setflags(&attributes, Int16(flags))
        let arguments = command.map { strdup($0) }
        let variables = environment.sorted { $0.key < $1.key }.map { strdup("\($0.key)=\($0.value)") }
        defer { for text in arguments + variables { free(text) } }
        var started: pid_t = 0
        let code = posix_spawnp(&started, command[0], &files, &attributes, arguments + [nil], variables + [nil])
        guard code == 0 else {
            throw Failure(description: "cannot start \(command[0]): \(String(cString: strerror(code)))")
        }
        return started
    }

    /// Waits for the end of a program, and ends what is left of its group.
    private static func wait(for identifier: pid_t, _ watch: ProgramWatch?, isSandboxed: Bool) -> End {
        var information = siginfo_t()
        // The group keeps its number until the program is taken from the table of processes.
        while waitid(P_PID, id_t(identifier), &information, WEXITED | WNOWAIT) != 0, errno == EINTR {}
        Glibc.kill(-identifier, SIGKILL)
        watch?.end()
        let status = status(of: identifier)
        let code = status >> 8 & 0xFF
        // Bubblewrap reports a signal as a shell does.
        let signal = isSandboxed && (129...159).contains(code) ? code - 128 : status & 0x7F
        return signal == 0 ? "exit status \(code)" : "signal: \(String(cString: strsignal(signal)))"
    }

    /// Waits for a process, takes it from the table, and returns how it ended.
    @discardableResult
    static func status(of identifier: pid_t) -> Int32 {
        var status: Int32 = 0
        while waitpid(identifier, &status, 0) < 0, errno == EINTR {}
        return status
    }

    /// Sends a signal to the program and to what it started.
    func signal(_ number: Int32) {
        guard workspace?.sandbox != nil, number != SIGKILL else {
            Glibc.kill(-identifier, number)
            return
        }
        // Bubblewrap itself would end at once, and leave the program no time to handle the signal.
        for process in ProcessTree.members(of: identifier).dropFirst() { Glibc.kill(process, number) }
    }

    /// The most memory that each of the program's present processes has had, added up.
    var peakMegabytes: Int {
        (ProcessTree.members(of: identifier).compactMap(ProcessTree.peakKilobytes).reduce(0, +) + 1_023) / 1_024
    }

    /// Whether a client may use this program's Runtime API.
    func admits(_ peer: RuntimePeer) -> Bool {
        if let workspace, peer.user != workspace.user.id { return false }
        let holds: (pid_t) -> Bool = { ProcessTree.process($0, holdsSocket: peer.inode) }
        guard workspace?.sandbox == nil else { return hasMember(where: holds) }
        // A command may change its user. Of such a process, the kernel may tell only the user.
        let mayHold: (pid_t) -> Bool = {
            ProcessTree.hidesFiles($0) ? ProcessTree.user(of: $0) == peer.user : holds($0)
        }
        return hasMember(where: mayHold) || ProcessTree.members(ofGroup: identifier).contains(where: mayHold)
    }

    /// Looks twice, because the first look may miss a process.
    private func hasMember(where test: (pid_t) -> Bool) -> Bool {
        ProcessTree.members(of: identifier).contains(where: test)
            || ProcessTree.members(of: identifier).contains(where: test)
    }
}

/// Ends a process group when this process is gone, also if that was killed: a shell reads from a pipe that only this process can
/// write to, and so notices.
private struct ProgramWatch: Sendable {
    private static let script = #"read -r _; kill -9 "-$1""#
    private let shell: pid_t
    private let output: Int32

    /// Watches for the group `group`; nil on a host without a shell.
    init?(group: pid_t) {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { return nil }
        // All programs are started by one thread, so that none can get the files before this.
        for file in ends { _ = fcntl(file, F_SETFD, FD_CLOEXEC) }
        let (input, output) = (ends[0], ends[1])
        defer { close(input) }
        let command = ["/bin/sh", "-c", Self.script, "sh", String(group)]
        let shell = try? Program.spawn(command, [:]) { files in
            posix_spawn_file_actions_adddup2(&files, input, 0)
            // Whoever reads the output of this process waits for its end.
            for file: Int32 in 1...2 { posix_spawn_file_actions_addopen(&files, file, "/dev/null", O_WRONLY, 0) }
        }
        guard let shell else {
            close(output)
            return nil
        }
        (self.shell, self.output) = (shell, output)
    }

    /// Ends the shell. The group must still have its number.
    func end() {
        Glibc.kill(shell, SIGKILL)
        Program.status(of: shell)
        close(output)
    }
}
