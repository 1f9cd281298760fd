import SansIO
import StorePorts

/// Keeps the ``FleetPlan`` of a leader. Belongs to the shard.
///
/// One change at a time is made on a copy beside the shard, and stored. Only then does it replace the plan that edges see.
package final class RolloutService {
    /// Takes a snapshot, and returns the work that turns it into a roster.
    package typealias Census = () -> @Sendable () -> FleetRoster

    /// Nil until it is loaded. All of it is durable.
    package private(set) var plan: FleetPlan?
    /// Why the plan cannot be loaded or stored.
    package private(set) var problem: String?
    /// Called with the edges whose offer has changed.
    package var onOffers: ([String]) -> Void = { _ in }
    /// Called with a template whose rollout has stopped or completed.
    package var onEnd: (String, FleetPlan.Rollout) -> Void = { _, _ in }
    /// Called when the plan is loaded, and after each change by an operator.
    var onChange: () -> Void = {}
    /// Whether an ARN names a bus or a queue that an account of this cell lacks.
    package var lacksDestination: (String) -> Bool = { _ in false }

    private let store: any StorePort
    private let side: any SidePort
    private let clock: any ClockPort
    private let census: Census
    private let started: Int64
    private var statuses: [String: FleetStatus] = [:]
    private var jobs: [() -> Void] = []
    private var isBusy: Bool = false
    /// What waits for the next step; nil unless one is queued.
    private var waiters: [(Bool) -> Void]?
    /// The rows of failed writes, which may have taken effect, and the highest stamp in them.
    private var unsure: (keys: Set<String>, stamp: Int64) = ([], 0)
    private var timer: TimerToken?
    private var isStopped: Bool = false

    private static let interval: Duration = .seconds(5)
    /// How long the response to a report waits for a step.
    private static let longestWait: Duration = .seconds(5)
    /// Milliseconds; see ``FleetRoster/isSettling``.
    private static let settlingTime: Int64 = 15_000

    package init(store: any StorePort, side: any SidePort, clock: any ClockPort, census: @escaping Census) {
        (self.store, self.side, self.clock, self.census) = (store, side, clock, census)
        started = clock.uptime.milliseconds
    }

    /// Loads the plan, and keeps trying if that fails. Completes after the first attempt.
    package func start(completion: @escaping () -> Void = {}) {
        store.configuration(prefix: FleetPlan.prefix, within: .nodeWithoutLimit) { [self] entries in
            side.run {
                Result { try FleetPlan(entries.get()) }
            } then: { [self] result in
                do { (plan, problem) = (try result.get(), nil) } catch { problem = "\(error)" }
                schedule()
                onChange()
                completion()
            }
        }
    }

    package func stop() {
        isStopped = true
        if let timer { clock.cancel(timer) }
    }

    private func schedule() {
        guard !isStopped else { return }
        timer = clock.schedule(after: Self.interval, for: .node) { [weak self] in
            guard let self else { return }
            guard plan != nil else { return start() }
            schedule()
            step()
        }
    }

    /// Takes the report of an enrolled edge. Completes when ``offer(to:)`` takes it into account, so that a new edge gets its
    /// state before it releases its backlog. Completes with false if that takes too long.
    package func take(_ status: FleetStatus, from edge: String, completion: @escaping (Bool) -> Void) {
        let isNews = statuses.updateValue(status, forKey: edge) != status
        guard let plan else { return completion(false) }
        guard let template = plan.template(of: edge) else { return completion(true) }
        let state = plan.standing(of: edge, in: template).state
        guard isNews || state == .waiting else { return completion(true) }
        var finish: ((Bool) -> Void)? = completion
        let limit = clock.schedule(after: Self.longestWait, for: .node) { finish.take()?(false) }
        step { [self] hasMore in
            clock.cancel(limit)
            // A step that has used up its budget may not have come to this edge.
            finish.take()?(!hasMore || self.plan?.standing(of: edge)?.state != .waiting)
        }
    }

    package func offer(to edge: String) -> FleetOffer? {
        plan?.assignment(of: edge, statuses[edge]).map { FleetOffer(serial: $0.serial, digest: $0.digest) }
    }

    /// Completes with the bytes of a ``FleetAssignment``, or with nil if the edge shall keep what it has.
    package func fetch(for edge: String, completion: @escaping ([UInt8]?) -> Void) {
        guard let plan, let assignment = plan.assignment(of: edge, statuses[edge]) else { return completion(nil) }
        side.run(
            { plan.state(of: assignment).map { FleetAssignment(serial: assignment.serial, state: $0).bytes } },
            then: completion
        )
    }

    /// Completes with what a change would do.
    package func preview(_ change: FleetChange, completion: @escaping (Result<FleetPreview, any Error>) -> Void) {
        guard let plan else { return completion(.failure(unloaded)) }
        let roster = snapshot()
        side.run {
            var plan = plan
            return Result { try plan.make(change, roster()) }
        } then: { [self] result in
            // No canary would notice that its events are lost here.
            guard case .apply = change, let destinations = try? result.get().destinations,
                let arn = destinations.keys.filter(lacksDestination).min()
            else { return completion(result) }
            let error = TemplateError(line: destinations[arn] ?? nil, "the target \(arn) does not exist in this cell")
            completion(.failure(FleetRefusal("\(error)", status: 400)))
        }
    }

    /// Completes when the change is durable, and a step has followed it.
    package func make(_ change: FleetChange, completion: @escaping (Result<FleetPreview, any Error>) -> Void) {
        enqueue { [self] in
            update { plan, roster in
                try plan.make(change, roster)
            } completion: { [self] result in
                guard case .success = result else { return completion(result) }
                onChange()
                step { _ in completion(result) }
            }
        }
    }

    /// Returns the work that makes the present roster.
    package func snapshot() -> @Sendable () -> FleetRoster {
        let (make, now) = (census(), clock.wall.milliseconds / 1_000)
        let isSettling = clock.uptime.milliseconds - started < Self.settlingTime
        return { [statuses] in
            var roster = make()
            (roster.statuses, roster.now, roster.isSettling) = (statuses, now, isSettling)
            return roster
        }
    }

    package var unloaded: FleetRefusal {
        FleetRefusal("the fleet's templates are not loaded\(problem.map { ": \($0)" } ?? " yet")", status: 503)
    }

    /// All who ask for a step before it begins share it.
    private func step(then waiter: @escaping (_ hasMore: Bool) -> Void = { _ in }) {
        guard plan?.revisions.isEmpty == false || !unsure.keys.isEmpty else { return waiter(false) }
        guard waiters == nil else { return waiters?.append(waiter) ?? () }
        waiters = [waiter]
        enqueue { [self] in
            let served = waiters.take() ?? []
            update { plan, roster in
                plan.advance(roster)
            } completion: { [self] result in
                let hasMore = (try? result.get()) == true
                if hasMore { step() }
                for waiter in served { waiter(hasMore) }
            }
        }
    }

    private func enqueue(_ job: @escaping () -> Void) {
        jobs.append(job)
        if !isBusy { runNext() }
    }

    private func runNext() {
        isBusy = !jobs.isEmpty
        if isBusy { clock.yield(for: .node, then: jobs.removeFirst()) }
    }

    private func update<Value: Sendable>(
        _ work: @escaping @Sendable (inout FleetPlan, FleetRoster) throws -> Value,
        completion: @escaping (Result<Value, any Error>) -> Void
    ) {
        let finish = { [self] (result: Result<Value, any Error>) in
            completion(result)
            runNext()
        }
        guard let old = plan, !isStopped else { return finish(.failure(unloaded)) }
        let roster = snapshot()
        side.run { [unsure] in
            Result {
                var new = old
                new.stamp = max(new.stamp, unsure.stamp)
                let value = try work(&new, roster())
                let rows = new.keys(changedSince: old).union(unsure.keys).sorted().map(new.change)
                let offered = new.edges.filter { $0.value.assignment?.serial != old.edges[$0.key]?.assignment?.serial }
                return (value: value, plan: new, rows: rows, offered: offered.keys.sorted())
            }
        } then: { [self] result in
            guard case .success(let made) = result else { return finish(result.map(\.value)) }
            guard !made.rows.isEmpty else {
                problem = nil
                return finish(.success(made.value))
            }
            store.configure(made.rows) { [self] stored in
                if case .failure(let error) = stored {
                    let text = "the change cannot be stored: \(error.message)"
                    // Only after a failure of the disk is it unknown whether the rows were written.
                    if error.code == .failed {
                        unsure = (Set(made.rows.map(\.key)), made.plan.stamp)
                    }
                    problem = text
                    return finish(.failure(FleetRefusal(text, status: 503)))
                }
                (plan, problem, unsure) = (made.plan, nil, ([], 0))
                for (name, rollout) in made.plan.rollouts where rollout.phase != old.rollouts[name]?.phase {
                    if rollout.phase == .stopped || rollout.phase == .complete { onEnd(name, rollout) }
                }
                onOffers(made.offered)
                finish(.success(made.value))
            }
        }
    }
}
