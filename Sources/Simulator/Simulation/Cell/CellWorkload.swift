import Assembly
import Consensus
import EventModel
import MemoryNode
import Replication
import SansIO

/// A cell of several members whose clients change it all the time.
public final class CellWorkload: Workload {
    /// The sizes of all logs.
    public var logSettings = CellLog.Settings()
    /// True if the disks lose synchronised writes in a crash, which no cell survives: a test of the checker.
    public var disksLie = false
    /// True if leaders measure ages without the cell clock: a test of the checker.
    var usesMachineClocks: Bool = false
    /// False if the votes of members that do not know of their promotion are lost: a test of the checker.
    var nonVotersVote: Bool = true
    /// True if a leader's node reads nothing that is not committed, as with the product's store. Its writes then share no commit.
    var showsOnlyCommits: Bool = false
    /// Assembles the node that a leader runs.
    var assemble: (MemoryEnvironment) -> AssembledNode = {
        AssembledNode(hosting: [CellPlan.account(0)], AssemblySettings(), in: $0)
    }

    /// The size of each store, and so of a checkpoint.
    var storeBytes: Int = 4_000
    /// How long the checksums of a checkpoint take at most.
    var longestCopy: Duration = .seconds(2)
    /// How long the log is kept for an absent member; nil for the product's default.
    var longestAbsence: Duration?
    /// If false, leaders run no node, and changes are so few and small that slow lines carry them.
    var runsNodes: Bool = true

    /// Nil if the cell keeps its size.
    private(set) var churn: CellChurn?
    private(set) var progress: ProgressChecker?
    private(set) lazy var purges: SimulatedPurges = SimulatedPurges(self)
    private(set) lazy var ledger: TenantLedger = TenantLedger(self)
    private var administrator: CellAdministrator?
    private let hasMistakes: Bool
    private(set) var isProbing: Bool = false
    private(set) var sites: [CellSite] = []
    private(set) lazy var checker = CellChecker(workload: self)
    private(set) var world: World?
    private var generator = SeededGenerator(seed: 0)
    private var lastChange: UInt64 = 0
    private var logBytes: Int = 0
    /// The number of periods with work so far; odd while there is one.
    private var period = 0
    var isWorking: Bool { period % 2 == 1 }
    private let disasters: CellDisasters
    private lazy var keeper = CellKeeper(self)

    /// Creates a workload.
    ///
    /// - Parameter faults: the faults that will happen. The workload adds some that only members of a cell can have.
    public init(faults: [FaultKind]) {
        hasMistakes = faults.contains(.skew)
        disasters = CellDisasters(faults)
    }

    /// Creates a workload whose cell grows and shrinks. No member loses its data, which a cell of one or two would not survive.
    convenience init(churningWith faults: [FaultKind]) {
        self.init(faults: faults.filter { $0 != .disk })
        progress = ProgressChecker(self)
        runsNodes = false
    }

    /// Adds the machines, and forms the cell.
    public func prepare(_ world: World, nodes count: Int) {
        self.world = world
        generator = world.generator(for: "cell")
        logBytes = generator.below(1 << 16)
        logSettings.fileBytes = 1 << (10 + generator.below(8))
        logSettings.cacheBytes = 1 << (8 + generator.below(12))
        logSettings.aheadBytes = generator.chance(0.5) ? 0 : 1 << 12
        if progress != nil {
            storeBytes = generator.pick([400 << 10, 2 << 20, 8 << 20, 8 << 20]) ?? storeBytes
            longestCopy = generator.chance(0.3) ? .seconds(10) : .seconds(1)
            churn = CellChurn(self, size: count, seed: generator.next())
        }
        for _ in 0..<count { addSite() }
        for site in sites {
            world.after(.milliseconds(generator.below(500))) { site.machine.start() }
        }
        if runsNodes { administrator = CellAdministrator(self, seed: generator.next()) }
        keeper.begin()
    }

    /// Adds a machine without starting it.
    @discardableResult
    func addSite() -> CellSite {
        guard let world else { preconditionFailure("the world is not prepared") }
        let name = "west-\(sites.count + 1)"
        let machine = world.addMachine(name, uri: "spiffe://example.com/cell/west/node/\(name)", dnsNames: [])
        machine.hasFixedAddress = true
        let site = CellSite(machine)
        if generator.chance(0.2) { site.diskTime = 60_000 }
        if generator.chance(0.1) { site.applyTime = 200_000 }
        machine.boot = { [unowned self, unowned site] _ in site.boot(for: self) }
        churn?.equip(site)
        sites.append(site)
        return site
    }

    /// Begins to change the store, and lets disasters happen.
    public func begin() {
        period += 1
        work(period)
        disasters.begin(self, generator.next())
        churn?.begin()
    }

    /// Ends the changes and the disasters.
    public func rest() {
        period += 1
        disasters.end()
        churn?.end()
        // Only a power failure reveals a lying disk, and the disasters may not have drawn one.
        guard disksLie else { return }
        for site in sites where site.machine.isUp { restart(site, after: .milliseconds(100), losingCache: true) }
    }

    private func work(_ period: Int) {
        guard period == self.period, let world else { return }
        submit()
        if generator.chance(0.05) { request { $0.sendMessage() } }
        if generator.chance(0.05) { administrator?.act(makesMistakes: hasMistakes) }
        if disksLie, generator.chance(0.2) { generator.pick(sites)?.files.loseWrites() }
        if generator.chance(0.3) {
            for site in sites where site.mayAnswer { site.machine.later(1) { site.process?.read() } }
        }
        world.after(.microseconds(1000 + generator.below(runsNodes ? 80_000 : 400_000))) { [self] in work(period) }
    }

    /// Sends changes to each member that serves: a former active one may not know yet that it is replaced.
    private func submit() {
        for site in sites where site.process?.isServing == true {
            let changes = (0..<(1 + generator.below(4))).map { _ in CellChange(number: nextChange(), size: size()) }
            site.machine.later(Int64(200 + generator.below(2000))) { site.process?.submit(changes) }
        }
    }

    /// Sends a request to each member that serves.
    func request(_ work: @escaping (LeaderService) -> Void) {
        for site in sites where site.process?.isServing == true {
            site.machine.later(Int64(200 + generator.below(2000))) {
                if let process = site.process, process.isServing, let service = process.service { work(service) }
            }
        }
    }

    /// The number of a new change, which is about to be submitted.
    func nextChange() -> UInt64 {
        lastChange += 1
        checker.submitted(lastChange)
        return lastChange
    }

    private func size() -> Int {
        guard runsNodes else { return generator.below(2_000) }
        if generator.chance(0.002) { return generator.below(1 << 20) }
        return generator.chance(0.05) ? generator.below(1 << 15) : generator.below(300)
    }

    /// Makes one change while the cell rests, and waits for it. The leader's node does not write meanwhile, so that all members can be equal.
    func probe() {
        isProbing = true
        submit()
        world?.run(for: .seconds(2))
        isProbing = false
    }

    /// Starts a member again.
    ///
    /// - Parameters:
    ///   - site: the member.
    ///   - delay: how long it is down.
    ///   - losingCache: whether the machine crashes, not only the process.
    func restart(_ site: CellSite, after delay: Duration, losingCache: Bool = false) {
        site.isRestarting = false
        site.machine.crash()
        site.keepsCache = !losingCache
        world?.after(delay) { site.machine.start() }
    }

    /// Removes a member's data. The machine comes back empty.
    func replace(_ site: CellSite) {
        checker.count("lost members")
        site.machine.crash()
        site.wipe()
        world?.after(.seconds(1)) { site.machine.start() }
    }

    /// Whether all members have their data and vote, so that the cell survives the loss of one. One that is behind may need entries that
    /// only the lost one and the active one have, and which the log does not keep for long here.
    var isWhole: Bool {
        guard let replica = sites.first(where: \.mayAnswer)?.process?.driver.replica, !replica.isChangingMembers else {
            return false
        }
        let present = sites.filter { !$0.isGone }
        guard !present.contains(where: { $0.isDamaged || $0.isCorrupt }), replica.members.count == present.count else {
            return false
        }
        return replica.members.allSatisfy { member in
            let lastIndex = replica.lastIndex(of: member.id) ?? 0
            return member.votes && lastIndex + 20 > replica.commitIndex && present.contains { $0.id == member.id }
        }
    }

    /// The configuration with which a member starts now. Stores are flushed often, so that short runs truncate their logs.
    func setup(of site: CellSite) -> MemberSetup {
        guard let identity = NodeIdentity(authority: "example.com", cell: "west", node: site.name) else {
            preconditionFailure("\(site.name) is no name of a node")
        }
        var members = CellSettings(members: sites.filter { !$0.isOff }.map(\.configured))
        members.logBytes = logBytes
        var setup = MemberSetup(
            own: site.member,
            members: members,
            identities: CellIdentities(own: identity, trustDomain: identity.authority),
            hasStore: site.hasStore,
            log: CellLogger { _, _, _ in }
        )
        setup.minimumFreeBytes = 1 << 20
        setup.format = site.format ?? setup.format
        setup.longestAbsence = longestAbsence ?? setup.longestAbsence
        setup.persistInterval = .milliseconds(200 + generator.below(4000))
        return setup
    }

    /// The state of all members, for reports.
    var summary: String {
        sites.filter { !$0.isOff }.map { site in
            let state = site.machine.isUp ? site.process?.summary ?? "" : "down"
            return "\(site.name) \(state), store at \(site.store.state.index)"
        }.joined(separator: "; ")
    }
}
