import Cluster
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit

/// The deliveries of a subscription fail in the owner's account. Reports bring their health to the subscriber, wherever it is.
extension HealthMonitor {
    private static let callTimeout: Duration = .seconds(10)
    /// Reports can overtake each other by less than this. One that seems older comes from another clock.
    private static let reorderingWindow: Duration = .seconds(60)

    /// Sends the condition of a subscriber's target if that has changed, and now and then anyway.
    func report(_ entry: HealthEntry) {
        entry.reporting.wasSkipped = entry.reporting.isInFlight
        guard entry.name.kind == .rule, !entry.reporting.isInFlight else { return }
        let definition: Target? = entry.name.definition(in: state)
        guard let subscriber = entry.record.subscriber ?? definition?.subscription?.account else { return }
        // A subscriber that has lost the target hears that nothing is wrong, and forgets it.
        var condition: TargetCondition = TargetCondition(target: entry.condition.target)
        if let definition, definition.subscription?.account == subscriber {
            condition = subscriberView(of: entry.name, entry.condition, definition)
        }
        let hasNewLetters: Bool =
            condition.uncountedQueue != nil && condition.keptAt != entry.reporting.confirmed?.keptAt
        guard entry.record.subscriber != nil || !condition.state.isFine || hasNewLetters else { return }
        let backoff: Duration = min(HealthPace.refresh, .seconds(1 << min(entry.reporting.failures, 10)))
        if entry.reporting.failures > 0, !entry.reporting.failedAt.isOlder(than: backoff, at: now) {
            return review(entry.name.account, within: backoff)
        }
        let isStale: Bool = entry.reporting.confirmedAt.isOlder(than: HealthPace.refresh, at: now)
        guard entry.reporting.confirmed != condition || isStale else { return }
        entry.record.subscriber = subscriber
        entry.reporting.isInFlight = true
        let report: HealthReport = HealthReport(
            rule: entry.name.rule,
            id: entry.name.id,
            time: now,
            condition: condition
        )
        send(report, from: entry.name.account, to: subscriber) { [weak self] in
            self?.endReport(condition, of: entry, isSettled: $0)
        }
    }

    /// What the subscriber of a target may know.
    func subscriberView(of name: TargetName, _ condition: TargetCondition, _ target: Target) -> TargetCondition {
        var shown: TargetCondition = condition
        // The subscriber can read only the kept letters, and those in its own queue.
        shown.letters.removeAll { ARN($0.queue)?.resource.hasBytePrefix("kept:") != true }
        if shown.uncountedQueue.flatMap({ AccountID(owning: $0) }) != AccountID(owning: target.arn) {
            shown.uncountedQueue = nil
        }
        shown = shown.forSubscriber(of: name.rule)
        guard let subscription = target.subscription else { return shown }
        let work: WorkBudget = context.work(of: name.account)
        let bus: String = BusAddress(arn: target.arn)?.arn ?? target.arn
        let denial: String? = context.subscriptions.denial(of: subscription, rule: name.rule, target: bus, work: work)
        return denial == nil ? shown : shown.withoutTraffic
    }

    /// Completes with false if the report should be repeated.
    private func send(
        _ report: HealthReport,
        from owner: AccountID,
        to subscriber: AccountID,
        completion: @escaping (Bool) -> Void
    ) {
        guard context.isRemote(subscriber), let forwarder = context.forwarder else {
            guard !context.isPaused(subscriber) else { return completion(false) }
            take(report, from: owner, for: subscriber)
            return completion(true)
        }
        let frame: CallFrame = CallFrame(
            method: HealthReport.method,
            account: subscriber,
            source: owner,
            body: report.bytes
        )
        forwarder.call(frame, timeout: Self.callTimeout, isIdempotent: true) { result in
            guard case .failure(let failure) = result else { return completion(true) }
            completion(failure.code == .unsupported || failure.code == .rejected)
        }
    }

    private func endReport(_ condition: TargetCondition, of entry: HealthEntry, isSettled: Bool) {
        entry.reporting.isInFlight = false
        if isSettled {
            entry.reporting.confirmed = condition
            entry.reporting.confirmedAt = now
            entry.reporting.failures = 0
        } else {
            entry.reporting.failures += 1
            entry.reporting.failedAt = now
        }
        // A subscriber that stays away forgets the last report by itself.
        let isGivenUp: Bool = HealthPace.refresh * entry.reporting.failures > HealthPace.reportLifetime
        if condition.isFine, isSettled || isGivenUp { entry.record.subscriber = nil }
        if !isSettled || entry.reporting.wasSkipped { review(entry.name.account, within: HealthPace.soon) }
        entry.reporting.wasSkipped = false
    }

    func respond(to call: IncomingCall) -> CallResponse {
        guard let owner = call.source, let report = HealthReport(untrusted: call.body) else {
            return .rejected("The health report is malformed.")
        }
        take(report, from: owner, for: call.account)
        return .success([])
    }

    /// Only a role binding shows that the account has subscribed. Without one, any account could send it notices.
    private func take(_ report: HealthReport, from owner: AccountID, for subscriber: AccountID) {
        guard let place = BusAddress.rule(arn: report.rule), place.bus.account == owner, owner != subscriber else {
            return
        }
        let isBound: Bool = isSubscribed(subscriber, toRule: report.rule, with: report.condition.target)
        let name: TargetName = TargetName(
            kind: .subscription,
            rule: report.rule,
            id: report.id,
            account: subscriber,
            region: BusAddress(arn: report.condition.target)?.region ?? place.bus.region
        )
        let isNews: Bool = !report.condition.isFine || report.condition.uncountedQueue != nil
        guard let entry = self[name] ?? (isBound && isNews ? entry(name, target: "") : nil) else { return }
        if let last = entry.record.reportedAt, report.time < last, last - report.time < Self.reorderingWindow { return }
        entry.condition = isBound ? report.condition : TargetCondition(target: entry.condition.target)
        entry.record.reportedAt = report.time
        entry.reporting.confirmedAt = now
        review(subscriber, within: .zero)
    }

    private func isSubscribed(_ account: AccountID, toRule rule: String, with target: String) -> Bool {
        let bus: String? = BusAddress(arn: target)?.arn
        return context.roleBindings.all(of: account, rule: rule).contains { $0.bus == bus }
    }

    /// Forgets the report of a subscription that was cancelled, or whose owner has gone silent.
    func updateSubscription(_ entry: HealthEntry) {
        let isCurrent: Bool = entry.record.reportedAt?.isOlder(than: HealthPace.reportLifetime, at: now) == false
        guard !isCurrent || !isSubscribed(entry.name.account, toRule: entry.name.rule, with: entry.condition.target)
        else { return inquire(about: entry) }
        entry.condition = TargetCondition(target: entry.condition.target)
    }

    package func noteRedrive(ofSubscription rule: String, target id: String, to bus: BusAddress) {
        let name: TargetName = TargetName(
            kind: .subscription,
            rule: rule,
            id: id,
            account: bus.account,
            region: bus.region
        )
        guard let entry: HealthEntry = self[name], entry.isFailing, !entry.reporting.isInFlight else { return }
        inquire(about: entry, hasRedriven: true)
    }

    /// Asks the owner about a report that it has not repeated, or that a redrive has outdated. Without an answer, the report stays.
    private func inquire(about entry: HealthEntry, hasRedriven: Bool = false) {
        guard !entry.condition.isFine, let owner = BusAddress.rule(arn: entry.name.rule)?.bus.account else { return }
        let inquiry: HealthInquiry = HealthInquiry(rule: entry.name.rule, id: entry.name.id, hasRedriven: hasRedriven)
        guard context.isRemote(owner), let forwarder = context.forwarder else {
            if !context.isPaused(owner) { take(answer(to: inquiry, of: entry.name.account, for: owner), for: entry) }
            return
        }
        guard hasRedriven || entry.reporting.confirmedAt.isOlder(than: HealthPace.silence, at: now) else { return }
        entry.reporting.isInFlight = true
        entry.reporting.confirmedAt = now
        let reportedAt: Timestamp? = entry.record.reportedAt
        let frame: CallFrame = CallFrame(
            method: HealthInquiry.method,
            account: owner,
            source: entry.name.account,
            body: inquiry.bytes
        )
        forwarder.call(frame, timeout: Self.callTimeout, isIdempotent: true) { [weak self] result in
            entry.reporting.isInFlight = false
            guard let self, case .success(let body) = result, entry.record.reportedAt == reportedAt,
                let answer = HealthInquiry.Answer(rawValue: String(decoding: body, as: UTF8.self))
            else { return }
            take(answer, for: entry)
            review(entry.name.account, within: .zero)
        }
    }

    private func take(_ answer: HealthInquiry.Answer, for entry: HealthEntry) {
        guard answer != .reporting else { return }
        entry.condition = TargetCondition(target: entry.condition.target)
        entry.condition.hasRecovered = answer == .fine
    }

    func respond(toInquiry call: IncomingCall) -> CallResponse {
        guard let subscriber = call.source, let inquiry = HealthInquiry(untrusted: call.body) else {
            return .rejected("The question about a health report is malformed.")
        }
        return .success(Array(answer(to: inquiry, of: subscriber, for: call.account).rawValue.utf8))
    }

    private func answer(to inquiry: HealthInquiry, of subscriber: AccountID, for owner: AccountID)
        -> HealthInquiry.Answer
    {
        guard let bus = BusAddress.rule(arn: inquiry.rule)?.bus, bus.account == owner else { return .gone }
        let name: TargetName = TargetName(
            kind: .rule,
            rule: inquiry.rule,
            id: inquiry.id,
            account: owner,
            region: bus.region
        )
        if let entry: HealthEntry = self[name], entry.record.subscriber == subscriber {
            // Deliveries that still wait show by themselves whether the target works.
            let waits: Bool = entry.hold != nil || entry.revisions.contains { backlog(of: $0) > 0 }
            if inquiry.hasRedriven, !waits, entry.succeed() { review(owner, within: HealthPace.soon) }
            return .reporting
        }
        return name.definition(in: state)?.subscription?.account == subscriber ? .fine : .gone
    }
}
