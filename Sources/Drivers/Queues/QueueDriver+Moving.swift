import Accounting
import EventModel
import SansIO
import StorePorts

/// Message move tasks, which run in memory: a restart ends them, and the remaining messages stay in the source queue.
extension QueueDriver {
    private static let moveBatch = 10
    /// How long messages stay hidden in the source queue while a step moves them.
    private static let moveHiding = Duration.seconds(60)

    /// Starts to move the messages of a dead-letter queue to `destination`, or to the queues that they came from.
    /// The task fails at the first queue for which `refusal` gives a reason. With an `outlet`, the destination is in
    /// another cell.
    public func startMove(
        from source: QueueKey,
        to destination: QueueKey?,
        rate: Int?,
        outlet: QueueMoveOutlet? = nil,
        refusal: @escaping (Queue) -> String? = { _ in nil }
    ) -> Result<QueueMoveTask, QueueMoveFault> {
        guard let state = queues[source] else { return .failure(.noSuchSource) }
        var target: QueueState?
        if let destination, outlet != nil {
            guard destination.name.hasSuffix(".fifo") == state.queue.attributes.isFIFO else {
                return .failure(.otherType)
            }
        } else if let destination {
            guard let found = queues[destination] else { return .failure(.noSuchDestination) }
            guard found !== state else { return .failure(.sameQueue) }
            guard found.queue.attributes.isFIFO == state.queue.attributes.isFIFO else { return .failure(.otherType) }
            target = found
        }
        guard !sources(ofDeadLetterQueue: source).isEmpty else { return .failure(.notDeadLetterQueue) }
        var known = moves[state.queue.number] ?? []
        guard !known.contains(where: { $0.isActive }) else { return .failure(.alreadyRunning) }
        let active = moves.values.joined().filter { $0.isActive }
        let own = active.count { $0.state.queue.key.account == source.account }
        let free = limits.runningMoveTasks - active.count
        let limit = min(limits.runningMoveTasks, state.usage.share(used: own, free: free))
        guard free > 0, own < limit else { return .failure(.tooManyTasks(limit: limit)) }
        let task = QueueMoveTask(
            id: MessageID(using: &generator),
            source: source.arn,
            destination: destination?.arn,
            rate: rate,
            status: .running,
            moved: 0,
            toMove: 0,
            startedAt: clock.wall
        )
        let move = QueueMove(task, from: state, to: target)
        move.refusal = refusal
        move.outlet = outlet
        known.append(move)
        moves[state.queue.number] = known.suffix(limits.rememberedMoveTasks)
        store.counts(queue: state.queue.number, now: clock.now) { result in
            if case .success(let counts) = result { move.task.toMove = counts.visible }
        }
        step(move)
        return .success(task)
    }

    /// The latest tasks of a source queue, newest first.
    public func moves(from source: QueueKey, limit: Int) -> [QueueMoveTask] {
        guard let state = queues[source] else { return [] }
        return (moves[state.queue.number] ?? []).reversed().prefix(limit).map { $0.task }
    }

    /// The task with that id, or nil.
    public func move(id: MessageID) -> QueueMoveTask? {
        find(id)?.task
    }

    /// Asks a running task to stop; nil when no such task runs.
    public func cancelMove(id: MessageID) -> QueueMoveTask? {
        guard let move = find(id), move.task.status == .running else { return nil }
        move.task.status = .cancelling
        if let timer = move.timer {
            clock.cancel(timer)
            move.timer = nil
            move.task.status = .cancelled
        }
        return move.task
    }

    func stopMoveTasks() {
        for move in moves.values.joined() { end(move, .cancelled) }
    }

    func forgetMoves(from state: QueueState) {
        for move in moves[state.queue.number] ?? [] { end(move, .cancelled) }
        moves[state.queue.number] = nil
    }

    private func find(_ id: MessageID) -> QueueMove? {
        for list in moves.values {
            if let move = list.first(where: { $0.task.id == id }) { return move }
        }
        return nil
    }

    private func end(_ move: QueueMove, _ status: QueueMoveTask.Status, failure: String? = nil) {
        guard move.isActive else { return }
        move.task.status = status
        move.task.failure = failure
        if let timer = move.timer { clock.cancel(timer) }
        move.timer = nil
    }

    private func step(_ move: QueueMove) {
        let bytes: Int = budget(reading: Self.moveBatch, from: move.state).bytes
        move.state.usage.memory.reserve(bytes, for: .receives) { [weak self] in self?.step(move, in: $0) }
    }

    private func step(_ move: QueueMove, in memory: MemoryReservation) {
        guard move.task.status == .running else { return end(move, .cancelled) }
        let now = clock.now
        let state = move.state
        if let fault = keyFault(state.queue.key) ?? move.destination.flatMap({ keyFault($0.queue.key) }) {
            return end(move, .failed, failure: fault.message)
        }
        store.receive(
            queue: state.queue.number,
            now: now,
            limit: min(Self.moveBatch, move.task.rate ?? Self.moveBatch),
            hiddenUntil: now + Self.moveHiding,
            redrive: nil,
            within: ReadReservation(bytes: memory.bytes, in: memory)
        ) { [self] result in
            switch result {
            case .failure(let error): end(move, .failed, failure: error.reason)
            case .success(let receipt):
                state.inFlight += receipt.messages.count
                if receipt.messages.isEmpty {
                    end(move, move.task.status == .cancelling ? .cancelled : .completed)
                } else if move.task.status != .running {
                    handBack(receipt.messages.map { $0.key }, to: state)
                    end(move, .cancelled)
                } else if let outlet = move.outlet {
                    send(receipt.messages[...], through: outlet, of: move) { [self] failure in
                        proceed(move, after: receipt.messages.count, in: memory, failure: failure)
                    }
                } else {
                    forward(receipt.messages, of: move, in: memory)
                }
            }
        }
    }

    private func forward(_ messages: [ReceivedMessage], of move: QueueMove, in memory: MemoryReservation) {
        // The messages and their copies stay until they are written.
        memory.resize(to: 2 * messages.reduce(0) { $0 + $1.content.count })
        var groups: [QueueMoveGroup] = []
        var left: [MessageKey] = []
        var fault: String?
        let now = clock.now
        for message in messages {
            guard fault == nil, var content = move.state.content(of: message.content) else {
                fault = fault ?? "CouldNotReadMessage"
                left.append(message.key)
                continue
            }
            let target = destination(of: content, move)
            guard case .success(let destination) = target else {
                if case .failure(let reason) = target { fault = reason.text }
                left.append(message.key)
                continue
            }
            content.id = MessageID(using: &generator)
            content.home = destination.arn
            let group = destination.group(content.groupID)
            let bytes = content.encoded
            let moved = QueueMessage(key: message.key, sentAt: now, visibleAt: now, group: group, content: bytes)
            if let index = groups.firstIndex(where: { $0.destination === destination }) {
                groups[index].keys.append(message.key)
                groups[index].messages.append(moved)
            } else {
                groups.append(QueueMoveGroup(destination: destination, keys: [message.key], messages: [moved]))
            }
        }
        handBack(left, to: move.state)
        write(groups[...], of: move) { [self] failure in
            proceed(move, after: messages.count, in: memory, failure: failure ?? fault)
        }
    }

    private func proceed(_ move: QueueMove, after count: Int, in memory: MemoryReservation, failure: String?) {
        memory.resize(to: 0)
        if let failure { return end(move, .failed, failure: failure) }
        guard move.task.status == .running else { return end(move, .cancelled) }
        let pause = move.task.rate.map { Duration.milliseconds(count * 1000 / $0) } ?? .zero
        move.timer = clock.schedule(after: pause, for: .account(move.state.queue.key.account)) { [weak self] in
            move.timer = nil
            self?.step(move)
        }
    }

    /// Deletes each message once the other cell has it. One at a time, so that they keep their order.
    private func send(
        _ messages: ArraySlice<ReceivedMessage>,
        through outlet: @escaping QueueMoveOutlet,
        of move: QueueMove,
        _ done: @escaping (String?) -> Void
    ) {
        let stop: (ArraySlice<ReceivedMessage>, String?) -> Void = { [self] rest, failure in
            handBack(rest.map { $0.key }, to: move.state)
            done(failure)
        }
        guard let message = messages.first, move.task.status == .running else { return stop(messages, nil) }
        guard let content = move.state.content(of: message.content) else {
            return stop(messages, "CouldNotReadMessage")
        }
        outlet(content) { [self] failure in
            if let failure { return stop(messages, failure) }
            store.delete(queue: move.state.queue.number, keys: [message.key]) { [self] result in
                if case .failure(let error) = result { return stop(messages.dropFirst(), error.reason) }
                move.state.inFlight = max(0, move.state.inFlight - 1)
                move.task.moved += 1
                statistics.moved += 1
                let destination: String = move.task.destination?.description ?? ""
                onConsumption?(QueueConsumption(.moved(to: destination), [message.key], in: move.state.arn))
                send(messages.dropFirst(), through: outlet, of: move, done)
            }
        }
    }

    private struct MoveRefusal: Error {
        var text: String
    }

    private func destination(
        of content: QueueMessageContent,
        _ move: QueueMove
    ) -> Result<QueueState, MoveRefusal> {
        if let destination = move.destination {
            guard destination.pull == nil || content.home == destination.arn else {
                return .failure(MoveRefusal(text: destination.queue.key.pullRefusal))
            }
            let text: String? =
                destination.isRemoved ? "AWS.SimpleQueueService.NonExistentQueue" : move.refusal(destination.queue)
            return text.map { .failure(MoveRefusal(text: $0)) } ?? .success(destination)
        }
        guard let arn = ARN(content.home), let home = state(of: arn) else {
            return .failure(MoveRefusal(text: "AWS.SimpleQueueService.NonExistentQueue"))
        }
        // A message that was sent to the dead-letter queue itself, like event deliveries, has no other source. Moving the
        // message there would delete it, because its key stays the same.
        guard home !== move.state else { return .failure(MoveRefusal(text: "CouldNotDetermineMessageSource")) }
        if let text = move.refusal(home.queue) { return .failure(MoveRefusal(text: text)) }
        return .success(home)
    }

    /// Writes each group to its queue and then deletes it from the source. A crash in between repeats the write, which then
    /// overwrites the messages with the same keys.
    private func write(
        _ groups: ArraySlice<QueueMoveGroup>,
        of move: QueueMove,
        _ done: @escaping (String?) -> Void
    ) {
        guard let group = groups.first else { return done(nil) }
        guard mayAddRows(to: group.destination, else: { [self] in write(groups, of: move, done) }) else { return }
        guard !group.destination.isRemoved else {
            for left in groups { handBack(left.keys, to: move.state) }
            return done("AWS.SimpleQueueService.NonExistentQueue")
        }
        // An account that moves would leave behind what arrives after its queue was copied.
        let owner: AccountID = group.destination.queue.key.account
        guard owner == move.state.queue.key.account || !paused.contains(owner) else {
            for left in groups { handBack(left.keys, to: move.state) }
            return done("Account \(owner) is suspended or moving. Start the task again later.")
        }
        // Within an account, the messages only move.
        let usage = group.destination.usage
        let added = usage === move.state.usage ? 0 : group.messages.reduce(0) { $0 + $1.content.count }
        if let excess = usage.excess(storing: added) {
            for left in groups { handBack(left.keys, to: move.state) }
            return done(excess.description)
        }
        usage.store(added)
        var send = QueueSend(
            queue: group.destination.queue.number,
            messages: group.messages,
            mayRepeat: true,
            durable: true
        )
        send.usesReserve = true
        store.send(send) { [self] result in
            usage.store(-added)
            wake(group.destination)
            if case .failure(let error) = result {
                for left in groups { handBack(left.keys, to: move.state) }
                return done(error.reason)
            }
            store.delete(queue: move.state.queue.number, keys: group.keys) { [self] result in
                if case .failure(let error) = result { return done(error.reason) }
                let count = group.keys.count
                move.state.inFlight = max(0, move.state.inFlight - count)
                move.task.moved += UInt64(count)
                statistics.moved += UInt64(count)
                onConsumption?(QueueConsumption(.moved(to: group.destination.arn), group.keys, in: move.state.arn))
                write(groups.dropFirst(), of: move, done)
            }
        }
    }
}
