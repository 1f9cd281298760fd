import Foundation
import Glibc
import Logging
import SansIO
import TLS

/// Replaces the process by a new image of itself, which begins without anything of the former role: a member as a standby, and a node
/// whose `cell.members` have come or gone as what it has become.
///
/// The process keeps its number, so whoever started it notices nothing. All files are closed, and with them the locks go.
package enum CellRestart {
    /// Why a member begins anew.
    enum Reason: Sendable, Equatable, CustomStringConvertible {
        /// Another member is active, or none is any more.
        case lostRole
        /// The operator wants another member to be active.
        case handedOver
        /// A lone node becomes a member, or the last member a lone node.
        case changed(CellChange)
        /// The member got a checkpoint.
        case replaced
        /// The member got a checkpoint that it does not need any more.
        case caughtUp
        /// The disk is full.
        case full(String)
        case failed(String)

        var description: String {
            switch self {
            case .lostRole: "this member is not active any more"
            case .handedOver: "another member took over"
            case .changed(let change): "\(change)"
            case .replaced: "this member got a checkpoint"
            case .caughtUp: "this member needs no checkpoint any more"
            case .full(let text): "the disk is full: \(text)"
            case .failed(let text): text
            }
        }

        fileprivate var message: Logger.Message {
            if case .changed = self { "the node begins anew" } else { "the member begins anew as a standby" }
        }

        fileprivate var isFailure: Bool {
            switch self {
            case .lostRole, .handedOver, .changed, .replaced, .caughtUp: false
            case .full, .failed: true
            }
        }
    }

    /// What the new image knows of the former ones, from its environment.
    struct History: Equatable {
        static let variable = "BUSBAR_CELL_RESTARTS"

        /// How many times in a row the member failed after a short time.
        var failures = 0
        /// When it failed last, in milliseconds since the start of the machine.
        var time: Int64 = 0
        /// Whether the new image must wait until the disk has room.
        var needsRoom = false

        /// A member that has run for longer than this begins a new count.
        private static let calm: Int64 = 120_000

        init() {}

        init(_ text: String?) {
            let parts = (text ?? "").split(separator: " ").compactMap { Int64($0) }
            guard parts.count == 3 else { return }
            (failures, time, needsRoom) = (Int(clamping: parts[0]), parts[1], parts[2] != 0)
        }

        var text: String { "\(failures) \(time) \(needsRoom ? 1 : 0)" }

        /// The history with one more restart.
        func next(_ reason: Reason, at now: Int64) -> History {
            var next = History()
            let isSoon = now >= time && now - time < Self.calm
            next.failures = min((isSoon ? failures : 0) + (reason.isFailure ? 1 : 0), 100)
            next.time = reason.isFailure ? now : time
            if case .full = reason { next.needsRoom = true }
            return next
        }

        /// How long the new image waits before it takes part: not after a single failure, and up to 30 s after many.
        var pause: Duration { failures < 2 ? .zero : .seconds(min(30, 1 << min(failures - 2, 5))) }

        static var own: History { History(ProcessInfo.processInfo.environment[variable]) }
    }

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
        guard getenv(History.variable) != nil, let program = CommandLine.arguments.first else { return }
        let name = (program as NSString).lastPathComponent
        guard let file = FileHandle(forWritingAtPath: "/proc/self/comm") else { return }
        try? file.write(contentsOf: Data(name.utf8.prefix(15)))
    }

    /// Begins anew. Everything that runs ends at once, as in a crash. The new image gets the sockets.
    static func now(_ reason: Reason, keeping sockets: KeptSockets = KeptSockets(), log: Logger) -> Never {
        // Two threads may find a reason at the same time. The second one waits here until it ends.
        turn.lock()
        let history = History.own.next(reason, at: Uptime.system().milliseconds)
        log.log(level: reason.isFailure ? .error : .notice, reason.message, metadata: ["reason": "\(reason)"])
        setenv(History.variable, history.text, 1)
        setenv(KeptSockets.variable, sockets.text, 1)
        closeFilesAtStart(except: sockets.descriptors)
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
