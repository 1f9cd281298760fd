import Accounting
import Delivery
import EventModel
import Router
import SansIO

extension HealthMonitor {
    private struct Notice {
        let kind: NoticeKind
        let entry: HealthEntry
    }

    /// The notices that a rule waits for. Without such a rule nothing is owed, and the first one hears of what is wrong then.
    func owedNotices(of entry: HealthEntry) -> [NoticeKind] {
        let owed: [NoticeKind] = entry.record.notices.owed(
            for: entry.condition,
            isFilling: isFilling(entry),
            isLagging: standing(of: entry)?.expiry != nil,
            now: now
        )
        return owed.isEmpty || listeners(on: entry.name.noticeBus).isEmpty ? [] : owed
    }

    private func isFilling(_ entry: HealthEntry) -> Bool {
        let condition: TargetCondition = entry.condition
        guard entry.name.kind != .subscription, condition.waiting > 0 || !condition.letters.isEmpty else {
            return false
        }
        let usage: AccountUsage = context.ledger[entry.name.account]
        if let share = AccountID(owning: condition.target).flatMap(usage.knownShare(of:)) { return share.isFilling }
        return !condition.letters.isEmpty && usage.areLettersFilling
    }

    /// The enabled rules that name the source. Those of subscribers do not count, because notices describe the owner's resources.
    func listeners(on bus: BusAddress) -> Set<String> {
        (context.catalog.matcher(bus)?.noticeRules ?? []).filter { name in
            guard let rule = state.rule(name, on: bus) else { return false }
            return rule.state != .disabled && rule.createdBy == bus.account && !rule.targets.isEmpty
                && rule.targets.allSatisfy { $0.subscription == nil }
        }
    }

    /// Sends the most urgent notice about each target, as far as the rate limits allow.
    func announce(to health: AccountHealth, then: @escaping () -> Void) {
        let owner: WorkOwner = .account(health.account)
        var notices: [Notice] = []
        context.clock.inPieces(health.entries[...], for: owner) { [self] entry in
            let owed: [NoticeKind] = owedNotices(of: entry)
            if entry.condition.outage == nil, !owed.contains(.recovered) { entry.record.notices.isFailing = false }
            if entry.condition.heldFrom == nil { entry.record.notices.isHolding = false }
            guard let kind = owed.first(where: { entry.record.notices.allows($0, now: now) }) else { return }
            notices.append(Notice(kind: kind, entry: entry))
        } then: { [self] in
            let ordered: [Notice] = NoticeKind.allCases.flatMap { kind in notices.filter { $0.kind == kind } }
            if !ordered.isEmpty { review(health.account, within: HealthPace.unsettled) }
            context.clock.inPieces(
                ordered.prefix(HealthPace.noticesPerMinute),
                for: owner,
                { [self] notice in
                    guard isActive(health), !notice.entry.isAnnouncing, health.takeNotice(now: now) else { return }
                    send(notice)
                },
                then: then
            )
        }
    }

    /// The record notes a notice only after the bus has it, so a crash can repeat one but cannot lose it.
    private func send(_ notice: Notice) {
        let entry: HealthEntry = notice.entry
        let condition: TargetCondition = entry.condition
        let bus: BusAddress = entry.name.noticeBus
        var detail: JSONObject = Self.detail(of: notice.kind, about: entry.name, condition)
        if notice.kind == .lagging {
            detail["expires"] = standing(of: entry)?.expiry.map { .string(CivilTime($0).iso8601) }
        }
        if condition.outage?.lacksConsumer == true, let queue = standing(of: entry)?.queue {
            detail["messages"] = .integer(queue.messages)
            detail["oldest"] = queue.oldest.map { .string(CivilTime(now + (.zero - $0)).iso8601) }
        }
        var event: AnnouncedEvent = AnnouncedEvent(
            source: NoticeSource.name,
            detailType: notice.kind.rawValue,
            detail: detail,
            time: now
        )
        event.resources = [entry.name.rule]
        entry.isAnnouncing = true
        router.announce(event, on: bus, only: listeners(on: bus)) { [self] isTaken in
            entry.isAnnouncing = false
            guard isTaken else { return }
            entry.record.notices.note(notice.kind, about: condition, now: now)
            review(bus.account, within: .zero)
        }
    }

    private static func detail(of kind: NoticeKind, about name: TargetName, _ condition: TargetCondition) -> JSONObject
    {
        func text(_ time: Timestamp) -> JSONValue { .string(CivilTime(time).iso8601) }
        var detail: JSONObject = [
            "kind": .string(name.kind.rawValue), "rule": .string(name.rule), "target": .string(condition.target),
        ]
        detail["targetId"] = name.targetID.map(JSONValue.string)
        detail["schedule"] = condition.schedule.map(JSONValue.string)
        if let outage = condition.outage, !outage.isOnlyPause {
            detail["since"] = text(outage.since)
            detail["code"] = .string(outage.code)
            detail["message"] = .string(outage.message.withoutQuotes)
        }
        if !condition.brokenFields.isEmpty {
            detail["brokenFields"] = .array(condition.brokenFields.map { .object($0.described) })
        }
        detail["oldest"] = condition.heldFrom.map(text)
        detail["command"] = condition.command(toRevoke: name.rule).map(JSONValue.string)
        detail["waiting"] = .integer(condition.waiting)
        detail["letters"] = .integer(condition.letterCount)
        let queues: [String] = condition.letters.map { $0.queue } + [condition.uncountedQueue].compactMap { $0 }
        if !queues.isEmpty { detail["queues"] = .array(queues.map(JSONValue.string)) }
        detail["expires"] = condition.letters.compactMap { $0.expires }.min().map(text)
        detail["discarded"] = .integer(condition.discarded)
        if kind != .recovered, kind != .expiring, kind != .broken { detail["event"] = condition.sample?.json }
        return detail
    }
}

extension TargetName {
    fileprivate var noticeBus: BusAddress { BusAddress(region: region, account: account, name: BusAddress.defaultName) }

    /// The ID that the tenant gave the target.
    var targetID: String? { kind == .rule || kind == .subscription ? id : nil }
}
