import SansIO
import StorePorts

/// Takes the rotations of a cell through their stages, on its leader or on a single node. Belongs to the shard.
///
/// It works in rounds. Each sends the ``HeldSecrets`` to all members, and then carries out one order or ends one stage. All that it
/// knows is in those secrets, so the next leader simply goes on.
package final class SecretRotator {
    package typealias Step = (@escaping ((any Error)?) -> Void) -> Void
    typealias Job = (_ survey: SecretSurvey, _ done: @escaping () -> Void) -> Void

    /// The store key of the node.
    package struct Encryption {
        package let isOn: () -> Bool
        /// Wraps it with the root key that is in use now, and stores the result.
        let rewrap: Step

        package init(isOn: @escaping () -> Bool, rewrap: @escaping Step) {
            self.isOn = isOn
            self.rewrap = rewrap
        }
    }

    /// What this leader has seen of a stage.
    struct Progress {
        let id: String
        let stage: Rotation.Stage
        var waitingFor: [String] = []
        var isPaused: Bool = false
        var hasReloaded: Bool = false
        /// When all nodes and edges had first followed.
        var readySince: Uptime?
    }

    /// The latest version that a leader has given out. Writing it proves that this node still leads.
    package static let row: String = "leader/rotation-version"
    private static let shortestPause: Duration = .milliseconds(200)
    private static let longestPause: Duration = .seconds(30)

    /// Nil unless this cell issues certificates to its nodes, and while that is being loaded.
    let issuer: () -> (any RotatedIssuer)?
    /// Brings the copy of the secrets up to date from which the cell is recovered. No new secret is used before it has succeeded.
    let safeguard: Step

    let keeper: SecretKeeper
    let encryption: Encryption
    var progress: [Progress] = []
    /// Each is called once: after the next round, or when this leader stops.
    var waiters: [() -> Void] = []
    private(set) var latest: SecretSurvey?
    private(set) var isStopped: Bool = false

    private let store: any StorePort
    private var tasks: [Job] = []
    private var timer: TimerToken?
    private var pause: Duration = SecretRotator.shortestPause
    private var lastRound: Uptime?
    private var isBusy: Bool = false
    private var isDue: Bool = false

    var clock: any ClockPort { keeper.clock }

    package init(
        keeper: SecretKeeper,
        store: any StorePort,
        encryption: Encryption,
        issuer: @escaping () -> (any RotatedIssuer)?,
        safeguard: @escaping Step
    ) {
        self.issuer = issuer
        self.safeguard = safeguard
        self.keeper = keeper
        self.store = store
        self.encryption = encryption
    }

    /// Continues what the former leader has left.
    package func start() {
        keeper.onNews = { [weak self] in self?.wake() }
        wake()
    }

    package func stop() {
        isStopped = true
        if let timer = timer.take() { clock.cancel(timer) }
        let survey: SecretSurvey = SecretSurvey(held: keeper.held, own: .init(name: keeper.name, outcome: .absent("")))
        for task in exchange(&tasks, with: []) { task(survey) {} }
        for waiter in exchange(&waiters, with: []) { waiter() }
    }

    /// Runs a round soon, because somebody watches.
    package func hurry() {
        guard !isBusy, lastRound.map({ clock.uptime.milliseconds - $0.milliseconds >= 500 }) ?? true else { return }
        wake()
    }

    func enqueue(_ task: @escaping Job) {
        tasks.append(task)
        if isStopped { stop() } else { wake() }
    }

    var waitingTasks: Int { tasks.count }

    private func wake() {
        guard !isStopped else { return }
        pause = Self.shortestPause
        if isBusy { isDue = true } else { schedule(after: .zero) }
    }

    private func schedule(after delay: Duration) {
        if let timer { clock.cancel(timer) }
        timer = clock.schedule(after: delay, for: .node) { [weak self] in self?.round() }
    }

    private func round() {
        precondition(!isBusy, "rounds do not overlap")
        timer = nil
        isBusy = true
        isDue = false
        // An order is decided only by a survey that began after it.
        let hasTask: Bool = !tasks.isEmpty
        keeper.survey { [self] survey in
            guard !isStopped else { return }
            latest = survey
            progress = survey.held.rotations.map { rotation in
                progress.first { $0.id == rotation.id && $0.stage == rotation.stage }
                    ?? Progress(id: rotation.id, stage: rotation.stage)
            }
            let namesAll: Bool = survey.all.allSatisfy { survey.held.isMeant(for: $0.name) }
            guard survey.obstacle == nil, !namesAll else { return work(survey, hasTask: hasTask) }
            // A member that has joined gets the secrets with a version that names it.
            commit(survey.held) { [self] refusal in
                guard let refusal, !isStopped else { return end(survey) }
                keeper.log.warning("a new member cannot get the rotated secrets", ["reason": refusal.description])
                work(survey, hasTask: hasTask)
            }
        }
    }

    private func work(_ survey: SecretSurvey, hasTask: Bool) {
        guard hasTask else { return advance(survey.held.rotations[...], survey) { [self] in end(survey) } }
        tasks.removeFirst()(survey) { [self] in
            isDue = true
            end(survey)
        }
    }

    private func end(_ survey: SecretSurvey) {
        isBusy = false
        lastRound = clock.uptime
        guard !isStopped else { return }
        for waiter in exchange(&waiters, with: []) { waiter() }
        if isDue || !tasks.isEmpty || keeper.held.version != survey.held.version { return wake() }
        let isBehind: Bool = survey.held.version > 0 && !survey.lagging(needsAll: true).isEmpty
        guard survey.obstacle != nil || isBehind || progress.contains(where: { !$0.isPaused }) else { return }
        schedule(after: pause)
        pause = min(pause * 3 / 2, Self.longestPause)
    }

    /// Gives changed secrets the next version, and stores them on this member. The next round passes them on.
    func commit(_ changed: HeldSecrets, completion: @escaping (RotationRefusal?) -> Void) {
        let fail: (String) -> Void = { completion(RotationRefusal($0, isTemporary: true)) }
        store.configuration(keys: [Self.row]) { [self] result in
            let entry: ConfigurationEntry?
            do { entry = try result.get().first ?? nil } catch { return fail("the store cannot be read: \(error)") }
            let given: Int64 = entry.flatMap { Int64(String(decoding: $0.value, as: UTF8.self)) } ?? 0
            guard max(given, changed.version) < .max else { return fail("the version of the secrets is at its limit") }
            guard let members: [String] = keeper.members else { return fail("the cell has changed") }
            var next: HeldSecrets = changed
            next.members = members
            // With the time, a cell that was restored from a backup repeats no version.
            next.version = max(max(given, changed.version) + 1, clock.wall.milliseconds)
            let change: ConfigurationChange = ConfigurationChange(key: Self.row, value: Array("\(next.version)".utf8))
            store.configure([change].usingReserve) { [self, next] result in
                if case .failure(let error) = result {
                    return completion(RotationRefusal(error.message, isTemporary: true))
                }
                guard !isStopped, keeper.held.version == changed.version else { return fail("the cell has changed") }
                keeper.store(next) { report in
                    guard report.version != next.version else { return completion(nil) }
                    fail("the secrets cannot be stored: \(report.problem ?? "the cell has changed")")
                }
            }
        }
    }
}
