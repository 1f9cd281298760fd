import Assembly
import MemoryNode
import MemoryPorts
import Replication
import Router
import SansIO

/// What a leader runs: an assembled node whose durable writes wait for the log, the product's merge of the cell state, and messages
/// that only have an age.
final class LeaderService {
    let node: AssembledNode
    var clock: SteadyClock { node.router.clock }
    private(set) var isStarted: Bool = false
    private var content: TenantLedger.Content
    private var isWriting: Bool = false
    /// The writes of the node that wait for the next change.
    private var unwritten: [(image: MemoryStore.Image, completion: () -> Void)] = []
    /// The operations of the store that complete after those writes, in order.
    private let held: HeldOperations = HeldOperations()
    private let site: CellSite
    private let store: LeaderStore
    private unowned let workload: CellWorkload

    /// Starts on the committed store, and applies the settings on which the files of most members agree.
    init(_ site: CellSite, store: LeaderStore, board: CellBoard, workload: CellWorkload) {
        (self.site, self.store, self.workload) = (site, store, workload)
        content = workload.ledger.content(of: site)
        let rows = MemoryStore(content.image) { [machine = site.machine, held] finish in
            machine.later(1) { held.run(finish) }
        }
        let clock: any ClockPort = workload.usesMachineClocks ? site.clock : LeaderClock(site.clock, board: board)
        node = workload.assemble(MemoryEnvironment(clock: clock, store: rows, seed: site.machine.generator.next()))
        rows.replicate = { [weak self] in
            self?.unwritten.append(($0, $1))
            self?.held.isBlocked = self?.workload.showsOnlyCommits == true
            self?.flush()
        }
        node.startEncrypted(keyName: "west") { [weak self, checker = workload.checker] in
            self?.isStarted = $0
            if !$0 { checker.report("\(site.name) cannot open the store") }
        }
        let sites = workload.sites.filter { !$0.isGone }
        let proposals = sites.filter(\.machine.isRunning).map { member in
            content.state.edits(
                for: member.inputs(in: workload.ledger).filter { $0.source == .settings },
                TenantLedger.ports
            )
        }
        var next = content
        next.state.apply(StateEdit.agreed(among: proposals, memberCount: sites.count))
        next.state.noteAsDeclared(since: content.state, TenantLedger.ports)
        write(next) {}
    }

    func check() { if isStarted { workload.ledger.check(content, now: clock.now, on: site.name) } }

    func sendMessage() {
        guard isStarted else { return }
        var next = content
        next.messages = next.messages.suffix(3) + [(clock.now, workload.ledger.moment)]
        write(next) { [checker = workload.checker] in checker.count("messages") }
    }

    /// Completes with the states before and after, if the edits are acknowledged.
    func take(_ inputs: [FileInput], acknowledged: @escaping (CellState, CellState) -> Void) {
        var next = content
        _ = next.state.take(inputs, by: site.name, at: clock.now, TenantLedger.ports)
        write(next) { [former = content.state, state = next.state] in acknowledged(former, state) }
    }

    private func flush() {
        guard !unwritten.isEmpty else { return }
        if workload.isProbing { flushLater() } else { write(content) {} }
    }

    private func flushLater() {
        _ = site.machine.schedule(after: .milliseconds(100), for: .node) { [weak self] in self?.flush() }
    }

    /// A request that comes during a write is refused.
    private func write(_ changed: TenantLedger.Content, acknowledged: @escaping () -> Void) {
        guard !isWriting else { return }
        isWriting = true
        var next = changed
        let count = unwritten.count
        next.image = unwritten.last?.image ?? next.image
        let change = workload.nextChange()
        workload.ledger.propose(next, as: change)
        store.write(CellChange(number: change, size: 100)) { [weak self] isApplied in
            guard let self else { return }
            isWriting = false
            guard isApplied else { return flushLater() }
            content = next
            if site.mayAnswer { acknowledged() }
            let written = unwritten.prefix(count)
            unwritten.removeFirst(count)
            for write in written { write.completion() }
            if unwritten.isEmpty { held.release() }
            flush()
        }
    }
}

/// Keeps the operations that follow an uncommitted write from completing.
private final class HeldOperations {
    var isBlocked: Bool = false
    private var waiting: [() -> Void] = []

    func run(_ operation: @escaping () -> Void) {
        if isBlocked { waiting.append(operation) } else { operation() }
    }

    func release() {
        isBlocked = false
        while !isBlocked, !waiting.isEmpty { waiting.removeFirst()() }
    }
}
