import Replication
import SansIO

/// What a leader runs on its store: the product's clocks and its merge of the cell state, around messages that only have an age.
final class LeaderService {
    let clock: SteadyClock
    private var content: TenantLedger.Content
    private var isWriting: Bool = false
    private var markedAt: Timestamp?
    private let site: CellSite
    private let store: LeaderStore
    private unowned let workload: CellWorkload

    private static let markInterval: Duration = .seconds(60)

    /// Continues the stored time, and applies the settings on which the files of most members agree.
    init(_ site: CellSite, store: LeaderStore, board: CellBoard, workload: CellWorkload) {
        (self.site, self.store, self.workload) = (site, store, workload)
        content = workload.ledger.content(of: site)
        clock = SteadyClock(workload.usesMachineClocks ? site.clock : LeaderClock(site.clock, board: board))
        if let mark = content.mark { clock.resume(mark, age: Self.markInterval) }
        let sites = workload.sites.filter { !$0.isGone }
        let proposals = sites.filter(\.machine.isRunning).map { member in
            member.edits(in: workload.ledger).filter { $0.key == TenantLedger.setting }
        }
        apply(StateEdit.agreed(among: proposals, memberCount: sites.count)) { _, _ in }
    }

    func check() { workload.ledger.check(content, now: clock.now, on: site.name) }

    func sendMessage() {
        var next = content
        next.messages = next.messages.suffix(3) + [(clock.now, workload.ledger.moment)]
        write(next) { [checker = workload.checker] in checker.count("messages") }
    }

    /// Completes with the states before and after, if the edits are acknowledged.
    func apply(_ edits: [StateEdit], acknowledged: @escaping (CellState, CellState) -> Void) {
        var next = content
        next.state.apply(edits)
        write(next) { [former = content.state, state = next.state] in acknowledged(former, state) }
    }

    /// A request that comes during a write is refused.
    private func write(_ changed: TenantLedger.Content, acknowledged: @escaping () -> Void) {
        guard !isWriting else { return }
        isWriting = true
        var next = changed
        if markedAt.map({ clock.now - $0 >= Self.markInterval }) ?? true { next.mark = clock.mark }
        let change = workload.nextChange()
        workload.ledger.propose(next, as: change)
        store.write(CellChange(number: change, size: 100)) { [weak self] isApplied in
            guard let self else { return }
            isWriting = false
            guard isApplied else { return }
            (content, markedAt) = (next, next.mark?.time)
            if site.mayAnswer { acknowledged() }
        }
    }
}
