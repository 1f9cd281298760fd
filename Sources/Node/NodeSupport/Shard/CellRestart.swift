import Foundation
import Glibc
import Logging
import Replication
import SansIO
import Synchronization
import TLS

/// Replaces the process by a new image of itself, which begins without anything of the former role: a member as a standby, and a node
/// whose `cell.members` have come or gone as what it has become.
///
/// The process keeps its number, so whoever started it notices nothing. All files are closed, and with them the locks go.
package enum CellRestart {
    /// What this image knows of the former ones.
    package static var history: RestartHistory { RestartHistory(ProcessInfo.processInfo.environment[historyVariable]) }

    /// Whether an operator has drained this member. A new image inherits it, and a new process does not.
    package static let isDrained: Atomic<Bool> = Atomic(ProcessInfo.processInfo.environment[drainVariable] == "1")

    private static let drainVariable: String = "BUSBAR_CELL_DRAINED"
    private static let historyVariable: String = "BUSBAR_CELL_RESTARTS"
    private static let turn = NSLock()
    /// A link to the program of this process, also when an upgrade has replaced the file.
    private static let ownProgram = "/proc/self/exe"

    /// The path of the program to start, from what the link names. After an upgrade, that is the new program, because the libraries
    /// beside it are new, too.
    static func program(of target: String?) -> String {
        guard let target else { return ownProgram }
        let mark = " (deleted)"
        return target.hasSuffix(mark) ? String(target.dropLast(mark.count)) : target
    }

    /// Gives the process its usual name in `ps` and `top` again, which is that of the link to its own program after a restart.
    package static func restoreName() {
        guard getenv(historyVariable) != nil, let program = CommandLine.arguments.first else { return }
        let name = (program as NSString).lastPathComponent
        guard let file = FileHandle(forWritingAtPath: "/proc/self/comm") else { return }
        try? file.write(contentsOf: Data(name.utf8.prefix(15)))
    }

    /// Begins anew. Everything that runs ends at once, as in a crash. The new image gets the sockets.
    package static func now(_ reason: RestartReason, keeping sockets: KeptSockets = KeptSockets(), log: Logger) -> Never
    {
        // Two threads may find a reason at the same time. The second one waits here until it ends.
        turn.lock()
        let history = Self.history.next(reason, at: Uptime.system().milliseconds)
        let isChange = if case .changed = reason { true } else { false }
        let message: Logger.Message = isChange ? "the node begins anew" : "the member begins anew as a standby"
        log.log(level: reason.isFailure ? .error : .notice, message, metadata: ["reason": "\(reason)"])
        setenv(historyVariable, history.text, 1)
        setenv(drainVariable, isDrained.load(ordering: .relaxed) && !isChange ? "1" : "0", 1)
        setenv(KeptSockets.variable, sockets.text, 1)
        var kept = sockets.descriptors
        if !isChange {
            if let configuration = LastGoodConfiguration.export() {
                kept.insert(configuration)
            } else {
                log.warning("the last good configuration cannot be kept, so the member reads its files")
            }
        }
        closeFilesAtStart(except: kept)
        resetSignals()
        var arguments = CommandLine.arguments.map { strdup($0) }
        arguments.append(nil)
        execv(program(of: try? FileManager.default.destinationOfSymbolicLink(atPath: ownProgram)), arguments)
        // Nothing is at that path any more.
        execv(ownProgram, arguments)
        let text = String(cString: strerror(errno))
        log.critical("the member cannot begin anew; the process ends", metadata: ["error": "\(text)"])
        _exit(1)
    }

    /// Has the system close all files but the standard ones and the kept ones when the new image starts.
    private static func closeFilesAtStart(except kept: Set<Int32>) {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")) ?? []
        for file in names.compactMap({ Int32($0) }) where file > 2 {
            _ = fcntl(file, F_SETFD, kept.contains(file) ? 0 : FD_CLOEXEC)
        }
    }

    /// A new image inherits what is ignored and blocked.
    private static func resetSignals() {
        for number in [SIGTERM, SIGINT, SIGPIPE, SIGCHLD] { signal(number, SIG_DFL) }
        // One that comes before the new image traps it must not end the process.
        signal(SIGHUP, SIG_IGN)
        var none = sigset_t()
        sigemptyset(&none)
        pthread_sigmask(SIG_SETMASK, &none, nil)
    }
}
