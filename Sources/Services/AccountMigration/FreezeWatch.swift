import EventModel
import PeerProtocol
import Router
import SansIO

/// An account that nobody serves, because its move to another cell does not go on.
public struct FrozenAccount: Equatable, Sendable {
    /// The account.
    public var account: AccountID
    /// Where it moves.
    public var cell: String
    /// What the move waits for.
    public var state: String
    /// What an operator can do.
    public var advice: String
}

/// Tells of the accounts whose move does not go on, again each hour.
final class FreezeWatch {
    private unowned let moves: AccountMoves
    private var isRunning = false
    /// What was copied of each frozen account when this was last looked at.
    private var copied: [AccountID: MoveTotals] = [:]
    private var told: [AccountID: Timestamp] = [:]
    private static let interval = Duration.seconds(60)
    private static let repetition = Duration.seconds(3_600)

    init(_ moves: AccountMoves) { self.moves = moves }

    /// Watches as long as accounts are frozen.
    func begin() {
        guard !isRunning, !moves.frozen.isEmpty else { return }
        isRunning = true
        _ = moves.context.clock.schedule(after: Self.interval, for: .node) { [weak self] in
            self?.isRunning = false
            self?.look()
            self?.begin()
        }
    }

    private func look() {
        let now = moves.context.clock.now
        let frozen = moves.frozen.compactMap { moves.departures[$0] }
        let former = copied
        copied = Dictionary(uniqueKeysWithValues: frozen.map { ($0.account, $0.status.totals) })
        told = told.filter { copied[$0.key] != nil }
        for departure in frozen where former[departure.account] == departure.status.totals {
            if let last = told[departure.account], now - last < Self.repetition { continue }
            told[departure.account] = now
            moves.onFrozen(departure.frozen)
        }
    }
}

extension AccountMoves {
    /// The accounts that nobody serves while they move from this cell to another one.
    public var frozen: [AccountID] {
        context.catalog.state.moves.compactMap { account, record in
            guard case .departure(let state, _) = record, state.phase != .leaving else { return nil }
            return account
        }.sorted()
    }
}

extension AccountDeparture {
    fileprivate var frozen: FrozenAccount {
        FrozenAccount(account: account, cell: cell, state: status.text, advice: remedy)
    }
}
