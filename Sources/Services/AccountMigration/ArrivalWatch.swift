import EventModel
import Router
import SansIO

/// Ends the moves to this cell whose sender is gone. Otherwise such an account could never move on, or be purged.
final class ArrivalWatch {
    private unowned let moves: AccountMoves
    private var isRunning: Bool = false
    /// The accounts whose sender an operator has given up, each with those who wait for the end of its move.
    private var abandoned: [AccountID: [() -> Void]] = [:]
    private static let interval: Duration = .seconds(1)

    init(_ moves: AccountMoves) { self.moves = moves }

    private var arriving: [AccountID] {
        moves.context.catalog.state.moves.keys.filter { moves.origin(of: $0) != nil }.sorted()
    }

    /// Watches as long as arrivals are on record. Call it after each change of the records.
    func begin() {
        let accounts: [AccountID] = arriving
        for account in abandoned.keys.sorted() where !accounts.contains(account) {
            for completion in abandoned.removeValue(forKey: account) ?? [] { completion() }
        }
        guard !isRunning, !accounts.isEmpty else { return }
        isRunning = true
        _ = moves.context.clock.schedule(after: Self.interval, for: .node) { [weak self] in
            guard let self else { return }
            isRunning = false
            if moves.router.isServing { look() }
            begin()
        }
    }

    func abandon(_ account: AccountID, completion: @escaping () -> Void) {
        precondition(moves.origin(of: account) != nil, "only an arrival can be abandoned")
        abandoned[account, default: []].append(completion)
        look()
    }

    private func look() {
        for account in arriving {
            guard let cell = moves.origin(of: account), abandoned[account] != nil || moves.isGone(cell) else {
                continue
            }
            moves.reception(of: account, from: cell).endWithoutSender()
        }
    }
}
