import Foundation
import Glibc

// Shared with a signal handler.
private nonisolated(unsafe) var runningNode: sig_atomic_t = 0
private nonisolated(unsafe) var stopSignal: sig_atomic_t = 0

/// Runs the node as a child process, and restarts it whenever it exits.
///
/// Kubernetes takes a pod out of its Services while any of its containers is down. Under a supervisor, the container of a crashing cell
/// stays up, so the other cells of the pod remain reachable.
enum Supervisor {
    private static let variable: String = "BUSBAR_SUPERVISE"
    private static let delaySeconds: UInt32 = 2

    /// Supervises until SIGTERM or SIGINT and then exits like the node, if the environment asks for it. Otherwise returns.
    static func runIfRequested() throws(Failure) {
        switch ProcessInfo.processInfo.environment[variable] {
        case nil, "", "0": return
        case "1": break
        default: throw Failure()
        }
        for number in [SIGTERM, SIGINT, SIGHUP] {
            signal(number) { number in
                if number != SIGHUP { stopSignal = number }
                if runningNode > 0 { kill(runningNode, number) }
            }
        }
        while stopSignal == 0 {
            let (status, outcome) = runNode()
            if stopSignal != 0 { exit(status) }
            StandardStreams.say("busbar: the node \(outcome); restarting it in \(delaySeconds) s")
            sleep(delaySeconds)
        }
        exit(0)
    }

    struct Failure: Error, CustomStringConvertible {
        var description: String { "\(Supervisor.variable) must be 0 or 1" }
    }

    /// Returns the exit status as a shell reports it, and in words.
    private static func runNode() -> (status: Int32, outcome: String) {
        let arguments = CommandLine.arguments.map { strdup($0) } + [nil]
        let inherited = ProcessInfo.processInfo.environment.filter { $0.key != variable }
        let environment = inherited.map { strdup("\($0.key)=\($0.value)") } + [nil]
        defer { for text in arguments + environment { free(text) } }
        // Threads of the concurrency pool block signals, and a child would inherit that.
        var (attributes, none) = (posix_spawnattr_t(), sigset_t())
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        sigemptyset(&none)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK))
        var node: pid_t = 0
        let program = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
        let path = access(program, X_OK) == 0 ? program : "/proc/self/exe"
        let error = posix_spawn(&node, path, nil, &attributes, arguments, environment)
        guard error == 0 else { return (1, "did not start: \(String(cString: strerror(error)))") }
        runningNode = node
        defer { runningNode = 0 }
        if stopSignal != 0 { kill(node, stopSignal) }
        var status: Int32 = 0
        // The first process of a container also reaps orphans.
        while true {
            let ended = waitpid(-1, &status, 0)
            if ended == node { break }
            if ended < 0 && errno != EINTR { return (1, "is gone") }
        }
        let (number, code) = (status & 0x7F, status >> 8 & 0xFF)
        return number == 0 ? (code, "exited with status \(code)") : (128 + number, "was killed by signal \(number)")
    }
}
