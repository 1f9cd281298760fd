import Foundation

/// Runs a program to its end.
///
/// Foundation's `waitUntilExit()` waits for a helper thread to see a socket close, and reading a pipe waits for its last writer.
/// Any process that inherited either descriptor blocks the caller, and with it one of the few threads that run tests. This
/// type uses `waitpid` and a file, so it depends on the child alone.
package enum Subprocess {
    package struct Result: Sendable {
        /// The exit status, or 128 plus the number of the signal that ended the program.
        package let status: Int32
        /// Standard output and standard error.
        package let output: String
    }

    /// Runs `words[0]`, which is a path or a name on the `PATH`, with empty input.
    package static func run(_ words: [String], in directory: String = ".") throws -> Result {
        let log = FileManager.default.temporaryDirectory.appendingPathComponent("busbar-output-\(UUID().uuidString)")
        defer { unlink(log.path) }
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, log.path, O_WRONLY | O_CREAT | O_EXCL, 0o600)
        posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO)
        // The child must not keep the sockets and file locks of other tests open.
        for name in try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd") {
            if let file = Int32(name), file > STDERR_FILENO { posix_spawn_file_actions_addclose(&actions, file) }
        }
        let command = ["env", "--default-signal", "--chdir", directory] + words
        let arguments: [UnsafeMutablePointer<CChar>?] = command.map { strdup($0) } + [nil]
        defer { for argument in arguments { free(argument) } }
        var child: pid_t = 0
        let code = posix_spawn(&child, "/usr/bin/env", &actions, nil, arguments, environ)
        guard code == 0 else { throw POSIXError(POSIXErrorCode(rawValue: code) ?? .EIO) }
        var status: Int32 = 0
        while waitpid(child, &status, 0) < 0 {
            guard errno == EINTR else { throw POSIXError(.ECHILD) }
        }
        let signal = status & 0x7F
        let output = String(decoding: try Data(contentsOf: log), as: UTF8.self)
        return Result(status: signal == 0 ? status >> 8 : 128 + signal, output: output)
    }
}
