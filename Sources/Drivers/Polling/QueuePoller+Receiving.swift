import Accounting
import Delivery
import DequeModule
import EventModel
import Queues
import Router
import SansIO

extension QueuePoller {
    struct Receives {
        var calls: Int = 0
        /// The messages that these calls have asked for.
        var requested: Int = 0
        /// Whether the last receive got all that it asked for.
        var hasBacklog: Bool = false
        var awaitsShare: Bool = false
        var isFirst: Bool = true
        /// The memory to expect for a message: that of the largest one in the last receive.
        var messageBytes: Int = 512 << 10
        /// The input of a deletion that a policy refused.
        var deniedDeletion: JSONObject?
        /// The queue's own visibility timeout, for a poller with a window.
        var visibility: (timeout: Duration, validUntil: Timestamp)?
    }

    static let messagesPerCall: Int = 10
    private static let parallelReceives: Int = 4
    private static let longPollSeconds: Int = 20
    private static let maximumVisibility: Duration = .seconds(43_200)
    private static let attributeLifetime: Duration = .seconds(60)
    private static let maximumWaitingDeletions: Int = 100
    /// The messages of a larger response are encoded and filtered in a turn each.
    private static let bytesPerTurn: Int = 256 << 10

    /// Asks for no more than `batches` can take, because the visibility timeout runs while a message waits here.
    func startReceives(forBatches batches: Int) {
        guard !held.hasFullBatch(for: definition), deletions.count < Self.maximumWaitingDeletions else { return }
        // All messages of a FIFO receive may belong to one group, of which only one batch runs.
        let isFIFO = definition.queue.isFIFO
        let wanted = (isFIFO ? min(batches, 1) : batches) * definition.batchSize - held.pendingCount
        let calls = receives.hasBacklog && !isFIFO ? Self.parallelReceives : 1
        while receives.calls < calls, receives.requested < wanted, !receives.awaitsShare {
            guard share.admitsReceive else {
                receives.awaitsShare = true
                return share.wait { [weak self] in
                    self?.receives.awaitsShare = false
                    self?.advance()
                }
            }
            let fitting = max(1, share.memory.ceiling(for: .messages) / 4 / receives.messageBytes)
            receive(min(Self.messagesPerCall, wanted - receives.requested, fitting))
        }
    }

    private func receive(_ count: Int) {
        let isWatched = source.watch(self)
        let isLongPoll = !isWatched && receives.calls == 0
        // A queue of another cell may be unreachable for long, and must not hold up the account's other pollers.
        let slots = isWatched ? 1 : 0
        let began = clock.now
        mayHaveMessages = !isWatched
        receives.calls += 1
        receives.requested += count
        share.receives += slots
        let input: JSONObject = [
            "MaxNumberOfMessages": .integer(count), "WaitTimeSeconds": .integer(isLongPoll ? Self.longPollSeconds : 0),
            "AttributeNames": .array(["All"]), "MessageAttributeNames": .array(["All"]),
        ]
        let end = { [self] (received: Int) in
            receives.calls -= 1
            receives.requested -= count
            receives.hasBacklog = received == count
            share.receives -= slots
            // A server that does not wait must not be asked in a tight loop.
            if isLongPoll, received == 0 { resumeAt = max(resumeAt, began + Self.reviewInterval) }
            advance()
        }
        share.memory.reserve(count * receives.messageBytes, for: .messages) { [self] expected in
            // A long poll must not hold memory while it waits.
            if isLongPoll { expected.resize(to: 0) }
            receiveIfUseful(input, isWatched: isWatched) { [self] result in
                clock.yield(for: owner, as: definition.arn) { [self] in
                    take(result) { [self] received in
                        chargeMemory()
                        expected.resize(to: 0)
                        end(received)
                    }
                }
            }
        }
        // What this poller holds for its window may be what the receive waits for.
        if held.pendingCount > 0, share.memory.isWaiting(for: .messages) { scheduleAdvance() }
    }

    private func receiveIfUseful(_ input: JSONObject, isWatched: Bool, completion: @escaping QueueSource.Completion) {
        let isFirst = receives.isFirst
        receives.isFirst = false
        let proceed = { [self] (isEmpty: Bool) -> Void in
            if isEmpty || mode != .running { return completion(.success([:])) }
            callReceive(input, completion: completion)
        }
        if let deletion = receives.deniedDeletion {
            // A role that may receive but not delete would repeat every message for ever.
            source.call(.delete, deletion) { [self] result in
                if case .failure(let failure) = result, failure.isDenial || failure.isRetryable {
                    return completion(result)
                }
                (receives.deniedDeletion, health.batchFailure) = (nil, nil)
                share.environment.observer?.noteSuccess(of: definition)
                proceed(false)
            }
        } else if isFirst, isWatched {
            // An empty receive would give every idle queue a CloudWatch series at each start.
            source.checkEmpty(completion: proceed)
        } else {
            proceed(false)
        }
    }

    /// Adds the window to the visibility timeout, so that the handler has all of the queue's own.
    private func callReceive(_ input: JSONObject, completion: @escaping QueueSource.Completion) {
        guard definition.window > .zero else { return source.call(.receive, input, completion: completion) }
        if let (timeout, validUntil) = receives.visibility, clock.now < validUntil {
            var input = input
            let total = min(timeout + definition.window, Self.maximumVisibility)
            input["VisibilityTimeout"] = .integer(total.components.seconds)
            return source.call(.receive, input, completion: completion)
        }
        source.visibilityTimeout { [self] result in
            switch result {
            case .failure(let failure): completion(.failure(failure))
            case .success where mode != .running: completion(.success([:]))
            case .success(let timeout):
                receives.visibility = (timeout, clock.now + Self.attributeLifetime)
                callReceive(input, completion: completion)
            }
        }
    }

    private func take(_ result: Result<JSONObject, DeliveryFailure>, then end: @escaping (_ received: Int) -> Void) {
        let values: [JSONValue]
        switch result {
        case .success(let output): values = output["Messages"]?.array ?? []
        case .failure(let failure):
            receiveFailed(failure)
            return end(0)
        }
        let bytes = values.reduce(0) { $0 + ($1.object?["Body"]?.string?.utf8.count ?? 0) }
        let isCostly = bytes * (definition.filter?.textBytes ?? 0) > WorkBudget.lowMark
        let filter = definition.filter
        var judged: [Judged] = []
        clock.inPieces(
            values[...],
            for: owner,
            as: definition.arn,
            of: bytes > Self.bytesPerTurn || isCostly ? 1 : Self.messagesPerCall
        ) { [self] value in
            guard let message = PolledMessage(value, from: definition.queue) else { return }
            if filter?.hasManyValuesToRead(in: message) == true { return judged.append((message, .undecided)) }
            // Running out of these steps refuses nothing, so the meter gets only their number.
            let work = WorkBudget(limit: WorkBudget.lowMark)
            judged.append((message, filter?.verdict(on: message, work: work) ?? .passes))
            share.work.budget().spend(work.spent)
        } then: { [self] in
            guard judged.count == values.count else {
                receiveFailed(.malformedResponse)
                return end(0)
            }
            (health.sourceFailure, health.failedReceives) = (nil, 0)
            judgeCostly(judged, from: 0, by: filter) { [self] judged in
                if !judged.isEmpty, mode != .suspended { hold(judged) }
                end(judged.count)
            }
        }
    }

    private typealias Judged = (PolledMessage, MessageFilter.Verdict)

    /// Filters on another thread the messages that would have held the shard for too long.
    private func judgeCostly(
        _ judged: [Judged],
        from start: Int,
        by filter: MessageFilter?,
        then: @escaping ([Judged]) -> Void
    ) {
        guard let filter, let index = judged[start...].firstIndex(where: { $0.1 == .undecided }) else {
            return then(judged)
        }
        let (environment, message) = (share.environment, judged[index].0)
        let limit = filter.extendedLimit(for: message)
        environment.costlyMessages.run(for: definition.account.number) { [self] end in
            environment.side.run { () -> (MessageFilter.Verdict, Int) in
                let work = WorkBudget(limit: limit)
                return (filter.verdict(on: message, work: work), work.spent)
            } then: { [self] verdict, steps in
                var judged = judged
                judged[index].1 = verdict
                share.work.budget(limit: limit).spend(steps)
                end {
                    clock.yield(for: owner, as: definition.arn) { [self] in
                        judgeCostly(judged, from: index + 1, by: filter, then: then)
                    }
                }
            }
        }
    }

    private func hold(_ judged: [Judged]) {
        mayHaveMessages = true
        receives.messageBytes = judged.reduce(1) { max($0, $1.0.footprint) }
        var removed: [String: [PolledMessage]] = [:]
        var undecided: [PolledMessage] = []
        for (message, verdict) in judged {
            if held.renew(message) {
                // With a very short visibility timeout, every receive would return it.
                resumeAt = max(resumeAt, clock.now + Self.reviewInterval)
            } else if case .removed(let reason) = verdict {
                removed[reason, default: []].append(message)
                deletions.append(message.receiptHandle)
            } else if verdict == .undecided || undecided.contains(where: message.sharesGroup) {
                undecided.append(message)
            } else {
                held.add(message, at: clock.now)
            }
        }
        recordReceived(judged.count)
        for (reason, messages) in removed.sorted(by: { $0.key < $1.key }) { recordFiltered(messages, reason: reason) }
        guard !undecided.isEmpty else { return }
        let text = WorkBudget.excess("Filtering a message") + ". Simplify the patterns."
        recordFailed(undecided, .permanent("FILTER_TOO_COMPLEX", text))
        backOff(afterFailures: 1)
    }

    private func receiveFailed(_ failure: DeliveryFailure) {
        mayHaveMessages = true
        guard mode == .running else { return }
        if health.sourceFailure?.code != failure.code { log(failure) }
        health.sourceFailure = failure
        health.failedReceives += 1
        count { $0.sourceErrors += 1 }
        backOff(afterFailures: health.failedReceives)
    }
}

extension PolledMessage {
    fileprivate func sharesGroup(with other: PolledMessage) -> Bool { groupID != nil && groupID == other.groupID }
}
