import BusFeeds
import Delivery
import EventModel
import Metrics
import PeerProtocol
import Queues
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Gives each subscriber of the cell a pump, and looks at all of them regularly.
final class SubscriberPumps: DurableService {
    private static let reviewInterval: Duration = .seconds(15)
    /// How often a subscriber that does not read asks for its lag.
    private static let askingInterval: Duration = .seconds(120)
    /// The same for a pull queue, whose lag is its number of messages.
    private static let pullAskingInterval: Duration = .seconds(30)
    /// How long a wait lasts before it is a failure.
    private static let grace: Duration = .seconds(10)
    /// For how many subscribers, and how long, their buses are asked about one event. Each searches its log.
    private static let mostQuestions: Int = 16
    private static let patience: Duration = .seconds(2)

    let name: String = "subscriber-pumps"
    let host: PumpHost
    let positions: PositionRows
    private let table: ResourceTable<SubscriberRecord>
    private var pumps: [ResourceKey: SubscriberPump] = [:]
    /// The pumps of deleted subscribers, until their attempts have ended.
    private var ending: [SubscriberARN: SubscriberPump] = [:]
    /// The subscribers of each queue.
    private var queueTargets: [QueueKey: [ResourceKey]] = [:]
    private var isReviewScheduled: Bool = false

    init(_ table: ResourceTable<SubscriberRecord>, host: PumpHost) {
        (self.table, self.host, positions) = (table, host, PositionRows(host.store))
        table.onChange = { [weak self] in self?.follow($0) }
        positions.current = { [weak self] in self?.pumps(of: $0).map { ($0.record.arn, $0.progress) } ?? [] }
        host.onGap = { [weak host] record, gap in
            let lost: UInt64 = UInt64(gap.sequences.count)
            host?.router.context.observer?.noteTrouble(ofSubscriber: record.revision(key: 0), lost: lost)
            let fields: [String: String] = ["subscriber": record.arn.description, "events": "\(lost)"]
            host?.router.warn("a retained bus has deleted events that a subscriber had not read", fields)
        }
        host.router.context.subscribers.standing = { [weak self] arn in
            guard let self, let pump = SubscriberARN(arn).flatMap({ self[$0] }) else { return nil }
            return standing(of: pump, status(of: pump))
        }
        host.router.context.subscribers.hold = { [weak self] arn in self?[arn].flatMap { self?.hold(of: $0) } }
        host.router.context.subscribers.findPending = { [weak self] id, account, isWanted, then in
            guard let self else { return then(PendingEvent()) }
            findPending(id, of: account, where: isWanted, then: then)
        }
        host.router.metrics.backlogSources.append { [weak self] sample, then in
            guard let self else { return then() }
            measure(into: sample, then: then)
        }
        host.router.context.subscribers.position = { [weak host] attempts in
            attempts.first.flatMap { host?.readers[$0.ref.target]?.outlet?.row(after: attempts.map { $0.ref.event }) }
        }
        host.router.queues.makeView = { [weak self] queue in
            self?.host.isServing == true ? self?.oldest(withQueue: queue.queue.key)?.bind(to: queue) : nil
        }
    }

    subscript(subscriber: SubscriberARN) -> SubscriberPump? {
        pumps[ResourceKey(subscriber)].flatMap { $0.record.arn == subscriber ? $0 : nil }
    }

    func isEnding(_ subscriber: SubscriberARN) -> Bool { ending[subscriber]?.isAtRest == false }

    /// Of the subscribers that send to a queue, the one that was created first.
    func oldest(withQueue queue: QueueKey) -> SubscriberPump? {
        queueTargets[queue]?.compactMap { pumps[$0] }.min {
            ($0.record.createdAt, $0.record.arn.id) < ($1.record.createdAt, $1.record.arn.id)
        }
    }

    private func pumps(of account: AccountID) -> [SubscriberPump] { table.keys(of: account).compactMap { pumps[$0] } }

    private func follow(_ key: ResourceKey) {
        let record: SubscriberRecord? = table[key]
        if let pump = pumps[key] {
            if let record, record.arn == pump.record.arn { return pump.update(record) }
            pumps[key] = nil
            if let queue = pump.targetQueue {
                queueTargets[queue]?.removeAll { $0 == key }
                if queueTargets[queue]?.isEmpty == true { queueTargets[queue] = nil }
            }
            host.router.context.subscribers.existing.remove(pump.record.rule)
            pump.close()
            // Its retries become letters without waiting for their backoff.
            if host.isActive(key.account) { host.driver.retryNow(pump.revisions.all) }
            if !pump.isAtRest || pump.pull != nil { ending[pump.record.arn] = pump }
        }
        guard let record else { return }
        let pump: SubscriberPump = SubscriberPump(record, progress: positions.take(record.arn), host: host)
        pumps[key] = pump
        if let queue = pump.targetQueue { queueTargets[queue, default: []].append(key) }
        host.router.context.subscribers.existing.insert(record.rule)
        guard host.isActive(key.account) else { return }
        pump.poke()
        scheduleReview()
    }

    func status(of pump: SubscriberPump) -> SubscriberStatus {
        let (record, progress): (SubscriberRecord, Progress) = (pump.record, pump.progress)
        let feed: FeedStatus? = pump.owner.status
        let isCurrent: Bool = pump.owner.reported == progress.position
        let next: UInt64 = isCurrent ? feed?.position.next ?? 0 : progress.position.next
        // The consumers of a pull queue can be far ahead of a position that one message holds.
        let ahead: Int = pump.pull == nil ? 0 : progress.done.ranges.reduce(0) { $0 + $1.count }
        let ended: UInt64 = min(pump.owner.head, next + UInt64(ahead))
        let events: UInt64? = feed.map { _ in progress.hasEnded ? 0 : pump.owner.head - ended }
        let age: Duration? = feed?.oldestTime.map { max(.zero, host.clock.wall - $0) }
        return SubscriberStatus(
            position: progress.position,
            feed: feed,
            lagEvents: events,
            lag: events.map { $0 == 0 ? .zero : age ?? .zero },
            isLagCurrent: pump.owner.refusal == nil || progress.hasEnded,
            wait: wait(of: pump),
            isReplaying: !progress.hasEnded && progress.position.epoch == record.run.head.epoch
                && progress.position.next < record.run.head.next,
            retrying: pump.revisions.all.reduce(0) { $0 + host.driver.retries(of: $1) },
            gaps: progress.gaps,
            head: feed == nil ? nil : pump.owner.head,
            queue: queue(of: pump)
        )
    }

    private func queue(of pump: SubscriberPump) -> SubscriberQueue? {
        let queues: QueueDriver = host.router.queues
        guard let key = pump.targetQueue, let rows = queues.size(of: key)?.count, let idle = queues.idleTime(of: key)
        else { return nil }
        let backlog: ViewBacklog? = pump.pull?.backlog
        let messages: UInt64 = rows + (backlog.map { $0.waiting + $0.received } ?? 0)
        let oldest: Duration? = messages == 0 ? nil : queues.ageOfOldestMessage(in: key).map { .seconds($0) }
        let isLeft: Bool = min(idle, oldest ?? .zero) >= SubscriberQueue.patience
        return SubscriberQueue(
            arn: pump.record.targetARN,
            isPull: queues.queue(key)?.attributes.isPull == true,
            messages: messages,
            oldest: oldest,
            idle: idle,
            isUnattended: isLeft && pump.record.isRunning && (rows > 0 || pump.pull?.hasKnownEvent == true)
        )
    }

    private func wait(of pump: SubscriberPump) -> SubscriberStatus.Wait? {
        if pump.record.isRevoked || pump.owner.refusal?.code == .revoked { return .revoked }
        if pump.progress.hasEnded { return .ended }
        if !pump.record.isRunning { return .stopped }
        if !host.isActive(pump.account) { return .accountPaused }
        if let refusal = pump.owner.refusal { return .owner(refusal) }
        if pump.pull?.isWaitingForStorage ?? pump.push.isFull { return .accountFull }
        return (pump.pull?.obstacle ?? pump.push.outage?.failure).map(SubscriberStatus.Wait.target)
    }

    private func hold(of pump: SubscriberPump) -> SubscriberHold? {
        switch wait(of: pump) {
        case nil, .ended: nil
        case .stopped: .stopped
        case .revoked: .reading("The owner of the bus has revoked the subscriber.")
        case .accountPaused: .reading("The account is moving or suspended.")
        case .accountFull: .reading("The storage of the account is full.")
        case .owner(let refusal): .reading(refusal.message)
        case .target(let failure): .target(failure)
        }
    }

    private func findPending(
        _ id: String,
        of account: AccountID?,
        where isWanted: (SubscriberARN) -> Bool,
        then: @escaping (PendingEvent) -> Void
    ) {
        let accounts: [AccountID] = account.map { [$0] } ?? Set(pumps.keys.map { $0.account }).sorted()
        let behind: [SubscriberPump] = accounts.flatMap { pumps(of: $0) }.filter { pump in
            let wait: SubscriberStatus.Wait? = wait(of: pump)
            guard wait != .revoked, wait != .ended else { return false }
            return wait != nil || pump.pull != nil || pump.push.outage != nil
                || pump.progress.position.next < pump.owner.head
        }
        var found: PendingEvent = PendingEvent()
        let wanted: [SubscriberPump] = behind.filter { isWanted($0.record.arn) }
        found.unknown = wanted.count
        var open: Int = min(wanted.count, Self.mostQuestions)
        guard open > 0 else { return then(found) }
        let timer: TimerToken = host.clock.schedule(after: Self.patience, for: host.clock.turns.owner) {
            open = 0
            then(found)
        }
        for pump in wanted.prefix(Self.mostQuestions) {
            host.feed.perform(.explain(id), on: pump.record.link) { [host] result in
                guard open > 0, host.isServing else { return }
                open -= 1
                if case .success(let status) = result {
                    found.unknown -= 1
                    for verdict in status.verdicts
                    where verdict.reasons.isEmpty && !pump.progress.contains(verdict.sequence) {
                        if let end = pump.record.end, verdict.time >= end { continue }
                        let record: SubscriberRecord = pump.record
                        found.readers.append((record.arn, record.bus.description, record.targetARN, verdict.time))
                    }
                }
                guard open == 0 else { return }
                host.clock.cancel(timer)
                then(found)
            }
        }
    }

    private func standing(of pump: SubscriberPump, _ status: SubscriberStatus) -> SubscriberStanding {
        var standing: SubscriberStanding = SubscriberStanding(
            isRunning: pump.record.isRunning,
            lag: status.lagEvents ?? 0
        )
        standing.queue = status.queue
        standing.obstacle = obstacle(of: pump, status.wait)
        standing.brokenFields = status.wait == .revoked ? [] : status.feed?.brokenFields
        if status.wait != .revoked, standing.lag > 0, let expiry = status.feed?.expiry,
            let oldest = status.feed?.oldestTime,
            expiry - host.clock.wall <= min(.seconds(2 * 86_400), (expiry - oldest) / 4)
        {
            standing.expiry = expiry
        }
        return standing
    }

    private func obstacle(of pump: SubscriberPump, _ wait: SubscriberStatus.Wait?) -> DeliveryFailure? {
        func failure(_ code: String, _ text: String) -> DeliveryFailure {
            DeliveryFailure(code: code, message: text, isRetryable: true, isOwn: true)
        }
        switch wait {
        case .stopped, .ended, .accountPaused: return nil
        case .revoked: return failure("NO_PERMISSIONS", "The owner of the bus has revoked the subscriber.")
        case .accountFull: return failure("RESOURCE_LIMIT_EXCEEDED", "The storage of the account is full.")
        case .owner(let refusal):
            switch refusal.code {
            case .denied, .revoked: return failure("NO_PERMISSIONS", refusal.message)
            case .noBus: return failure("NO_RESOURCE", refusal.message)
            case .key: return failure("KMS_INVALID_STATE", refusal.message)
            case .limit: return failure("RESOURCE_LIMIT_EXCEEDED", refusal.message)
            case .invalid, .unattached, .unavailable:
                let isLasting: Bool = pump.owner.refusedSince.map { host.clock.now - $0 >= Self.grace } ?? false
                return isLasting ? failure("CONNECTION_FAILURE", refusal.message) : nil
            }
        case .target(let failure) where pump.pull != nil: return failure
        case .target, nil:
            guard let outage = pump.push.outage, outage.failure?.isOwn != false,
                host.clock.now - outage.since >= Self.grace
            else { return nil }
            return pump.revisions.current.flatMap { host.router.targets.obstacle(to: $0, reported: outage.failure) }
        }
    }

    private func measure(into sample: BacklogSample, then: @escaping () -> Void) {
        let all: [SubscriberPump] = Set(pumps.keys.map { $0.account }).sorted().flatMap { pumps(of: $0) }
        host.clock.inPieces(all[...], for: .node) { [self] pump in
            guard host.isActive(pump.account), !pump.record.isRevoked else { return }
            let (status, arn): (SubscriberStatus, SubscriberARN) = (status(of: pump), pump.record.arn)
            let own: [MetricResource?] = [.account, .subscriber(arn.name), .init(webhook: pump.record.targetARN)]
            sample.add(status.lagEvents ?? 0, age: status.lag ?? .zero, to: own, of: arn.account, in: arn.region)
        } then: {
            then()
        }
    }

    private func scheduleReview() {
        guard !isReviewScheduled, !pumps.isEmpty || !ending.isEmpty else { return }
        isReviewScheduled = true
        _ = host.clock.schedule(after: Self.reviewInterval, for: .node) { [weak self] in self?.reviewAll() }
    }

    private func reviewAll() {
        guard host.isServing else { return }
        ending = ending.filter { !$0.value.isAtRest || $0.value.pull != nil }
        let all: [SubscriberPump] = Set(pumps.keys.map { $0.account }).sorted().flatMap { pumps(of: $0) }
        host.clock.inPieces(all[...], for: .node, of: 256, pause: .milliseconds(50)) { [weak self] in
            self?.review($0)
        } then: { [weak self] in
            self?.isReviewScheduled = false
            self?.scheduleReview()
        }
    }

    /// Stores and reports a position that has moved, also over unmatched events.
    private func review(_ pump: SubscriberPump) {
        guard host.isActive(pump.account) else { return }
        let status: SubscriberStatus = status(of: pump)
        let standing: SubscriberStanding = standing(of: pump, status)
        if standing.isRunning && standing.obstacle != nil || standing.expiry != nil
            || status.queue?.isUnattended == true
        {
            host.router.context.observer?.noteTrouble(ofSubscriber: pump.record.revision(key: 0), lost: 0)
        }
        guard !pump.record.isRevoked else { return }
        // Metrics are stored, and a stopped subscriber causes no writes.
        if standing.isRunning, let lag = status.lag, lag > .zero {
            host.tally(of: pump.record).add(.subscriberBacklogAge, Int(lag.milliseconds))
        }
        pump.pull?.review(isInDoubt: status.queue.map { $0.idle >= SubscriberQueue.patience / 2 } ?? false)
        let reader: FeedReader = pump.reader
        let mayLag: Bool = status.wait != nil || status.lagEvents != 0 || pump.pull != nil && !reader.isReading
        let interval: Duration = pump.pull == nil ? Self.askingInterval : Self.pullAskingInterval
        let isStale: Bool = mayLag && host.clock.now - pump.owner.heardAt >= interval
        let hasNews: Bool =
            pump.owner.isStatusEarly && pump.owner.refusal == nil || pump.owner.reported != reader.heldPosition
        guard reader.position.isUnsaved || reader.isAttached && (isStale || hasNews) else {
            return noteContract(of: pump)
        }
        reader.report { [weak self] in self?.noteContract(of: pump) }
    }

    private func noteContract(of pump: SubscriberPump) {
        guard host.isServing, pump.owner.status?.brokenFields.isEmpty == false, self[pump.record.arn] === pump else {
            return
        }
        host.router.context.observer?.noteTrouble(ofSubscriber: pump.record.revision(key: 0), lost: 0)
    }

    /// Pins the revisions before the router forgets those that nothing uses.
    func load(completion: @escaping StoreCompletion<[String]>) {
        for account in Set(pumps.keys.map { $0.account }).sorted() { findRevisions(of: account) }
        completion(.success([]))
    }

    private func findRevisions(of account: AccountID) {
        let own: [SubscriberPump] = pumps(of: account)
        guard !own.isEmpty else { return }
        let state: CatalogState = host.router.catalog.state
        let keys: [String: [UInt64]] = Dictionary(grouping: state.index.revisions(of: account).sorted()) {
            state.revision($0)?.rule ?? ""
        }
        for pump in own { pump.revisions.adopt(keys[pump.record.rule] ?? [], of: pump.record) }
    }

    func start() {
        host.isServing = true
        for account in Set(pumps.keys.map { $0.account }).sorted() { for pump in pumps(of: account) { pump.poke() } }
        scheduleReview()
    }

    func drain(_ isDraining: Bool) {
        host.isDraining = isDraining
        host.saveNow()
        for account in Set(pumps.keys.map { $0.account }).sorted() { for pump in pumps(of: account) { pump.poke() } }
    }

    func stop() {
        host.saveNow()
        host.isServing = false
    }

    func accountChanged(_ account: AccountID) {
        guard host.isServing else { return }
        findRevisions(of: account)
        for pump in pumps(of: account) { pump.poke() }
        scheduleReview()
    }

    /// The subscribers are counted.
    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        let all: [SubscriberPump] = pumps(of: account) + ending.values.filter { $0.account == account }
        for pump in pumps(of: account) { pump.poke() }
        return { all.allSatisfy { $0.isAtRest } ? .idle : .delivering }
    }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.failure(MoveFault("pumps have no data")))
    }
}
