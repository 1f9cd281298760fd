import Delivery
import EventModel
import Logging
import Router
import SansIO

/// Writes a router's notices to the log, at most ten of a kind in ten seconds, so that no tenant can fill the disk. The next
/// line of the kind tells how many were left out.
final class RouterLog {
    private struct Window {
        var start: Timestamp
        var written = 0
        var heldBack = 0
    }

    /// A target whose account no remote cell takes events for.
    private struct LostTarget {
        /// The time of the latest failure.
        var last: Timestamp
        /// The time from which on a failure leads to a warning.
        var due: Timestamp
    }

    private let log: Logger
    private let clock: any ClockPort
    private var windows: [String: Window] = [:]
    private var lostTargets: [String: LostTarget] = [:]
    /// When recovered targets were last forgotten.
    private var swept: Timestamp
    private static let linesPerWindow = 10
    private static let window = Duration.seconds(10)
    /// The most lost targets; further ones are ignored until some have recovered.
    private static let maximumLostTargets = 1_000
    /// Restarts of a cell, moves of an account and new certificates take less time and need no warning.
    private static let patience = Duration.seconds(120)
    /// A target without a failure for this time has recovered, because the delays between attempts are shorter.
    private static let recoveryTime = Duration.seconds(600)
    /// The time between two warnings about the same target.
    private static let warningTime = Duration.seconds(3_600)

    init(log: Logger, clock: any ClockPort) {
        self.log = log
        self.clock = clock
        swept = clock.now
        clock.turns.onLongTurn = { [weak self] in self?.write($0) }
    }

    /// Writes a notice, unless there were too many of its kind.
    func write(_ notice: RouterNotice) {
        warnOfLostTarget(notice)
        write(notice.kind) { Self.write(notice, to: $0) }
    }

    /// Reports a turn that held up all accounts.
    private func write(_ turn: ShardTurns.Turn) {
        write("longTurn") { log in
            log.notice(
                "a turn took long",
                metadata: [
                    "account": "\(turn.owner.account?.description ?? "none")", "operation": "\(turn.work)",
                    "milliseconds": "\(turn.nanoseconds / 1_000_000)",
                ]
            )
        }
    }

    /// Returns whether the line was written.
    @discardableResult
    private func write(_ kind: String, _ line: (Logger) -> Void) -> Bool {
        let now = clock.now
        var window = windows[kind] ?? Window(start: now)
        if now - window.start >= Self.window || now < window.start {
            window = Window(start: now, heldBack: window.heldBack)
        }
        defer { windows[kind] = window }
        guard window.written < Self.linesPerWindow else {
            window.heldBack += 1
            return false
        }
        var log = log
        if window.heldBack > 0 { log[metadataKey: "heldBack"] = "\(window.heldBack)" }
        window.written += 1
        window.heldBack = 0
        line(log)
        return true
    }

    /// Warns about a target in another account that no cell has taken events for in minutes, because of a mistyped account or a
    /// certificate that does not cover it. Its events would otherwise wait without a sign until they expire.
    private func warnOfLostTarget(_ notice: RouterNotice) {
        guard case .attemptFailed(let target, let rule, let failure, willRetry: true) = notice,
            failure.code == "CROSS_ACCOUNT_INGESTION_FAILED"
        else { return }
        let now = clock.now
        guard var lost = lostTarget(target, at: now) else { return }
        lost.last = now
        if now >= lost.due {
            let isWritten = write("lostTarget") { log in
                log.warning(
                    "events for another account wait: no cell has taken them for minutes",
                    metadata: [
                        "target": "\(target)", "rule": "\(rule)", "failure": "\(failure.message.withoutQuotes)",
                    ]
                )
            }
            if isWritten { lost.due = now + Self.warningTime }
        }
        lostTargets[target] = lost
    }

    /// The state of a failing target; nil when there are too many.
    private func lostTarget(_ target: String, at now: Timestamp) -> LostTarget? {
        let due = now + Self.patience
        // After the clock was set back, the known times do not count.
        if let known = lostTargets[target], known.last <= now {
            let hasRecovered = now - known.last >= Self.recoveryTime
            return hasRecovered ? LostTarget(last: now, due: max(known.due, due)) : known
        }
        if lostTargets.count >= Self.maximumLostTargets, now - swept >= Self.patience || now < swept {
            swept = now
            lostTargets = lostTargets.filter { $0.value.last <= now && now - $0.value.last < Self.recoveryTime }
        }
        guard lostTargets.count < Self.maximumLostTargets else { return nil }
        return LostTarget(last: now, due: due)
    }

    static func write(_ notice: RouterNotice, to log: Logger) {
        switch notice {
        case .unknownBus(let bus, let caller, let eventID):
            log.warning(
                "an event names a bus that does not exist",
                metadata: ["bus": "\(bus)", "caller": "\(caller)", "event": "\(eventID)"]
            )
        case .denied(let bus, let reason):
            log.notice("a policy refused events", metadata: ["bus": "\(bus)", "reason": "\(reason)"])
        case .doubtfulPolicy(let resource, let warning):
            log.warning("a policy is doubtful", metadata: ["resource": "\(resource)", "warning": "\(warning)"])
        case .dropped(let target, let rule, let event, let failure, let reason):
            log.error(
                "a delivery ended without its target and without a dead-letter queue",
                metadata: [
                    "target": "\(target)", "rule": "\(rule)", "sequence": "\(event)", "code": "\(failure.code)",
                    "failure": "\(failure.message.withoutQuotes)", "reason": "\(reason)",
                ]
            )
        case .expired(let target, let rule, let count):
            log.error(
                "deliveries grew too old while their target was down",
                metadata: ["target": "\(target)", "rule": "\(rule)", "count": "\(count)"]
            )
        case .attemptFailed(let target, let rule, let failure, let willRetry):
            log.debug(
                "an attempt failed",
                metadata: [
                    "target": "\(target)", "rule": "\(rule)", "code": "\(failure.code)",
                    "failure": "\(failure.message.withoutQuotes)", "retry": "\(willRetry)",
                ]
            )
        case .heldBack(let target, let rule, let failure, let count):
            log.debug(
                "deliveries wait for capacity on this node",
                metadata: [
                    "target": "\(target)", "rule": "\(rule)", "count": "\(count)",
                    "failure": "\(failure.message.withoutQuotes)",
                ]
            )
        case .storeFailed(let error):
            log.error("the store refused a change", metadata: ["error": "\(error)"])
        case .clockSet(let step):
            log.warning(
                "the clock was set; what waits here keeps its time",
                metadata: ["seconds": "\(step.milliseconds / 1_000)"]
            )
        case .unreadableEvent(let sequence):
            log.error("an intake record cannot be read", metadata: ["sequence": "\(sequence)"])
        case .scheduleRefused(let schedule, let reason):
            log.error("a schedule cannot happen", metadata: ["schedule": "\(schedule)", "reason": "\(reason)"])
        case .service(let notice):
            let level: Logger.Level =
                switch notice.level {
                case .notice: .notice
                case .warning: .warning
                case .error: .error
                }
            log.log(level: level, "\(notice.message)", metadata: notice.fields.mapValues { .string($0) })
        case .overQuota(let excess):
            log.notice("an account has reached a quota", metadata: ["what": "\(excess)"])
        case .loop, .peerRefused, .busPending, .beyondRate, .queueFull, .overflowed: writePeer(notice, to: log)
        }
    }

    /// Writes notices about remote cells.
    private static func writePeer(_ notice: RouterNotice, to log: Logger) {
        switch notice {
        case .loop(let bus, let hops):
            log.warning(
                "an event was not forwarded: it went in a circle or too far",
                metadata: ["bus": "\(bus)", "hops": "\(hops.joined(separator: " "))"]
            )
        case .peerRefused(let peer, let account, let reason):
            log.warning(
                "a node of another cell was refused",
                metadata: ["peer": "\(peer)", "account": "\(account)", "reason": "\(reason)"]
            )
        case .busPending(let bus, let caller):
            log.notice(
                "an event of another cell waits for a bus of an account that is new here",
                metadata: ["bus": "\(bus)", "caller": "\(caller)"]
            )
        case .beyondRate(let account, let peer):
            log.notice(
                "an account sends more from other cells than it may",
                metadata: ["account": "\(account)", "peer": "\(peer)"]
            )
        case .queueFull(let target):
            log.warning("a queue towards another cell is full and refuses events", metadata: ["target": "\(target)"])
        case .overflowed(let target, let rule, let count):
            log.error(
                "a full queue towards another cell pushed deliveries out",
                metadata: ["target": "\(target)", "rule": "\(rule)", "count": "\(count)"]
            )
        default: break
        }
    }
}
