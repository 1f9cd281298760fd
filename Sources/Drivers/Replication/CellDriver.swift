import Consensus
import SansIO
import StorePorts

/// One member's part in its cell: the log, the store while it is a standby, and what it asks others. Belongs to the event loop of the
/// cell.
package final class CellDriver {
    /// What the rest of the process must do.
    package enum Event: Sendable {
        /// This member is active, and its store contains everything up to the entry. Nobody uses the store's directory.
        case takeOver(term: UInt64, applied: UInt64)
        /// The operator wants another member to be active.
        case handOver(to: UInt64?)
        /// The checkpoint that this member needs now; see ``CellFetching/follow(_:)``.
        case fetch(CheckpointRequest?)
        /// The member cannot begin.
        case failed(String)
    }

    private enum Phase {
        case standby
        case active
        /// Another member is asked to take over.
        case leaving
        case left
    }

    let setup: MemberSetup
    let ports: MemberPorts
    var clock: any ClockPort { ports.clock }
    package let channels: CellChannels
    let invitations: CellInvitations
    let gathering: CellGathering
    let fitness: CellFitness
    private let succession: Succession
    private let seed: UInt64
    /// Hears what to do.
    package var onEvent: ((Event) -> Void)?
    /// Hears which other member is active; nil if none is known, or this one is.
    package var onActive: ((CellMember?) -> Void)?
    package private(set) var replica: Replica?
    private(set) var cellLog: CellLog?
    private(set) var applier: CellApplier?
    private(set) var commitRecord: CommitRecord?
    /// The changes of this member's own store, while it is active.
    private(set) var queue: (any CommitQueuePort)?
    /// Whether the process ends soon: then nothing begins anew.
    package var isStopping: Bool {
        get { fitness.isStopping }
        set { fitness.isStopping = newValue }
    }
    /// Whether the log is open, or there is none.
    var hasLookedForLog = false
    private var phase: Phase = .standby {
        didSet { if phase != .active { fitness.resign() } }
    }
    var isStandingBy: Bool { phase == .standby }
    var isLeading: Bool { phase == .active }
    /// Whether the store of this standby waits to be replaced, because it is damaged.
    private var isStoreDamaged = false
    /// Whether it has deleted its store to make room for a checkpoint.
    var hasDeletedStore: Bool = false
    /// Whether the store needs a replacement. Unless it is also damaged or deleted, it stays in use until then.
    var isStoreCorrupt: Bool { isStoreDamaged || hasDeletedStore || ports.integrity.isCorrupt }
    /// Whether other members fetch a checkpoint. Meanwhile the base of the log stays, so that this member can tell them who the members
    /// were at its end.
    var isGivingCheckpoint = false
    /// What the store has on disk since then.
    var latePersistedIndex: UInt64?
    var need: CheckpointNeed = CheckpointNeed()
    var lag: StandbyLag = StandbyLag()
    let retention: LogRetention
    /// Nil for a store without files.
    let purge: LogPurge?
    var shedding = LogShedding()
    private var onLeft: ((Bool) -> Void)?
    private var hasEndedChanges = false
    private var timer: TimerToken?
    private var ticks: UInt64 = 0
    /// Has the store of the active member put its files on disk.
    private(set) var persistence: CellPersistence?
    let marks: CellMarks
    /// The changes of this member's own store that are not in the log yet.
    private var submissions: CellSubmissions?
    private var reach = LogReach()
    private let room: CellRoom
    private var replay: ReplayProgress = ReplayProgress()
    /// The ticks in a row in which this leader's quorum has depended on a checkpoint.
    private var stalledTicks: UInt64 = 0
    /// The entry after which a backup reads the log, if one does.
    var readIndex: UInt64 = .max

    private static let tickInterval = Duration.milliseconds(100)
    private static let ticksPerSecond: UInt64 = 10
    private static let maximumStalledTicks: UInt64 = 5 * ticksPerSecond
    /// How long another member may take to take over.
    private static let handOverLimit = Duration.seconds(4)

    /// Creates a member, which does nothing before ``begin(after:)``. The seed determines its election timeouts.
    package init(_ setup: MemberSetup, ports: MemberPorts, seed: UInt64) {
        (self.setup, self.ports, self.seed) = (setup, ports, seed)
        marks = CellMarks(clock: LeaderClock(ports.clock, board: setup.board))
        room = CellRoom(minimum: setup.minimumFreeBytes) { ports.disk.freeBytes }
        channels = CellChannels(
            setup.greeting,
            identities: setup.identities,
            links: ports.links,
            clock: ports.clock,
            log: setup.log
        )
        invitations = CellInvitations(setup, links: ports.links, disk: ports.disk)
        gathering = CellGathering(setup, links: ports.links, clock: ports.clock)
        retention = LogRetention(setup, clock: ports.clock, disk: ports.disk)
        purge = ports.purge.map(LogPurge.init)
        fitness = CellFitness(setup, ports: ports, channels: channels, retention: retention, purge: purge)
        succession = Succession(fitness, clock: ports.clock)
        for move in setup.moves { channels.moves.note(move) }
        channels.onMessage = { [weak self] in self?.receive($0, from: $1) }
        channels.onConnection = { [weak self] member, isUp in
            self?.fitness.connectionChanged(to: member, isUp: isUp)
            self?.publishStatus()
        }
    }

    private func receive(_ message: [UInt8], from member: UInt64) {
        if let report = MemberReport(message) { return fitness.receive(report, from: member) }
        guard !fitness.outdated.contains(member) else { return }
        replica?.receive(message, from: member)
        updateLease()
    }

    /// Begins to take part.
    func takePart(_ cellLog: CellLog) throws(LogError) {
        let replica = Replica(
            id: setup.own.id,
            log: cellLog,
            synchronise: ports.disk.synchroniser(of: cellLog),
            clock: clock,
            seed: seed,
            settings: setup.replicaSettings
        )
        replica.send = { [channels] message, member, isReply in channels.send(message, to: member, isReply: isReply) }
        replica.onRole = { [weak self] in self?.take($0) }
        replica.onCommit = { [weak self] in self?.committed(upTo: $0) }
        replica.onCheckpointNeeded = { [weak self] _ in self?.reviewCheckpointNeed() }
        replica.onFailure = { [weak self] error in
            guard let self else { return }
            // Damage is examined when the log is opened again, but then nothing tells of a conflict any more.
            if error.code == .conflict { return leaveConflict(error) }
            restart(error.code == .full ? .full(error.message) : .failed("the log failed: \(error)"))
        }
        fitness.replica = replica
        let applier = CellApplier(cellLog, on: ports.standby, clock: clock, persistInterval: setup.persistInterval)
        applier.onPersisted = { [weak self] in self?.persisted(upTo: $0) }
        applier.onMark = { [weak self] in self?.replica?.use(format: $0.format) }
        applier.onFailure = { [weak self] in self?.standbyFailed($0) }
        (self.replica, self.cellLog, self.applier) = (replica, cellLog, applier)
        let record = CommitRecord(file: ports.disk.openCommitRecord(), log: cellLog, boot: clock.uptime.boot)
        (commitRecord, replica.committedBefore) = (record, record.index)
        if ports.disk.hasDeletedStore { deleteStore() }
        replica.isCorrupt = isStoreCorrupt
        ports.integrity.isReplaying = true
        try replica.start()
        applier.commit(upTo: record.index)
        tick()
    }

    /// Takes no further part. The completion runs when nobody uses the store's directory.
    package func stop(completion: @escaping () -> Void) {
        phase = .left
        if let timer { clock.cancel(timer) }
        replica?.stop()
        channels.close()
        guard let applier else { return completion() }
        applier.save { [log = setup.log] result in
            switch result {
            case .success(let last)?: log.notice("the store is on disk", metadata: ["entry": "\(last)"])
            case .failure(let error)?:
                log.warning("the store lacks changes that the log has", metadata: ["reason": "\(error.message)"])
            case nil: break
            }
            completion()
        }
    }

    /// Restarts the process as a standby, at once. This returns only in the simulator, so callers must do nothing afterwards.
    package func restart(_ reason: RestartReason) {
        if isStopping {
            setup.log.error("the member ends early", metadata: ["reason": "\(reason)"])
            ports.host.abort()
        } else {
            ports.host.restart(reason)
        }
        giveUp()
    }

    private func take(_ role: CellRole) {
        switch (role, phase) {
        case (.active, .standby) where isStopping, (.active, .left):
            try? replica?.handOver(to: succession.candidates.first?.id)
        case (.active, .standby):
            succession.elected()
            examine()
            serveOrDefer()
        case (.standby(let active), .standby):
            if active != nil { applier?.open() }
            follow(active)
        case (.standby(let active?), .leaving) where active.id != setup.own.id:
            phase = .left
            follow(active)
            onLeft?(true)
        case (.standby(let active), .active) where isStopping:
            // The other members may stop, too. What the store still has to write waits for them no longer.
            phase = .left
            endChanges()
            follow(active)
        case (.standby, .active): return restart(.lostRole)
        case (.standby(let active), .left): follow(active)
        case (.active, _), (.standby, .leaving): break
        }
        updateLease()
    }

    /// If this member is elected and does not serve yet, takes over, or passes the leadership to a fitter member.
    private func serveOrDefer() {
        guard phase == .standby, !isStopping, let replica, case .active(let term) = replica.role, !replica.isHandingOver
        else { return }
        guard canServe, !succession.defers else {
            if let heir = succession.fitter, (try? replica.handOver(to: heir.id)) != nil { logHandOver(to: heir) }
            return
        }
        phase = .active
        ports.integrity.acceptsLoss = replica.areOthersCorrupt
        setup.board.update { status in
            status.takeovers += 1
            status.activeSince = clock.uptime.milliseconds
        }
        fitness.lead(term: term, epoch: seed)
        onActive?(nil)
        setup.log.notice("this member was elected leader", metadata: ["term": "\(term)"])
        applyAll(term)
    }

    private func logHandOver(to heir: CellMember) {
        let problems = (fitness.problems(of: setup.own.id) ?? []).map(\.text).joined(separator: "; ")
        setup.log.warning("handing over to a fitter member", metadata: ["member": heir.name, "problem": problems])
    }

    private func examine() {
        replica?.isCorrupt = isStoreCorrupt
        fitness.examine()
        succession.observe()
    }

    private func follow(_ active: CellMember?) {
        if let active {
            setup.board.update { $0.changesOfActive += 1 }
            setup.log.notice("the member stands by", metadata: ["active": "\(active.name)"])
        } else {
            setup.log.notice("the cell has no leader at the moment")
        }
        onActive?(active)
    }

    private func applyAll(_ term: UInt64) {
        guard phase == .active, let replica, let applier else { return }
        applier.commit(upTo: replica.commitIndex)
        setup.log.info(
            "applying what is committed",
            metadata: ["from": "\(applier.appliedIndex)", "to": "\(replica.commitIndex)"]
        )
        let penalty = fitness.penalty
        applier.finish(with: .prepareTakeover) { [weak self] applied in
            guard let self else { return }
            ports.integrity.isReplaying = false
            // The last entries may have revealed a problem.
            if fitness.penalty > penalty, abandonTakeover() { return }
            onEvent?(.takeOver(term: term, applied: applied))
        }
    }

    /// Hands over and restarts instead of opening the store, if there is a fitter member. Returns whether it does.
    package func abandonTakeover() -> Bool {
        guard !isStopping, let heir = succession.fitter else { return false }
        logHandOver(to: heir)
        handOver(to: heir.id) { [weak self] _ in self?.restart(.handedOver) }
        return true
    }

    private func standbyFailed(_ error: StoreError) {
        guard error.code == .corrupt, !isStopping, let replica, replica.members.count > 1 else {
            return restart(error.code == .full ? .full(error.message) : .failed("the standby's store failed: \(error)"))
        }
        setup.log.critical(
            "the store of this member is corrupt. Restore no backup: a copy of the leader's store will replace it",
            metadata: ["damage": "\(error.message)", "member": "\(setup.own.name)"]
        )
        isStoreDamaged = true
        // This member may have won an election meanwhile.
        phase = .standby
        ports.standby.close { _ in }
        examine()
        avoidLeading()
        reviewCheckpointNeed()
    }

    /// Whether this member can serve as a last resort. A corrupt table only fails some reads, which is better than an outage. A corrupt
    /// journal loses events for good, so the cell waits for any member that may have them.
    private var canServe: Bool {
        guard !isStoreDamaged, !hasDeletedStore, let replica else { return false }
        return !isStoreCorrupt || !ports.integrity.hasCorruptJournal || replica.areOthersCorrupt
    }

    /// Hands over if the store is corrupt. Called about once in a second.
    ///
    /// The log is sound, and has everything that this member has confirmed since the store was last on disk. Others have what came
    /// before, and the log keeps those from being elected that do not. So the member still votes and confirms entries, but it cannot
    /// be active.
    private func avoidLeading() {
        guard let replica else { return }
        ports.integrity.acceptsLoss = phase == .active && replica.areOthersCorrupt
        guard case .active = replica.role, phase == .standby, !canServe else { return }
        // Even without a fitter member. If all stores are damaged, the members thus take turns only once in a second.
        try? replica.handOver(to: succession.fitter?.id)
    }

    /// Begins to hand over to a member, or to the fittest. Returns why that is not possible.
    package func beginHandOver(to name: String?) -> String? {
        guard phase == .active, queue != nil, let replica else { return "this member is not the leader" }
        let others = replica.members.filter { $0.id != setup.own.id && $0.votes }
        guard let name else {
            guard !others.isEmpty else { return "no other member can become the leader" }
            onEvent?(.handOver(to: nil))
            return nil
        }
        guard let member = others.first(where: { $0.name == name }) else { return "\(name) cannot become the leader" }
        onEvent?(.handOver(to: member.id))
        return nil
    }

    /// Makes another member active. Completes with whether it worked. If not, it may be tried again.
    package func handOver(to member: UInt64?, completion: @escaping (Bool) -> Void) {
        guard phase == .active || phase == .leaving && onLeft == nil, let replica else {
            return completion(phase == .left)
        }
        phase = .leaving
        let timer = clock.schedule(after: Self.handOverLimit, for: .node) { [weak self] in self?.onLeft?(false) }
        onLeft = { [weak self] hasWorked in
            self?.clock.cancel(timer)
            self?.onLeft = nil
            completion(hasWorked)
        }
        do {
            try replica.handOver(to: member ?? succession.candidates.first?.id)
            // The other member may be active a moment later.
            updateLease()
        } catch {
            setup.log.warning("no other member can become the leader", metadata: ["reason": "\(error)"])
            onLeft?(false)
        }
    }

    /// Takes no further part in the log, so that the others choose an active member without being asked.
    package func giveUp() {
        phase = .left
        replica?.stop()
    }

    /// Takes the queue of the store that this member opens as the active one.
    package func use(_ queue: any CommitQueuePort, persist: @escaping CellPersistence.Persist) {
        self.queue = queue
        // A backup needs a mark, also when nothing has changed since.
        if let replica { _ = try? marks.submit([], behind: marks.next(for: replica), to: replica, queue) }
        queue.committed(upTo: replica?.commitIndex ?? 0)
        submissions = CellSubmissions(clock: clock) { [weak self] in self?.add($0) }
        let persistence = CellPersistence(
            queue,
            clock: clock,
            interval: setup.persistInterval,
            from: applier?.persistedIndex ?? 0,
            persist: persist
        )
        persistence.onPersisted = { [weak self] in self?.persisted(upTo: $0) }
        persistence.onFailure = { [weak self] in self?.storeFailed($0) }
        self.persistence = persistence
    }

    /// Takes changes of this member's own store for the log.
    package func submit(_ changes: [[UInt8]], _ number: UInt64) {
        submissions?.add(CellSubmissions.Submission(changes: changes, number: number))
    }

    /// Puts submissions into the log. Returns the index of the last entry.
    private func add(_ submissions: [CellSubmissions.Submission]) -> UInt64? {
        guard let queue, let replica, let cellLog else { return nil }
        let mark = marks.next(for: replica)
        let end = cellLog.lastIndex + UInt64(submissions.reduce(1) { $0 + $1.changes.count })
        // What is refused comes again, without references.
        let taken = submissions.filter { !queue.refuseOld($0.number, at: end, isMarked: mark != nil) }
        let changes = taken.flatMap(\.changes)
        do {
            let last = try marks.submit(changes, behind: mark, to: replica, queue)
            var index = last
            for submission in taken.reversed() {
                queue.accepted(submission.number, index: index)
                index -= UInt64(submission.changes.count)
            }
            persistence?.add(changes.reduce(0) { $0 + $1.count })
            return last
        } catch {
            // A member that is not active any more begins anew at once. Until then, its store waits.
            guard error == .full else { return nil }
            let full = StoreError(.full, "a quorum of the cell's members lacks free disk space")
            for submission in taken { queue.refused(submission.number, full) }
            return nil
        }
    }

    /// Gives up changes that too few members take, so that the store can close.
    package func endChanges() {
        hasEndedChanges = true
        queue?.end(StoreError(.closed, "too few members of the cell respond"))
    }

    /// The store of the active member has ended, which may be what this member wanted.
    package func storeFailed(_ error: StoreError) {
        guard phase == .active, !hasEndedChanges else { return }
        restart(error.code == .full ? .full(error.message) : .failed("the store failed: \(error)"))
    }

    private func committed(upTo index: UInt64) {
        commitRecord?.note(index)
        guard let queue else {
            applier?.commit(upTo: index)
            return
        }
        queue.committed(upTo: index)
        submissions?.committed(upTo: index)
        replica?.releaseSentEntries(upTo: min(index, readIndex))
    }

    private func updateLease() {
        setup.board.leaseEnd = phase == .active || phase == .leaving ? replica?.leaseEnd ?? .min : .min
    }

    func publishStatus() {
        guard let replica, let cellLog else { return }
        var obstacle: String?
        if isStandingBy, isStoreCorrupt {
            obstacle = "its store is \(hasDeletedStore ? "deleted" : "corrupt") and waits for a copy of the leader's"
        }
        setup.board.update(
            replica,
            own: setup.own.id,
            log: cellLog,
            appliedIndex: queue?.appliedIndex ?? applier?.appliedIndex ?? 0,
            logSince: reach.since,
            obstacle: obstacle,
            describe: fitness.describe
        )
    }

    private func tick() {
        timer = clock.schedule(after: Self.tickInterval, for: .node) { [weak self] in self?.tick() }
        guard let replica else { return }
        stalledTicks = phase == .active && !isStopping && replica.needsCheckpointForQuorum ? stalledTicks + 1 : 0
        // The leader's store waits for commits, so it cannot make that checkpoint. After the next election, the standby's store can.
        if stalledTicks > Self.maximumStalledTicks { return restart(.lostRole) }
        if let cellLog, let applier,
            replay.isComplete(replica, lastIndex: cellLog.lastIndex, appliedIndex: applier.appliedIndex)
        {
            ports.integrity.isReplaying = false
        }
        examine()
        serveOrDefer()
        updateLease()
        reviewCheckpointNeed()
        reviewCatchUp()
        publishStatus()
        ticks += 1
        guard ticks % Self.ticksPerSecond == 1 else { return }
        channels.connect(to: replica.members.filter { $0.id != setup.own.id })
        recordMoves(in: replica)
        if let cellLog { reach.look(at: cellLog) }
        room.look(replica, queue)
        if let cellLog { maintainLog(replica, cellLog) }
        fitness.exchange()
        avoidLeading()
        if phase == .active {
            invitations.goOn(replica)
            if let heir = succession.due, beginHandOver(to: heir.name) == nil { logHandOver(to: heir) }
        }
    }
}
