import Accounting
import Authorization
import Delivery
import EventModel
import PeerProtocol
import RetryControl
import Router
import SansIO
import StorePorts

/// Some events of a page that were put to the bus, and are not durable yet.
struct ReplayPart {
    /// The index behind the last event that is done.
    var end: Int
    var batch: IntakeBatch?
    /// The events for a remote cell.
    var entries: [ForwardEntry] = []
    /// Bytes of the events that are written.
    var bytes = 0
    var counts = ReplayCounts()
    /// The minute of the last event, also of one that does not belong to the replay.
    var lastMinute: Int64?
    /// When the rest can follow; nil for at once.
    var wait: Duration?
    /// Why the bus has no room for the rest.
    var obstacle: String?
    /// Why the replay cannot go on.
    var failure: String?

    /// Counts a refused event, or waits if the policies cannot decide about it yet.
    fileprivate mutating func refuse(_ refusal: DeliveryFailure) {
        let text: String = refusal.message.withoutQuotes
        if refusal.isUndecided { obstacle = text } else { counts.refuse(text) }
    }
}

/// Puts the events of one replay to their bus, or counts what would happen to them.
final class ReplayPutter {
    private let router: EventRouter
    private let settings: ReplaySettings
    private let request: ReplayRequest
    private let rewriting: ReplayedEvent
    /// For a bus of another account, which can move to a remote cell or from there at any time.
    private let forwarding: ReplayForwarding?
    private let ruleNames: Set<String>?
    private let matcher: BusMatcher?
    private var pacer: Pacer?
    /// A target with a long queue, for which the replay waits.
    private var crowded: UInt64?
    private var patience = shortestPatience
    private var context: RouterContext { router.context }

    private static let head = StoredEvent.head(traceHeader: "")
    private static let shortestPatience = Duration.milliseconds(2)
    private static let longestPatience = Duration.milliseconds(256)
    /// Deliveries that may wait for a target before the replay pauses, so that a live event does not wait behind many.
    private static let crowd = 256

    init(_ replay: Replay, named name: String, _ replays: Replays) {
        (router, settings) = (replays.router, replays.settings)
        request = replay.request
        rewriting = ReplayedEvent(name: name, seed: replay.seed)
        if request.bus.account != request.archive.account, let forwarder = router.forwarder,
            let archive = router.catalog.state.archive(request.archive)
        {
            forwarding = ReplayForwarding(replay, from: archive.bus, by: forwarder, rules: replays.router.intake.rules)
        } else {
            forwarding = nil
        }
        ruleNames = request.ruleNames
        matcher = request.pattern.map { [request] in
            BusMatcher(pattern: $0, of: request.archive.account)
        }
        let now = router.context.clock.now
        // A tenth of a second's worth at a time, because a whole one would come in one piece.
        pacer = request.rate.map { Pacer(rate: Double($0), burst: max(1, Double($0) / 10), now: now) }
    }

    /// Takes events from an index on, as many as one turn of the shard may have.
    ///
    /// - Parameters:
    ///   - events: the events of a page.
    ///   - start: the first index.
    ///   - isBusy: whether there are live events, so that the part has to be small.
    /// - Returns: the events that were taken, and whether the rest has to wait.
    func put(_ events: [ArchivedEvent], from start: Int, beside isBusy: Bool) -> ReplayPart {
        var part = ReplayPart(end: start)
        if isCrowded(&part) { return part }
        var batch = IntakeBatch(now: context.clock.now, capacity: 128)
        let path = path
        var left = isBusy ? settings.smallPartBytes : settings.partBytes
        // Those of events that do not enter the batch, as in a dry run.
        var steps = 0
        while part.end < events.count, left > 0, !batch.isRunningLow, steps <= WorkBudget.lowMark {
            let event = events[part.end]
            // Beside live events, the work for many small events counts more than their bytes.
            left -= max(event.envelopeBytes + 64, isBusy ? 1_024 : 0)
            if isWanted(event, steps: &steps) {
                if let pacer, pacer.nextPermission(now: batch.now) > batch.now {
                    part.wait = pacer.nextPermission(now: batch.now) - batch.now
                    break
                }
                put(event, by: path, into: &batch, &part)
                steps += path.endStep()
                if part.obstacle != nil || part.failure != nil { break }
                _ = pacer?.take(now: batch.now)
            }
            part.end += 1
            part.lastMinute = event.time.minute
        }
        part.bytes =
            batch.records.reduce(0) { $0 + $1.event.count } + part.entries.reduce(0) { $0 + $1.content.count }
        crowded = batch.firstTarget { [self] in isCrowded($0) || isHalfFull($0) }
        part.batch = batch
        return part
    }

    /// Makes the events of a part durable in their bus, and completes with what has become of them. Their deliveries begin after a
    /// pause, because those of live events that were written with them come first.
    func write(_ part: ReplayPart, pause: Duration, completion: @escaping StoreCompletion<ReplayCounts>) {
        if let forwarding, !part.entries.isEmpty {
            return forwarding.send(part.entries, part.counts, completion: completion)
        }
        guard let batch = part.batch, !request.isDryRun else { return completion(.success(part.counts)) }
        guard pause > .zero else { return router.intake.append(batch) { completion($0.map { part.counts }) } }
        let held = HeldDeliveries()
        let owner: WorkOwner = .account(request.archive.account)
        router.intake.append(batch, held: held) { [context] result in
            _ = context.clock.schedule(after: pause, for: owner) { held.release() }
            completion(result.map { part.counts })
        }
    }

    private var path: IntakePath {
        let owner = request.archive.account
        let arn = "arn:\(ARN.partition(of: request.archive.region)):iam::\(owner):root"
        let sender = EventSender(
            subject: .principal(arn: arn, account: owner),
            name: arn,
            isRule: false,
            isRoot: true,
            origin: .ownWork(in: request.archive.region)
        )
        let path = IntakePath(to: request.bus, by: sender)
        path.rules = ruleNames
        path.leavesRoom = true
        return path
    }

    private func isCrowded(_ target: UInt64) -> Bool { router.targets.delivery.isCrowded(target, beyond: Self.crowd) }

    /// Whether a queue that may not hold everything has no more room than live events need.
    private func isHalfFull(_ target: UInt64) -> Bool {
        let targets = router.targets
        guard !targets.retired.contains(target) else { return false }
        return (targets.delivery.fullness(of: target, beside: targets.others(beside: target)) ?? 0) >= 500
    }

    /// Lets the part wait while the target that had a long queue still has it.
    private func isCrowded(_ part: inout ReplayPart) -> Bool {
        guard let target = crowded else { return false }
        if isHalfFull(target) {
            let arn = context.catalog.state.revision(target)?.target.arn ?? "revision \(target)"
            part.obstacle = "The queue for \(arn) is half full."
            return true
        }
        guard isCrowded(target) else {
            patience = Self.shortestPatience
            return false
        }
        part.wait = patience
        patience = min(patience * 2, Self.longestPatience)
        return true
    }

    private func isWanted(_ event: ArchivedEvent, steps: inout Int) -> Bool {
        guard request.from <= event.time, event.time < request.before else { return false }
        guard let matcher else { return true }
        // Only operators can give a replay a pattern, and no event may be left out for its cost.
        let work: WorkBudget = .unlimited
        let matches: Bool = matcher.match(event.envelope, work: work).matchedRules > 0
        steps += work.spent
        context.ledger[request.archive.account].work.charge(work.spent)
        return matches
    }

    private func put(
        _ event: ArchivedEvent,
        by path: IntakePath,
        into batch: inout IntakeBatch,
        _ part: inout ReplayPart
    ) {
        let envelope: [UInt8] = event.envelope
        if let initiator = request.initiator {
            let caused: CausedEvents = CausedEvents(envelope: envelope, isFromRule: false)
            let bus: PolicyResource = request.destination(in: router.resources)
            if let text = initiator.denial(of: caused, on: bus, by: router.decider, work: path.work) {
                return part.refuse(.refusal(text))
            }
        }
        if let forwarding, context.isRemote(request.bus.account) {
            guard request.rules.isEmpty, !request.isDryRun else {
                part.failure = "The bus has moved to another cell, where rules can be neither chosen nor counted."
                return
            }
            if let failure = router.intake.rules.guardrailFailure(of: path, envelope: envelope) {
                return part.refuse(failure)
            }
            part.entries.append(forwarding.entry(for: rewriting.bytes(envelope, after: [])))
            part.counts.events += 1
            return
        }
        let head = Self.head
        let arriving = ArrivingEvent(bytes: rewriting.bytes(envelope, after: head), start: head.count)
        let verdict =
            request.isDryRun
            ? foresee(arriving, by: path, &part.counts) : router.intake.take(arriving, by: path, into: &batch)
        switch verdict {
        case .taken, .unmatched, .duplicate: part.counts.events += 1
        case .refused(.unknownBus):
            if let refusal = foreignRefusal(path) {
                part.counts.refuse(refusal)
            } else {
                part.failure = "Event bus \(request.bus.name) does not exist."
            }
        case .refused(.denied(let failure)), .refused(.loop(let failure)): part.refuse(failure)
        case .refused(.key(let fault)) where fault.isFinal: part.failure = fault.message
        case .refused(.key(let fault)): part.obstacle = fault.detail
        case .refused(.tooComplex): part.counts.refuse(IntakeRefusal.complexityReason)
        case .refused(.unreadable): part.counts.refuse("the event cannot be read")
        case .refused(.queueFull(let target)): part.obstacle = "The queue for \(target) is full."
        case .refused(.overQuota(let excess)): part.obstacle = excess.description
        case .refused(.later), .refused(.underWay), .refused(.pending), .refused(.notHosted):
            part.obstacle = "The account of the bus is moving, or another cell hosts it."
        }
    }

    /// The refusal of a bus without a policy: whether another account has a bus is told to nobody who may not put events to it.
    private func foreignRefusal(_ path: IntakePath) -> String? {
        guard request.bus.account != request.archive.account else { return nil }
        return router.intake.rules.denial(of: path, sources: [], detailTypes: [], policy: nil)?.message.withoutQuotes
    }

    /// Counts the rules and targets that an event would reach.
    private func foresee(_ event: ArrivingEvent, by path: IntakePath, _ counts: inout ReplayCounts) -> IntakeVerdict {
        switch router.intake.rules.admit(event, by: path) {
        case .failure(let refusal): return .refused(refusal)
        case .success(let place):
            guard
                let rules = place.matcher.rules(
                    matching: event.bytes,
                    from: event.start,
                    only: ruleNames,
                    work: path.work
                )
            else {
                return .refused(IntakeRefusal(unmatchable: event))
            }
            for rule in rules {
                counts.byRule[rule.name, default: 0] += 1
                for target in rule.targets { counts.byTarget[target, default: 0] += 1 }
            }
            return rules.isEmpty ? .unmatched : .taken
        }
    }
}

extension ReplayCounts {
    mutating func refuse(_ reason: String) {
        refused += 1
        refusal = reason
    }
}
