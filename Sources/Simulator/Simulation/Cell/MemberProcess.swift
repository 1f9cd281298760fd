import Consensus
import SansIO

/// The process of a member: the real log and the real replica, connected like in a node of the product.
///
/// It begins as a standby. When it becomes active, it applies what is committed, opens its store and serves. When another member
/// takes over, it ends, and a new process begins.
final class MemberProcess: SimulatedNode {
    let site: CellSite
    let machine: Machine
    let workload: CellWorkload
    let disk: MemberDisk
    private(set) var log: CellLog?
    private(set) var replica: Replica?
    private var post: MemberPost?

    /// What ``Replica/onRole`` has told.
    private var isActive = false
    /// The entry that must be applied before the store opens, while this member takes over.
    private var takeover: UInt64?
    /// True while clients can use this member.
    private(set) var isServing = false
    /// True once this process takes no further part.
    private(set) var isEnding = false
    private(set) var committed: UInt64 = 0
    /// Changes of clients that are not committed, by index, and those that are, but not applied.
    private var waiting: [UInt64: UInt64] = [:]
    private var released: [UInt64: UInt64] = [:]
    /// The latest mark of this process in the log; nil before the first one.
    private var mark: UInt64?
    var isApplying = false
    var isPersisting = false
    var isFetching = false

    var checker: CellChecker { workload.checker }

    init(_ site: CellSite, workload: CellWorkload) {
        self.site = site
        machine = site.machine
        self.workload = workload
        disk = MemberDisk(site)
    }

    /// Whether no other member can have taken over, as far as this one knows.
    private var hasLease: Bool { replica.map { machine.uptime.milliseconds < $0.leaseEnd } ?? false }

    /// Whether the member may answer a request now.
    var mayAnswer: Bool { isServing && isActive && hasLease }

    func start() {
        do throws(LogError) {
            try open()
        } catch {
            failed(error)
        }
    }

    private func open() throws(LogError) {
        let log = try CellLog(files: disk, settings: workload.logSettings)
        self.log = log
        if log.base.members.isEmpty, let founding = site.founding { try log.reset(to: founding) }
        guard site.store.reopen(at: log.base.index) else {
            checker.report("the log of \(site.name) begins at \(log.base.index), which its store lacks")
            return end()
        }
        let replica = Replica(
            id: site.id,
            log: log,
            synchronise: { [disk] completion in disk.synchronise(log, completion) },
            clock: machine,
            seed: machine.generator.next(),
            settings: workload.settings
        )
        self.replica = replica
        if let (index, term) = site.committed, log.term(at: index) == term { replica.committedBefore = index }
        let post = MemberPost(site)
        post.onMessage = { [weak replica] message, sender in replica?.receive(message, from: sender) }
        post.onRequest = { [unowned self] reply in giveCheckpoint(reply) }
        self.post = post
        replica.send = { message, member, isReply in post.send(message, to: member, isReply: isReply) }
        replica.onRole = { [unowned self] role in changed(role) }
        replica.onCommit = { [unowned self] index in
            committed = index
            site.committed = log.term(at: index).map { (index, $0) }
            release()
            applySoon()
        }
        replica.onCheckpointNeeded = { [unowned self] active in fetchCheckpoint(from: active.endpoint) }
        replica.onFailure = { [unowned self] error in failed(error) }
        try replica.start()
        persistLater()
    }

    /// Leaves in an orderly way: another member becomes active first.
    func leave() {
        guard let replica, isActive else { return }
        checker.count("hand-overs")
        do throws(Replica.Refusal) { try replica.handOver(to: nil) } catch { checker.count("refused hand-overs") }
    }

    /// Ends this process and begins another one, which finds everything that this one has written.
    func end() {
        guard !isEnding else { return }
        isEnding = true
        isServing = false
        machine.later(1) { [self] in
            replica?.stop()
            workload.restart(site, after: .milliseconds(20 + machine.generator.below(200)))
        }
    }

    /// A member with a damaged log takes everything from another one. After other failures it tries again.
    func failed(_ error: LogError) {
        guard !isEnding else { return }
        checker.count("\(error.code.rawValue) logs")
        isEnding = true
        isServing = false
        machine.later(1) { [self] in
            replica?.stop()
            if error.code == .corrupt || error.code == .conflict {
                workload.foundDamage(at: site, error)
            } else {
                workload.restart(site, after: .seconds(1))
            }
        }
    }

    private func changed(_ role: CellRole) {
        if case .active = role {
            checker.count("takeovers")
            isActive = true
            takeover = replica?.commitIndex
            openWhenApplied()
        } else if isActive {
            isActive = false
            end()
        }
    }

    /// Opens the store once it contains everything that earlier active members can have acknowledged.
    func openWhenApplied() {
        guard let goal = takeover, site.store.state.index >= goal else { return }
        takeover = nil
        machine.later(Int64(5000 + machine.generator.below(200_000))) { [self] in
            guard isActive, !isEnding else { return }
            if site.store.whole != nil { checker.report("\(site.name) serves files that are ahead of its log") }
            isServing = true
        }
    }

    /// Takes changes of clients.
    func submit(_ changes: [(number: UInt64, size: Int)]) {
        guard isServing, isActive, let replica else { return }
        let isMarked = mark == nil || machine.generator.chance(0.05)
        let reference = isMarked ? nil : site.store.reference(after: mark ?? 0)
        var contents = changes.map { CellChange(number: $0.number, size: $0.size, reference: reference) }
        if isMarked { contents[0].isMark = true }
        do throws(Replica.Refusal) {
            let last = try replica.submit(contents.map(\.bytes))
            if isMarked { mark = last + 1 - UInt64(changes.count) }
            for (place, change) in changes.enumerated() {
                waiting[last + 1 - UInt64(changes.count - place)] = change.number
            }
            release()
        } catch {
            checker.count("refused changes")
        }
    }

    /// Ends the log with a mark, so that the next checkpoint can end there. A member whose log lost entries that it had confirmed needs
    /// one that ends behind them.
    func markEnd() {
        let change = CellChange(number: workload.nextChange(), size: 0, isMark: true)
        if let last = try? replica?.submit([change.bytes]) { mark = last }
    }

    private func release() {
        guard isActive else { return }
        for (index, change) in waiting where index <= committed {
            released[index] = change
            waiting[index] = nil
        }
    }

    /// Answers the client whose change was applied.
    func answer(_ index: UInt64) {
        guard let change = released.removeValue(forKey: index) else { return }
        guard hasLease, !isEnding else { return checker.count("answers after the lease") }
        checker.acknowledged(change, at: index, by: site.name)
        checker.checkLease(of: site)
    }

    /// The state, for reports.
    var summary: String {
        guard let replica else { return "without a log" }
        let role = if case .active(let term) = replica.role { "active in term \(term)" } else { "standby" }
        let members = replica.members.map { $0.votes ? $0.name : "(\($0.name))" }.joined(separator: " ")
        return
            "\(isEnding ? "ending " : "")\(role) of \(members), committed \(replica.commitIndex), log to \(log?.lastIndex ?? 0)"
    }

    /// Answers a question of a client.
    func read() {
        guard mayAnswer else { return }
        checker.answered(upTo: site.store.state.index, by: site.name)
        checker.checkLease(of: site)
    }
}
