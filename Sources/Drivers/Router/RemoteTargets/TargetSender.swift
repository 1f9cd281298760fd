import Authorization
import Cluster
import Delivery
import EventModel
import KeyManagement
import PeerProtocol
import RetryControl
import SansIO
import StorePorts

/// Sends the deliveries of one target to a queue or a function of another cell, and follows each until its outcome is known.
package final class TargetSender {
    /// A delivery on its way.
    package struct Item {
        fileprivate let id: DeliveryID
        fileprivate var message: TargetMessage
        fileprivate var formerIDs: [UInt8] = []
        fileprivate let traceHeader: String
        fileprivate let completion: (DeliveryOutcome) -> Void
        /// How often the receiver has answered without an outcome.
        fileprivate var rounds: Int = 0

        package init(
            _ ref: DeliveryRef,
            _ message: TargetMessage,
            traceHeader: String,
            completion: @escaping (DeliveryOutcome) -> Void
        ) {
            id = DeliveryID(event: ref.event, target: ref.target)
            self.message = message
            self.traceHeader = traceHeader
            self.completion = completion
        }

        package init(
            _ attempt: DeliveryAttempt,
            _ message: TargetMessage,
            traceHeader: String,
            completion: @escaping (DeliveryOutcome) -> Void
        ) {
            self.init(attempt.ref, message, traceHeader: traceHeader, completion: completion)
            (self.message.predecessor, formerIDs) = (attempt.predecessor, Array(attempt.formerIDs))
        }
    }

    /// Polls end up a second apart, so this exceeds the time that an invocation can wait and run.
    private static let maximumRounds: Int = 1_200
    /// The messages and bytes that are in flight to a FIFO queue: one request.
    private static let orderedWindow: (count: Int, bytes: Int) = (64, 40 << 10)

    private let context: RouterContext
    private let target: RuleTarget
    private let action: String
    private let resource: PolicyResource
    private let isDeadLetter: Bool
    private let usesRole: Bool
    /// The claims that all entries share.
    private let template: ForwardEntry
    /// The messages that wait for earlier ones. The delivery driver bounds them.
    private var ordered: [Item] = []
    private var isSendingOrdered: Bool = false
    private let key: RemoteQueueKey = RemoteQueueKey()

    package init(
        _ target: RuleTarget,
        action: String,
        on resource: PolicyResource,
        isDeadLetter: Bool = false,
        context: RouterContext
    ) {
        self.context = context
        self.target = target
        self.action = action
        self.resource = resource.inRemoteCell
        self.isDeadLetter = isDeadLetter
        usesRole = target.roleARN != nil && (!isDeadLetter || target.isScheduled)
        template = ForwardEntry(
            id: .hypothetical,
            sourceAccount: target.account,
            principal: usesRole ? target.principal : target.service,
            session: usesRole ? target.session : "",
            rule: target.rule,
            bus: resource.arn,
            envelope: []
        )
    }

    /// The bounds of the backlog, as for a bus of another cell.
    package var limits: BacklogLimits? { context.backlogs?.limits }

    /// Why the target's role or a guardrail does not let it deliver; nil if the receiving policy decides.
    package var refusal: DeliveryFailure? {
        guard usesRole else { return guardrailFailure }
        return context.authorizer.refusal(of: action, on: resource, from: target, isDeadLetter: isDeadLetter)
    }

    private var guardrailFailure: DeliveryFailure? {
        context.authorizer.guardrailFailure(of: action, on: resource, from: target, isDeadLetter: isDeadLetter)
    }

    /// Whether a policy of this cell may deny the use of a queue's key.
    private var checksKey: Bool {
        action == DeliveryAuthorizer.sendMessage && (usesRole || context.decider.isGuarded(target.account))
    }

    /// Deliveries wait for a denied key, as they do within one cell.
    private var keyFailure: DeliveryFailure? {
        guard !key.text.isEmpty,
            let fault = key.denial(for: target.keyUser(isDeadLetter: isDeadLetter), on: resource, in: context.keys)
        else { return nil }
        key.refresh(with: template, at: resource.account, in: context)
        return DeliveryFailure(.success(PeerVerdict(fault)), fromTarget: resource.arn)
    }

    /// The question whether the receiver would accept a delivery.
    package var forecast: TargetForecast {
        if let refusal { return .failed(refusal) }
        if let keyFailure { return .waiting([keyFailure.message.withoutQuotes]) }
        let entry = ForwardEntry(id: .hypothetical, like: template, message: TargetMessage(payload: []))
        return .remoteTarget(resource.account, entry)
    }

    /// Sends deliveries. With `keepsOrder`, the receiver stores them in the order of the calls, unless an attempt fails.
    package func send(_ items: [Item], keepsOrder: Bool = false) {
        guard keepsOrder else { return send(items, isBacklog: false) }
        ordered += fitting(items)
        sendOrdered()
    }

    /// Sends deliveries in any order. New events pass those of a backlog.
    func send(_ items: [Item], isBacklog: Bool) {
        sendUnordered(fitting(items), as: nil, isBacklog: isBacklog, until: { nil })
    }

    /// Sends deliveries that may wait at the receiver. Once `obstacle` has a failure, those that have not begun are withdrawn.
    package func send(_ items: [Item], until obstacle: @escaping () -> DeliveryFailure?) {
        sendUnordered(fitting(items), as: nil, until: obstacle)
    }

    /// Fails the messages that are too large, and returns the others.
    private func fitting(_ items: [Item]) -> [Item] {
        for item in items where !item.message.fits {
            let text = "A message to another cell must be shorter than \(TargetMessage.maximumBytes >> 20) MB."
            item.completion(.failed(DeliveryFailure.permanent("INVALID_PARAMETER", text).quotingNothing))
        }
        return items.filter { $0.message.fits }
    }

    /// Sends `poll` for each item, or else its message.
    private func sendUnordered(
        _ items: [Item],
        as poll: TargetMessage?,
        isBacklog: Bool = false,
        until obstacle: @escaping () -> DeliveryFailure?
    ) {
        let messages: [TargetMessage] = items.map { poll ?? $0.message }
        exchange(items, messages, isBacklog: isBacklog) { [self] open, _ in
            guard let first = open.first else { return }
            _ = context.clock.schedule(after: Self.delay(after: first.item.rounds), for: .account(target.account)) {
                [self] in
                let failure: DeliveryFailure? = obstacle()
                let next: TargetMessage = failure == nil ? TargetMessage(payload: nil) : .withdrawal
                sendUnordered(open.filter(\.isRunning).map(\.item), as: next, until: obstacle)
                let unknown: [Item] = open.filter { !$0.isRunning }.map(\.item)
                guard let failure else { return sendUnordered(unknown, as: nil, until: obstacle) }
                for item in unknown { item.completion(.failed(failure)) }
            }
        }
    }

    /// Sends the next window. The forwarder may split it over parallel requests, so each message names its predecessor.
    private func sendOrdered() {
        guard !isSendingOrdered, !ordered.isEmpty else { return }
        isSendingOrdered = true
        var (items, messages, bytes) = ([Item](), [TargetMessage](), 0)
        for item in ordered.prefix(Self.orderedWindow.count) where bytes < Self.orderedWindow.bytes {
            var message = item.message
            message.predecessor = items.last?.id.event
            bytes += message.payload?.count ?? 0
            items.append(item)
            messages.append(message)
        }
        ordered.removeFirst(items.count)
        exchange(items, messages) { [self, count = items.count] open, outage in
            ordered.insert(contentsOf: open.map(\.item), at: 0)
            if let outage {
                // Otherwise each window would wait for a timeout of its own.
                let waiting = ordered
                ordered = []
                for item in waiting { item.completion(.failed(outage)) }
            }
            let delay = open.count == count ? Self.delay(after: open[0].item.rounds) : .zero
            _ = context.clock.schedule(after: delay, for: .account(target.account)) { [self] in
                isSendingOrdered = false
                sendOrdered()
            }
        }
    }

    private static func delay(after rounds: Int) -> Duration { .milliseconds(4 << min(rounds, 8)) }

    /// Completes the items that get an outcome. `then` receives the others in order, and a failure to reach the target, if any.
    private func exchange(
        _ items: [Item],
        _ messages: [TargetMessage],
        isBacklog: Bool = false,
        then: @escaping (_ open: [(item: Item, isRunning: Bool)], _ outage: DeliveryFailure?) -> Void
    ) {
        guard let forwarder = context.forwarder, context.isServing else {
            let failure = DeliveryFailure.nodeProblem("CONNECTION_FAILURE", "The node is starting or stopping.")
            for item in items { item.completion(.failed(failure)) }
            return then([], failure)
        }
        // A message may have waited here since it was allowed. A poll only asks about one that has left.
        if messages.first?.payload != nil, let failure = guardrailFailure ?? keyFailure {
            for item in items { item.completion(.failed(failure)) }
            return then([], failure)
        }
        let isOrdered = target.order != nil && !isDeadLetter
        let checkedKey: String? = checksKey ? key.text : nil
        let entries = zip(items, messages).map { item, given in
            var message: TargetMessage = given
            if message.payload != nil { message.checkedKey = checkedKey }
            var entry = ForwardEntry(id: item.id, like: template, traceHeader: item.traceHeader, message: message)
            entry.epoch = isOrdered ? context.epoch(of: target) : 0
            entry.formerIDs = context.formerIDs(of: item.id, moved: item.formerIDs[...])
            return entry
        }
        var open = [(item: Item, isRunning: Bool)?](repeating: nil, count: items.count)
        var (missing, outage) = (items.count, DeliveryFailure?.none)
        forwarder.forward(entries, to: resource.account, isBacklog: isBacklog) { [self] index, result in
            var item = items[index]
            item.rounds += 1
            key.learn(from: result)
            if isOrdered, case .success(.target(.resend, _)) = result {
                let isFirst: Bool = messages[index].payload != nil && messages[index].predecessor == nil
                item.completion(.failed(context.failure(ofResent: entries[index], isFirst: isFirst, to: target)))
            } else if case .success(.target(let verdict, _)) = result, verdict == .running || verdict == .resend,
                item.rounds < Self.maximumRounds
            {
                open[index] = (item, verdict == .running)
            } else if let failure = DeliveryFailure(result, fromTarget: resource.arn) {
                context.recentVerdicts.note(
                    failure.message.withoutQuotes,
                    of: resource.arn,
                    at: context.clock.now,
                    isUnreachable: RecentVerdicts.isUnreachable(result)
                )
                if failure.isOfLink { outage = failure }
                item.completion(.failed(failure))
            } else {
                item.completion(.delivered)
            }
            missing -= 1
            if missing == 0 { then(open.compactMap { $0 }, outage) }
        }
    }
}

extension RouterContext {
    /// The retry policy for a queue or a function of `owner`. Unless the target sets a maximum age, events for another cell wait
    /// for the retention, and keep it when a move brings both accounts into one cell. AWS's default counts as unset, because tools
    /// send it unasked.
    func retryPolicy(of target: RuleTarget, to owner: AccountID, acceptedAt: Timestamp) -> RetryPolicy? {
        guard settings.peers != nil, owner != target.account, !target.isScheduled,
            target.retryPolicy.maximumEventAge == RetryPolicy().maximumEventAge
        else { return nil }
        if isRemote(owner) { return target.retryPolicy.lasting(retention(for: owner, from: target.account)) }
        guard acceptedAt < max(catalog.state.arrival(of: owner), catalog.state.arrival(of: target.account)) else {
            return nil
        }
        return target.retryPolicy.lasting(
            max(retention(for: owner, from: target.account), target.retryPolicy.maximumEventAge)
        )
    }
}
