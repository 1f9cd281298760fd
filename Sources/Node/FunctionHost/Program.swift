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

    private let identifier: pid_t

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
        self.init(identifier, onEnd: onEnd)
    }

    /// Starts deployed code in its folder, as the user of its workspace. `address` is that of its Runtime API.
    convenience init(_ launch: Launch, address: String, onEnd: @escaping @Sendable (End) -> Void) throws {
        var environment = launch.environment
        environment["AWS_LAMBDA_RUNTIME_API"] = address
        let arguments = launch.command.map { strdup($0) }
        let variables = environment.sorted { $0.key < $1.key }.map { strdup("\($0.key)=\($0.value)") }
        defer { for text in arguments + variables { free(text) } }
        let (user, group) = (launch.workspace.user, launch.workspace.group)
        let identifier = busbar_spawn_confined(arguments + [nil], variables + [nil], launch.folder.path, user, group)
        guard identifier > 0 else {
            var reason = String(cString: strerror(-identifier))
            if identifier == -ENOENT, access(launch.command[0], F_OK) == 0 {
                reason = "its interpreter is missing, or its first line ends with CRLF"
            }
            throw Failure(description: "cannot start \(launch.command[0]): \(reason)")
        }
        self.init(identifier, onEnd: onEnd)
    }

    private init(_ identifier: pid_t, onEnd: @escaping @Sendable (End) -> Void) {
        self.identifier = identifier
        let watch = ProgramWatch(group: identifier)
        Thread { onEnd(Self.wait(for: identifier, watch)) }.start()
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
    private static func wait(for identifier: pid_t, _ watch: ProgramWatch?) -> End {
        var information = siginfo_t()
        // The group keeps its number until the program is taken from the table of processes.
        while waitid(P_PID, id_t(identifier), &information, WEXITED | WNOWAIT) != 0, errno == EINTR {}
        Glibc.kill(-identifier, SIGKILL)
        watch?.end()
        let status = status(of: identifier)
        let signal = status & 0x7F
        return signal == 0 ? "exit status \(status >> 8 & 0xFF)" : "signal: \(String(cString: strsignal(signal)))"
    }

    /// Waits for a process, takes it from the table, and returns how it ended.
    @discardableResult
    static func status(of identifier: pid_t) -> Int32 {
        var status: Int32 = 0
        while waitpid(identifier, &status, 0) < 0, errno == EINTR {}
        return status
    }

    /// Sends a signal to the program and to what it started.
    func signal(_ number: Int32) { Glibc.kill(-identifier, number) }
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
