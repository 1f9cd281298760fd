import Accounting
import Authorization
import Delivery
import EventModel
import Queues
import SansIO
import Scheduler
import StorePorts

/// The dead letters of this cell, for operators: they are found, shown, sent to their targets again, and removed.
///
/// Whoever asks goes from page to page, so nothing here outlives a request, and a restart needs no recovery.
public final class DeadLetters {
    let intake: BusIntake
    let targets: TargetDispatcher
    unowned let scheduleRunner: any ScheduleRunner
    var context: RouterContext { intake.context }
    /// The queues whose letters are being redriven or removed by a page.
    private var busy: Set<QueueKey> = []
    /// How the services of functions and MQTT sources take their letters back.
    package var plans: [StoredLetter.Kind: LetterHandover.Plan] = [:]
    /// The most queues that ``queues(of:completion:)`` finds.
    public static let mostQueues = 1_000
    private static let pageBytes: UInt64 = 512 << 10
    /// Deliveries that may wait for a target before further letters follow, so that live events do not wait behind many.
    private static let crowd: UInt64 = 256

    init(intake: BusIntake, targets: TargetDispatcher, scheduleRunner: any ScheduleRunner) {
        self.intake = intake
        self.targets = targets
        self.scheduleRunner = scheduleRunner
    }

    /// A key that is higher than that of every letter so far. Letters that come back later have higher ones.
    public var end: MessageKey { MessageKey(major: context.store.nextSequence(), minor: 0) }

    /// Finds the dead-letter queues of deliveries: those that a target names, and those whose first message is a dead letter.
    ///
    /// - Parameters:
    ///   - account: the owner of the queues; nil for all.
    ///   - isForOwner: whether to ignore the targets of other accounts.
    ///   - remote: receives the queues of other cells that targets name, before the completion.
    ///   - completion: receives the first queues by region, account and name, with their sizes.
    public func queues(
        of account: AccountID?,
        isForOwner: Bool = false,
        remote: @escaping ([QueueKey]) -> Void = { _ in },
        completion: @escaping ([(queue: QueueKey, size: QueueSize)]) -> Void
    ) {
        var named: Set<QueueKey> = []
        let state = context.catalog.state
        context.clock.inPieces(Array(state.revisions.keys)[...], for: .account(isForOwner ? account : nil)) { key in
            guard !isForOwner || state.revision(key)?.bus.account == account else { return }
            // The cell of a subscriber lists its queue.
            if let subscription = state.revision(key)?.target.subscription,
                !state.accounts.contains(subscription.account)
            {
                return
            }
            let letters = state.revision(key)?.target.definition["DeadLetterConfig"]?.object?["Arn"]?.string
            guard let queue = letters.flatMap({ ARN($0) }).flatMap({ QueueKey($0) }) else { return }
            if account == nil || queue.account == account { named.insert(queue) }
        } then: { [self] in
            remote(named.filter(isRemote).sorted { $0.description < $1.description })
            context.queues.find(of: account) { [named] queue, size in
                size.count > 0 || named.contains(queue)
            } completion: { [self, named] queues in
                choose(among: queues, named) { [self] found in
                    completion(found.compactMap { queue in context.queues.size(of: queue).map { (queue, $0) } })
                }
            }
        }
    }

    /// The first kept queues that have letters, by account and age. There is one more than ``mostQueues`` if the list is cut.
    package func keptQueues(of account: AccountID?, in region: String? = nil) -> [KeptQueue] {
        var found: [KeptQueue] = []
        for owner in account.map({ [$0] }) ?? context.queues.accountsWithKeptQueues where found.count <= Self.mostQueues
        {
            found += context.queues.wholeKeptQueues(of: owner).filter {
                $0.size.count > 0 && (region == nil || $0.key.region == region)
            }
        }
        return Array(found.prefix(Self.mostQueues + 1))
    }

    /// Keeps the first queues that a target names, or whose first message is a dead letter.
    private func choose(among queues: [QueueKey], _ named: Set<QueueKey>, completion: @escaping ([QueueKey]) -> Void) {
        var rest = queues[...]
        var found: [QueueKey] = []
        func goOn() {
            while found.count <= Self.mostQueues, let queue = rest.popFirst() {
                guard !named.contains(queue) else {
                    found.append(queue)
                    continue
                }
                guard context.queues.size(of: queue) != nil else { continue }
                return context.queues.look(into: queue, after: nil, limit: 1, bytes: 1) { result in
                    if let first = try? result.get().first, StoredLetter(first) != nil { found.append(queue) }
                    goOn()
                }
            }
            completion(found)
        }
        goOn()
    }

    /// Does something with the next letters of a queue. `refusal` says why the caller may not send a letter its way.
    /// `withholds` tells which letters it may not read, and `detour` replaces the way to their targets.
    package func page(
        _ request: LetterRequest,
        refusal: @escaping (LetterRoute) -> String? = { _ in nil },
        withholds: @escaping (StoredLetter) -> Bool = { _ in false },
        detour: LetterHandover.Plan? = nil,
        completion: @escaping (Result<LetterPage, LetterFault>) -> Void
    ) {
        precondition(request.action != .send || detour != nil, "letters need a destination")
        let changes = request.action.isChange
        // Otherwise, deliveries would begin whose letters cannot be removed.
        guard !changes || !context.queues.paused.contains(request.queue.account) else {
            let notice: String? = context.suspensionNotice(of: request.queue.account)
            return completion(.failure(notice.map { LetterFault(text: $0) } ?? LetterFault(.busy, request.queue)))
        }
        guard !changes || busy.insert(request.queue).inserted else {
            var page = LetterPage()
            page.wait = "another command works on the queue"
            page.cursor = request.after
            return completion(.success(page))
        }
        let finish = { [self] (result: Result<LetterPage, LetterFault>) in
            if changes { busy.remove(request.queue) }
            completion(result)
        }
        look(request) { [self] result, end in
            switch result {
            case .failure(let fault): finish(.failure(fault))
            case .success(let messages):
                let letters = messages.map { message -> (MessageKey, StoredLetter?) in
                    let letter = StoredLetter(message)
                    let isOwn =
                        request.owner.map {
                            ARN(letter?.rule ?? "")?.account == $0.description || letter?.subscriber == $0
                        }
                        ?? true
                    return (message.key, isOwn ? letter : nil)
                }
                let isPlan = request.action == .plan || request.action == .redrive
                let planned = isPlan && detour == nil ? letters.compactMap(\.1) : []
                readSchedules(of: planned) { [self] schedules in
                    var work = LetterWork(
                        queue: request.queue,
                        schedules: schedules,
                        now: context.clock.now,
                        budget: context.work(of: request.queue.account),
                        refusal: refusal
                    )
                    work.withholds = withholds
                    work.detour = detour
                    askRemoteQueues(of: planned, work) { [self] work in
                        var page = LetterPage()
                        page.cursor = request.after
                        page.isLast = letters.isEmpty
                        page.end = end
                        page.isExport = request.action == .export
                        take(letters[...], work, request, onto: page, completion: finish)
                    }
                }
            }
        }
    }

    /// Reads the messages of a page, and the end of a queue of another cell.
    private func look(
        _ request: LetterRequest,
        completion: @escaping (Result<[QueuedMessage], LetterFault>, _ end: MessageKey?) -> Void
    ) {
        let queue = request.queue
        if queue.isKept, context.queues.size(of: queue) == nil {
            // A kept queue exists only while it is needed.
            if context.catalog.state.accounts.contains(queue.account) { return completion(.success([]), nil) }
            let text: String = "This cell does not host account \(queue.account): ask its cell for its kept letters."
            return completion(.failure(LetterFault(text: text)), nil)
        }
        guard !isRemote(queue) else {
            return RemoteLetters(context: context).look(request) { completion($0.map(\.messages), try? $0.get().end) }
        }
        context.queues.look(
            into: queue,
            after: request.after,
            limit: request.mostRead,
            bytes: Self.pageBytes,
            needsKey: request.usesEvents,
            for: request.choice.busOwner
        ) {
            completion($0.mapError { LetterFault($0, queue) }, nil)
        }
    }

    /// Whether another cell has a queue. The store keeps the queues of an account that was removed here.
    public func isRemote(_ queue: QueueKey) -> Bool {
        context.isRemote(queue.account) && context.queues.size(of: queue) == nil
    }

    /// Letters with many policies to compile take several turns. A page that changes something ends early instead, because its
    /// targets must not change between their checks and the write.
    private func take(
        _ letters: ArraySlice<(MessageKey, StoredLetter?)>,
        _ work: LetterWork,
        _ request: LetterRequest,
        onto page: LetterPage,
        completion: @escaping (Result<LetterPage, LetterFault>) -> Void
    ) {
        var page = page
        var work = work
        let turnEnd: Int = context.decider.loadingSteps + PolicyDecider.loadingStepsPerTurn
        for index in letters.indices {
            let (key, letter) = letters[index]
            if let end = request.before, key >= end {
                page.isLast = true
                break
            }
            guard let letter else {
                page.skipped[key] = .other
                page.cursor = key
                continue
            }
            if request.choice.includes(letter) {
                if max(page.letters.count, work.count) >= request.limit { break }
                if context.decider.loadingSteps > turnEnd {
                    if request.action.isChange { break }
                    return context.clock.yield(for: .account(request.queue.account)) { [self, work, page] in
                        take(letters[index...], work, request, onto: page, completion: completion)
                    }
                }
                guard take(letter, request, &page, &work) else { break }
            }
            page.cursor = key
        }
        carryOut(work, page, request) { [self, work] result in
            guard case .success(let page) = result else { return completion(result) }
            handOver(work, page, request, completion: completion)
        }
    }

    /// Notes what to do with a letter; false if it has to wait.
    private func take(
        _ letter: StoredLetter,
        _ request: LetterRequest,
        _ page: inout LetterPage,
        _ work: inout LetterWork
    ) -> Bool {
        let action: LetterRequest.Action = request.action
        if work.withholds(letter) || request.usesEvents && letter.sourceKey?.fault(in: context.keys) != nil {
            // The page must not tell whether such a letter has one of the events.
            if !request.choice.isByEvent { page.skipped[letter.key] = .withheld }
            return true
        }
        guard request.choice.includesEvent(of: letter) else { return true }
        if action != .peek, action != .export { page.found += request.choice.ids(of: letter) }
        if letter.isReceived, !action.isView {
            page.skipped[letter.key] = .received
            return true
        }
        switch action {
        case .count: page.add(letter)
        case .peek, .export: page.letters.append(letter)
        case .purge:
            page.add(letter)
            work.keys.append(letter.key)
        case .plan, .redrive, .send:
            switch delivery(of: letter, &work).flatMap(checkingKeys) {
            case .failure(let obstacle): page.add(letter, obstacle: obstacle.text)
            case .success where action == .plan: page.add(letter)
            case .success(.handover(let handover)):
                work.handovers.append(.init(letter: letter, handover: handover, cursor: page.cursor))
            case .success(.occurrence(let occurrence)): work.occurrences.append((occurrence, letter))
            case .success(.event(let event, let target, let bus)):
                page.wait = reasonToWait(event, bus, beside: work)
                if page.wait == nil { waitIfCrowded(target, of: bus, &page) }
                guard page.wait == nil else { return false }
                work.add(event, target, bus, letter.key)
                page.add(letter)
            }
        }
        return true
    }

    /// A letter stays in its queue while its delivery could not use a key.
    private func checkingKeys(_ delivery: RepeatedDelivery) -> Result<RepeatedDelivery, LetterFault> {
        guard case .event(_, let key, _) = delivery, let fault = targets.target(key).flatMap(targets.keyFault) else {
            return .success(delivery)
        }
        return .failure(LetterFault(text: fault.detail))
    }

    /// Writes the deliveries, and then removes the letters. A crash in between repeats deliveries, and loses none.
    private func carryOut(
        _ work: LetterWork,
        _ page: LetterPage,
        _ request: LetterRequest,
        completion: @escaping (Result<LetterPage, LetterFault>) -> Void
    ) {
        guard request.action == .redrive else { return remove(work.keys, page, request, completion: completion) }
        guard !work.keys.isEmpty else { return run(work, page, request, completion: completion) }
        intake.append(work.batch) { [self] result in
            switch result {
            case .failure(let error):
                completion(.failure(LetterFault(text: "The letters stay in the queue: \(error.reason).")))
            case .success:
                for bus in work.buses { context.books[bus, default: BusBook()].created += 1 }
                remove(work.keys, page, request) { [self] result in
                    guard case .success(let page) = result else { return completion(result) }
                    run(work, page, request, completion: completion)
                }
            }
        }
    }

    func remove(
        _ keys: [MessageKey],
        _ page: LetterPage,
        _ request: LetterRequest,
        completion: @escaping (Result<LetterPage, LetterFault>) -> Void
    ) {
        guard !keys.isEmpty else { return completion(.success(page)) }
        let finish = { (result: Result<Int, LetterFault>) in
            completion(
                result.map { count in
                    var page = page
                    // What a consumer has deleted meanwhile was sent all the same, but not removed here.
                    page.done += request.action == .purge ? count : keys.count
                    return page
                }
            )
        }
        if isRemote(request.queue) {
            return RemoteLetters(context: context).remove(keys, from: request.queue, completion: finish)
        }
        context.queues.remove(keys, from: request.queue, for: request.choice.busOwner) { [context] result in
            context.observer?.noteChange(ofLettersIn: request.queue, lost: 0)
            if request.action != .redrive, case .success = result {
                context.history?.note(QueueConsumption(.removed, keys, in: request.queue.description))
            }
            finish(result.mapError { LetterFault($0, request.queue) })
        }
    }

    /// Why a delivery cannot begin now; nil when it can.
    private func reasonToWait(_ event: [UInt8], _ bus: BusAddress, beside work: LetterWork) -> String? {
        if context.isDraining { return "the node is draining" }
        guard intake.hasRoom(beside: work.bytes) else { return "the node has much to write" }
        let usage = context.ledger[bus.account]
        return usage.excess(writing: work.bytes + event.count)?.description
    }

    private func waitIfCrowded(_ target: UInt64, of bus: BusAddress, _ page: inout LetterPage) {
        let waiting = targets.delivery.backlog(of: target).count
        guard waiting > Self.crowd else { return }
        let arn = context.catalog.state.revision(target)?.target.arn ?? "the target"
        page.wait = "\(waiting) deliveries wait for \(arn)"
        page.waitFailure = context.catalog.state.revision(target).flatMap { context.observer?.lastFailure(of: $0) }
        page.waitBus = bus
    }
}

extension LetterFault {
    package init(_ fault: QueueFault, _ queue: QueueKey) {
        switch fault {
        case .noSuchQueue: text = "The queue \(queue) does not exist."
        case .busy:
            text = "The account of the queue \(queue) is moving to another cell, or is suspended: try again later."
        case .key(let fault): text = "The queue \(queue) cannot be read. \(fault.message)"
        case .store(let error): text = "The queue \(queue) cannot be read or changed: \(error.reason)."
        default: text = "The queue \(queue) cannot be read: \(fault)."
        }
    }
}
