import EventModel
import Foundation
import Glibc

/// Runs a `credential_process`. It shares this process's terminal, so that it can prompt.
struct CredentialProcess {
    private static let timeoutSeconds: Int = 60
    private static let maximumBytes: Int = 64 << 10

    /// What messages call the program.
    let title: String

    /// Blocks until the program has ended. It gets this process's variables, and `overrides`.
    func run(_ command: [String], setting overrides: [String: String] = [:]) throws(CredentialFailure) -> FetchedKey {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw failure("cannot be started: \(String(cString: strerror(errno)))") }
        defer { for end in ends { close(end) } }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        let output = try collect(ends[0], of: try spawn(command, setting: overrides, output: ends[1]))
        guard let object = (try? JSONValue(parsing: output))?.object, object["Version"]?.integer == 1,
            let key = FetchedKey(field: { name in object[name].flatMap { $0.isNull ? nil : $0.string ?? "" } })
        else {
            throw failure(
                "must print JSON with Version 1, AccessKeyId and SecretAccessKey, and any Expiration as a time with its zone, such as 2030-01-01T00:00:00Z"
            )
        }
        return key
    }

    private func spawn(_ command: [String], setting overrides: [String: String], output: Int32)
        throws(CredentialFailure) -> pid_t
    {
        var files = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&files)
        defer { posix_spawn_file_actions_destroy(&files) }
        posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO)
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        // The calling thread may block or ignore signals, which the program must not inherit.
        var signals = sigset_t()
        sigfillset(&signals)
        posix_spawnattr_setsigdefault(&attributes, &signals)
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK))
        let arguments = command.map { strdup($0) }
        let variables = ProcessInfo.processInfo.environment.merging(overrides) { $1 }.map {
            strdup("\($0.key)=\($0.value)")
        }
        defer { for text in arguments + variables { free(text) } }
        var process: pid_t = 0
        let code = posix_spawnp(&process, command[0], &files, &attributes, arguments + [nil], variables + [nil])
        guard code == 0 else { throw failure("\(command[0]) cannot be started: \(String(cString: strerror(code)))") }
        return process
    }

    /// Reads until the program ends, not until the pipe does: an agent that it has started may keep that open.
    private func collect(_ pipe: Int32, of process: pid_t) throws(CredentialFailure) -> [UInt8] {
        let deadline = ContinuousClock.now + .seconds(Self.timeoutSeconds)
        var (output, buffer) = ([UInt8](), [UInt8](repeating: 0, count: Self.maximumBytes))
        var status: Int32 = 0
        while output.count <= Self.maximumBytes, ContinuousClock.now < deadline {
            let hasEnded = waitpid(process, &status, WNOHANG) != 0
            var file = pollfd(fd: pipe, events: Int16(POLLIN), revents: 0)
            if poll(&file, 1, hasEnded ? 0 : 20) > 0 {
                let count = read(pipe, &buffer, Self.maximumBytes)
                output += buffer.prefix(max(0, count))
            }
            guard hasEnded else { continue }
            guard status != 0 else { return output }
            throw failure(status & 0x7F == 0 ? "exited with status \(status >> 8 & 0xFF)" : "was killed")
        }
        kill(process, SIGKILL)
        while waitpid(process, &status, 0) < 0, errno == EINTR {}
        throw failure("did not end within \(Self.timeoutSeconds) s and \(Self.maximumBytes) bytes of output")
    }

    private func failure(_ text: String) -> CredentialFailure { CredentialFailure("\(title) \(text)") }
}
