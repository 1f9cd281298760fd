import EventModel
import Queues
import Router
import SansIO

/// Tells tenants of the messages that have expired in their queues. What is owed is in memory, and lapses after a day.
final class ExpiryNotices {
    private struct Subject: Hashable {
        let queue: QueueKey
        let kind: NoticeKind
    }

    private struct Tally {
        /// The messages of which no notice has told.
        var count: UInt64 = 0
        var latest: Timestamp
        var sentAt: Timestamp?
        var hasLapsed: Bool = false
    }

    private unowned let monitor: HealthMonitor
    private var tallies: [Subject: Tally] = [:]
    /// The keys of ``tallies``, in the order of their creation.
    private var subjects: [Subject] = []
    private var isScheduled: Bool = false

    init(_ monitor: HealthMonitor) { self.monitor = monitor }

    func note(_ count: UInt64, in queue: QueueKey, areKept: Bool) {
        let subject: Subject = Subject(queue: queue, kind: areKept ? .kept : .discarded)
        if tallies[subject] == nil { subjects.append(subject) }
        tallies[subject, default: Tally(latest: monitor.now)].count += count
        tallies[subject]?.latest = monitor.now
        tallies[subject]?.hasLapsed = false
        schedule(after: HealthPace.soon)
    }

    private func schedule(after delay: Duration) {
        guard !isScheduled, !subjects.isEmpty else { return }
        isScheduled = true
        _ = monitor.context.clock.schedule(after: delay, for: .node) { [weak monitor] in monitor?.expiries.review() }
    }

    private func review() {
        monitor.context.clock.inPieces(subjects[...], for: .node) { [weak monitor] subject in
            monitor?.expiries.review(subject)
        } then: { [self, weak monitor] in
            tallies = tallies.filter { !$0.value.hasLapsed }
            subjects.removeAll { tallies[$0] == nil }
            isScheduled = false
            if monitor?.context.isServing == true { schedule(after: HealthPace.idle) }
        }
    }

    private func review(_ subject: Subject) {
        let (queue, now): (QueueKey, Timestamp) = (subject.queue, monitor.now)
        guard let tally = tallies[subject] else { return }
        guard monitor.state.accounts.contains(queue.account), !tally.latest.isOlder(than: HealthPace.memory, at: now)
        else {
            tallies[subject]?.hasLapsed = true
            return
        }
        guard tally.count > 0, tally.sentAt?.isOlder(than: subject.kind.interval, at: now) ?? true else { return }
        let bus: BusAddress = BusAddress(region: queue.region, account: queue.account, name: BusAddress.defaultName)
        let listeners: Set<String> = monitor.listeners(on: bus)
        guard !listeners.isEmpty else { return }
        let health: AccountHealth = monitor.health(of: queue.account)
        monitor.review(queue.account, within: HealthPace.idle)
        guard monitor.isActive(health), health.takeNotice(now: now) else { return }
        tallies[subject]?.sentAt = now
        monitor.router.announce(event(about: subject, count: tally.count), on: bus, only: listeners) { [self] isTaken in
            guard let present = tallies[subject] else { return }
            tallies[subject]?.sentAt = isTaken ? now : tally.sentAt
            if isTaken { tallies[subject]?.count = present.count - min(present.count, tally.count) }
        }
    }

    private func event(about subject: Subject, count: UInt64) -> AnnouncedEvent {
        let (arn, kept): (String, QueueKey) = (subject.queue.description, subject.queue.keptQueue)
        let letters: UInt64 = monitor.size(of: kept)
        var detail: JSONObject = [
            "kind": "queue", "rule": .string(arn), "target": .string(arn), "code": .string(StoredLetter.expiredCode),
            "waiting": .integer(monitor.size(of: subject.queue)), "letters": .integer(letters),
            "discarded": .integer(subject.kind == .discarded ? count : 0),
        ]
        if letters > 0 { detail["queues"] = .array([.string(kept.description)]) }
        var event: AnnouncedEvent = AnnouncedEvent(
            source: NoticeSource.name,
            detailType: subject.kind.rawValue,
            detail: detail,
            time: monitor.now
        )
        event.resources = [arn]
        return event
    }
}
