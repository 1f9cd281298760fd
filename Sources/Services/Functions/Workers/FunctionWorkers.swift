import EventModel
import Router
import SansIO

/// Hands the invocations of functions to their workers.
///
/// A worker asks for an invocation, runs it, reports the outcome and asks again. Workers are somewhere else: one that vanishes is
/// noticed when it asks again, or when the time limit of its invocation has passed. Nothing here is durable. What comes back
/// without success is still in a retry queue, or its caller is told.
///
/// So an invocation can run twice: after a restart, nobody knows that a worker still runs it. If that worker reports success, it
/// counts for whichever attempt there is by then.
public final class FunctionWorkers {
    /// The name of the node's machine while any process there can use its admin API, as deployed code could.
    package var machineWithOpenAdmin: () -> String? = { nil }

    private let clock: any ClockPort
    let settings: WorkerSettings
    /// Whether an account is moving to another cell, so that none of its invocations may run on.
    private let isPaused: (AccountID) -> Bool
    private var lines: [FunctionAddress: FunctionLine] = [:]
    private var uses: [AccountID: FunctionUse] = [:]
    private let use = FunctionUse()
    /// The functions that were found without a worker, and had none since.
    private var missed = RecentKeys<FunctionAddress>(lifetime: .seconds(86_400), limit: 10_000)
    /// Why the calls of a function's URL pause.
    private var urlFailures: [FunctionAddress: String] = [:]
    /// The invocations that have succeeded although nothing was known of them here, or no longer.
    private var finished: [AccountID: RecentKeys<Finished>] = [:]
    package internal(set) var failures: RecentFailures = RecentFailures()
    /// Longer ids are no ids of invocations.
    private static let longestID = 64
    private var lastNumber: UInt64 = 0
    private var isSweeping = false
    private var isStopped = false
    /// Has the versions and limits of deployed functions.
    let catalog: Catalog
    /// The unique ID of a role, if it exists.
    let roleID: (_ arn: String) -> String?
    /// See ``FunctionPort/observe(_:)``.
    var observers: [(String) -> Void] = []

    private struct Finished: Hashable {
        var function: FunctionAddress
        var requestID: String
    }

    init(
        clock: any ClockPort,
        settings: WorkerSettings,
        catalog: Catalog,
        roleID: @escaping (String) -> String?,
        isPaused: @escaping (AccountID) -> Bool
    ) {
        (self.clock, self.settings, self.catalog) = (clock, settings, catalog)
        (self.roleID, self.isPaused) = (roleID, isPaused)
    }

    /// Whether a worker runs the function. One with a URL is not run from the beginning of an outage until a call succeeds.
    public func isServed(_ function: FunctionAddress) -> Bool {
        guard urlFailures[function] == nil else { return false }
        return lines[function]?.isServed(now: clock.now, patience: settings.patience) ?? false
    }

    /// Whether further invocations of a function can be given to a worker, or may wait for one in memory.
    func hasRoom(_ function: FunctionAddress) -> Bool {
        guard let line = lines[function], line.isServed(now: clock.now, patience: settings.patience) else {
            return false
        }
        return (!line.idle.isEmpty && mayStart(in: line)) || hasRoom(for: Invocation.smallestSize, in: line)
    }

    /// Notes that a function has no worker; true the first time, and again after a day. False for a function whose URL fails.
    func noteMissing(_ function: FunctionAddress) -> Bool {
        urlFailures[function] == nil && missed.insert(function, now: clock.now)
    }

    /// Notes why the calls of a function's URL pause; nil when the URL works.
    func note(urlFailure: String?, of function: FunctionAddress) {
        if urlFailure == nil, urlFailures[function] != nil { announce(function) }
        urlFailures[function] = urlFailure
    }

    /// Tells the observers on a later turn.
    func announce(_ function: FunctionAddress) {
        for observer in observers { clock.yield(for: .node) { observer(function.arn) } }
    }

    /// Why nobody runs a function, and what to do.
    public func whyUnserved(_ reference: FunctionReference) -> String {
        guard let failure = urlFailures[reference.function] else {
            return "No worker runs \(reference.arn). Start one with `busbar function run`."
        }
        return "The URL of the function fails: \(failure)"
    }

    /// The workers of a function.
    public func summary(of function: FunctionAddress) -> WorkerSummary {
        guard let line = lines[function] else { return WorkerSummary() }
        var summary = WorkerSummary()
        summary.add(line)
        summary.timeout = line.stated?.timeout
        summary.handler = line.stated?.handler
        return summary
    }

    /// The workers of a function by name, each with the invocation that it runs.
    package func list(of function: FunctionAddress) -> [(name: String, work: (Invocation, since: Timestamp)?)] {
        guard let line = lines[function] else { return [] }
        return (line.idle.map { TextKey($0.request.worker) } + line.running.keys).sorted().map { name in
            (name.text, line.running[name].map { ($0.invocation, $0.since) })
        }
    }

    /// The workers and invocations of all functions together.
    public var total: WorkerSummary { lines.values.reduce(into: WorkerSummary()) { $0.add($1) } }
}

extension WorkerSummary {
    fileprivate mutating func add(_ line: FunctionLine) {
        idle += line.idle.count
        running += line.running.count
        waiting += line.waitingCount
    }
}

/// Invocations.
extension FunctionWorkers {
    /// Gives an invocation to a worker, now or as soon as one is free.
    ///
    /// - Parameters:
    ///   - invocation: the invocation.
    ///   - clearance: made only if the invocation waits. Unless it holds when a worker is free, the outcome is `noRoom`.
    ///   - completion: receives the outcome on a later turn, exactly once if the invocation is taken.
    /// - Returns: why the invocation is not taken; nil when it is.
    package func invoke(
        _ invocation: Invocation,
        under clearance: @autoclosure () -> Clearance?,
        completion: @escaping (InvocationOutcome) -> Void
    ) -> InvocationRefusal? {
        let now = clock.now
        if isFinished(invocation) {
            clock.yield(for: clock.turns.owner) { completion(.succeeded([])) }
            return nil
        }
        guard let line = lines[invocation.function.function], line.isServed(now: now, patience: settings.patience)
        else { return .noWorker }
        var invocation = invocation
        invocation.version = catalog.state.version(invocation.function, requestID: invocation.requestID)?.name
        var waiting = FunctionLine.Waiting(invocation: invocation, since: now, completion: completion)
        if !line.idle.isEmpty, line.waitingCount == 0, mayStart(in: line) {
            line.count(invocation.size)
            assign(waiting, in: line)
            return nil
        }
        guard hasRoom(for: invocation.size, in: line) else { return .noRoom }
        line.count(invocation.size)
        waiting.clearance = clearance()
        line.append(waiting)
        return nil
    }

    /// Whether a further invocation may wait. An account may use at most as much as is left, and so may each of its functions, so
    /// that there is always room for others. One invocation may wait in any case.
    private func hasRoom(for size: Int, in line: FunctionLine) -> Bool {
        if line.waitingCount == 0 { return concurrency(of: line.function) > 0 }
        let free = min(settings.accountBytes, settings.totalBytes - use.bytes) - line.use.bytes
        return line.bytes + size <= free
    }

    private func mayStart(in line: FunctionLine) -> Bool { line.running.count < concurrency(of: line.function) }

    /// Gives an invocation to an idle worker: if possible one that has its version ready, or else one without a program.
    private func assign(_ waiting: FunctionLine.Waiting, in line: FunctionLine) {
        var index = 0
        if let (name, version) = version(of: waiting.invocation) {
            let id = launchID(name, version)
            index =
                line.idle.firstIndex { $0.request.ready == id } ?? line.idle.firstIndex { $0.request.ready == nil } ?? 0
        }
        let worker = line.idle.remove(at: index)
        start(waiting, by: worker.request, in: line)
        worker.answer(waiting.invocation)
    }

    /// Starts invocations that have waited for the function's concurrency limit.
    private func assignWaiting(in line: FunctionLine) {
        while !line.idle.isEmpty, mayStart(in: line), let waiting = takeOldest(of: line) { assign(waiting, in: line) }
    }

    /// Call it after a function was deployed, changed or deleted.
    func noteChange(of function: FunctionAddress) {
        announce(function)
        guard let line = lines[function] else { return }
        if catalog.state.functions[function]?.deployment == nil {
            while let idle = remove(from: line, where: \.request.runsDeployment) { idle.answer(nil) }
        }
        assignWaiting(in: line)
    }

    private func start(_ waiting: FunctionLine.Waiting, by worker: WorkerRequest, in line: FunctionLine) {
        line.running[TextKey(worker.worker)] = FunctionLine.Running(
            invocation: waiting.invocation,
            since: clock.now,
            limit: clock.now + timeLimit(of: waiting.invocation, at: worker) + settings.grace,
            completion: waiting.completion
        )
    }
}

/// Workers.
extension FunctionWorkers {
    /// Asks for an invocation. What the worker ran before and did not report is lost.
    ///
    /// - Parameters:
    ///   - request: the worker and its function.
    ///   - answer: receives an invocation, or nil when the wait is over; never called after ``cancel(_:)``.
    /// - Returns: a token for ``cancel(_:)``; nil when the account has too many workers, and `answer` is not called.
    public func next(_ request: WorkerRequest, answer: @escaping (Invocation?) -> Void) -> WorkerToken? {
        if !isServed(request.function) { announce(request.function) }
        leave(request.function, worker: request.worker)
        missed.remove(request.function)
        let line = line(of: request.function)
        guard line.use.workers < settings.workersPerAccount else { return nil }
        let now = clock.now
        lastNumber += 1
        line.heardOf = now
        line.stated = (request.timeout, request.handler)
        sweepLater()
        let token = WorkerToken(function: request.function, number: lastNumber)
        if mayStart(in: line), let waiting = takeOldest(of: line) {
            line.use.workers += 1
            start(waiting, by: request, in: line)
            answer(waiting.invocation)
        } else if isStopped || request.wait <= .zero {
            answer(nil)
        } else {
            line.use.workers += 1
            let until = now + request.wait
            line.idle.append(FunctionLine.Idle(number: token.number, request: request, until: until, answer: answer))
        }
        return token
    }

    private func line(of function: FunctionAddress) -> FunctionLine {
        if let line = lines[function] { return line }
        let use = uses[function.account] ?? FunctionUse(of: self.use)
        uses[function.account] = use
        use.functions += 1
        let line = FunctionLine(function, use, now: clock.now)
        lines[function] = line
        return line
    }

    /// Ends the request of a worker that has disconnected.
    public func cancel(_ token: WorkerToken) {
        _ = lines[token.function].flatMap { remove(from: $0) { $0.number == token.number } }
    }

    /// Answers the request of a worker that has ended its side of the connection: it has most likely gone, and must not get an
    /// invocation.
    public func endWait(_ token: WorkerToken) {
        lines[token.function].flatMap { remove(from: $0) { $0.number == token.number } }?.answer(nil)
    }

    /// Answers the requests for the functions of some accounts without an invocation, so that their workers are authorized anew.
    func endWaits(where isAffected: (AccountID) -> Bool) {
        let affected: [FunctionAddress] = lines.keys.filter { isAffected($0.account) }.sorted { $0.arn < $1.arn }
        for line in affected.compactMap({ lines[$0] }) {
            var ended: [() -> Void] = []
            while let request = remove(from: line, where: { !$0.request.isInNode }) {
                ended.append { request.answer(nil) }
            }
            if !ended.isEmpty { line.heardOf = clock.now }
            // A worker may ask again at once.
            for answer in ended { answer() }
        }
    }

    /// Notes that a worker has started the program for an invocation, so that only the function's timeout is left.
    package func begin(_ requestID: String, by worker: String, function: FunctionAddress, timeout: Duration) {
        guard let line = lines[function], let running = line.running[TextKey(worker)],
            running.invocation.requestID == requestID
        else { return }
        line.running[TextKey(worker)]?.limit = min(running.limit, clock.now + timeout + settings.grace)
    }

    /// Takes the outcome of an invocation; false when the worker does not run it any more, because its time limit has passed or
    /// the node was restarted. A success counts even then.
    public func report(
        _ outcome: InvocationOutcome,
        of requestID: String,
        by worker: String,
        function: FunctionAddress
    ) -> Bool {
        guard let line = lines[function], line.running[TextKey(worker)]?.invocation.requestID == requestID else {
            guard case .succeeded = outcome else { return false }
            return finish(requestID, of: function, outcome)
        }
        line.heardOf = clock.now
        end(worker, in: line, outcome)
        return true
    }

    /// Takes a success that was not expected from this worker. It ends the attempt that another worker makes now, or else the
    /// next one; false for an id that no invocation has.
    private func finish(_ requestID: String, of function: FunctionAddress, _ outcome: InvocationOutcome) -> Bool {
        guard requestID.utf8.count <= Self.longestID else { return false }
        let none = RecentKeys<Finished>(lifetime: settings.memory, limit: settings.finishedPerAccount)
        let (one, now) = (Finished(function: function, requestID: requestID), clock.now)
        _ = finished[function.account, default: none].insert(one, now: now)
        sweepLater()
        if let line = lines[function],
            let other = line.running.first(where: { $0.value.invocation.requestID == requestID })
        {
            end(other.key.text, in: line, outcome)
        }
        return true
    }

    /// Whether an invocation needs no further attempt.
    private func isFinished(_ invocation: Invocation) -> Bool {
        let function = invocation.function.function
        // The response of a late success is not kept.
        guard !invocation.wantsAnswer, let recent = finished[function.account] else { return false }
        return recent.contains(Finished(function: function, requestID: invocation.requestID), now: clock.now)
    }

    /// The invocation that has waited longest, and still needs to run and may.
    ///
    /// Each refusal can take a costly decision. If they use up the turn, the result is nil and a later turn goes on.
    private func takeOldest(of line: FunctionLine) -> FunctionLine.Waiting? {
        while let waiting = line.takeOldest() {
            let isDone: Bool = isFinished(waiting.invocation)
            guard isDone || waiting.clearance?.holds() == false else { return waiting }
            line.count(-waiting.invocation.size)
            clock.yield(for: clock.turns.owner) { waiting.completion(isDone ? .succeeded([]) : .returned(.noRoom)) }
            guard isDone || clock.turns.hasTimeLeft else {
                clock.yield(for: .account(line.function.account)) { [weak self] in self?.assignWaiting(in: line) }
                return nil
            }
        }
        return nil
    }

    /// Forgets a worker. Its invocation is lost, and its request is answered without one.
    public func leave(_ function: FunctionAddress, worker: String) {
        guard let line = lines[function] else { return }
        let idle = remove(from: line) { TextKey($0.request.worker) == TextKey(worker) }
        idle?.answer(nil)
        end(worker, in: line, .lost)
    }

    private func remove(
        from line: FunctionLine,
        where isWanted: (FunctionLine.Idle) -> Bool
    ) -> FunctionLine.Idle? {
        guard let index = line.idle.firstIndex(where: isWanted) else { return nil }
        line.use.workers -= 1
        return line.idle.remove(at: index)
    }

    private func end(_ worker: String, in line: FunctionLine, _ outcome: InvocationOutcome) {
        guard let running = line.running.removeValue(forKey: TextKey(worker)) else { return }
        line.count(-running.invocation.size)
        line.use.workers -= 1
        failures.note(outcome, of: running.invocation, by: worker, at: clock.now)
        running.completion(outcome)
    }
}

/// The regular look at all functions.
extension FunctionWorkers {
    private func sweepLater() {
        guard !isSweeping, !isStopped else { return }
        isSweeping = true
        _ = clock.schedule(after: .seconds(1), for: .node) { [weak self] in
            guard let self else { return }
            isSweeping = false
            for function in lines.keys.sorted() { lines[function].map(sweep) }
            for account in finished.keys {
                finished[account]?.trim(now: clock.now)
                if finished[account]?.count == 0 { finished[account] = nil }
            }
            if !lines.isEmpty || !finished.isEmpty { sweepLater() }
        }
    }

    private func sweep(_ line: FunctionLine) {
        let now = clock.now
        let isMoving = isPaused(line.function.account)
        for (worker, running) in line.running.sorted(by: { $0.key < $1.key }) where isMoving || now >= running.limit {
            end(worker.text, in: line, isMoving ? .returned(.moving) : .lost)
        }
        for idle in line.idle where now >= idle.until {
            line.heardOf = now
            remove(from: line) { $0.number == idle.number }?.answer(nil)
        }
        if isMoving {
            giveBack(of: line, .moving) { _ in true }
        } else if !line.isServed(now: now, patience: settings.patience) {
            giveBack(of: line, .noWorker) { _ in true }
            forget(line)
        } else {
            assignWaiting(in: line)
            giveBack(of: line, .noRoom) { now - $0 >= settings.longestWait }
        }
    }

    /// Returns invocations that wait, the oldest first, as long as `isWanted` holds for the time since when they do.
    private func giveBack(
        of line: FunctionLine,
        _ reason: InvocationRefusal,
        while isWanted: (Timestamp) -> Bool
    ) {
        var returned: [FunctionLine.Waiting] = []
        while let since = line.oldest, isWanted(since), let waiting = line.takeOldest() {
            line.count(-waiting.invocation.size)
            returned.append(waiting)
        }
        for waiting in returned { waiting.completion(.returned(reason)) }
    }

    private func forget(_ line: FunctionLine) {
        lines[line.function] = nil
        line.use.functions -= 1
        if line.use.functions == 0 { uses[line.function.account] = nil }
    }

    /// Answers all workers that wait, so that their connections can close.
    func stop() {
        isStopped = true
        for function in lines.keys.sorted() {
            guard let line = lines[function] else { continue }
            while let idle = remove(from: line, where: { _ in true }) { idle.answer(nil) }
        }
    }
}
