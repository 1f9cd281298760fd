import EventModel
import Membership
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// Takes in one account that comes from another cell. ``MoveArrival`` decides, and this class acts.
final class AccountReception {
    private let account: AccountID
    private var cell: String
    private var state: MoveArrival?
    private unowned let moves: AccountMoves
    private var context: RouterContext { moves.context }
    /// Whether a request is being handled.
    private var isBusy = false
    /// The current copy; nil before an offer.
    private var move: MoveContext?
    private var totals: MoveTotals { move?.totals ?? MoveTotals() }
    private var services: ServiceList { moves.router.durableServices }
    private var touched = Timestamp.zero
    /// A copy that nobody continues for this time is removed. The sender then begins a new one.
    private static let patience = Duration.seconds(600)
    private static let retryDelay = Duration.seconds(5)

    init(_ account: AccountID, from cell: String, _ state: MoveArrival?, _ moves: AccountMoves) {
        self.account = account
        self.cell = cell
        self.state = state
        self.moves = moves
    }

    func receive(_ frame: MoveFrame, from node: NodeIdentity, completion: @escaping (MoveAnswer) -> Void) {
        guard !isBusy else { return completion(MoveAnswer(.busy)) }
        isBusy = true
        touched = context.clock.now
        let sender = CellIdentity(of: node).description
        let end = { [self] (answer: MoveAnswer) in
            isBusy = false
            if state == nil { moves.receptions[account] = nil }
            completion(answer)
        }
        guard state == nil || cell == sender else {
            return end(MoveAnswer(.refused, "account \(account) is coming from cell \(cell)"))
        }
        switch MoveArrival.step(for: frame, of: state) {
        case .answer(.refused): end(MoveAnswer(.refused, "this cell hosts account \(account) already"))
        case .answer(.committed): takeRevocations(in: frame.request, end)
        case .answer(let status): end(MoveAnswer(status))
        case .void:
            state?.pieces = nil
            end(MoveAnswer(.unknown))
        case .forget: note(nil, end)
        case .remove: remove { end($0.map { MoveAnswer(.busy, $0) } ?? MoveAnswer(.done)) }
        case .begin:
            cell = sender
            guard case .offer(let offer) = frame.request else { return end(MoveAnswer(.unknown)) }
            guard state != nil else { return begin(frame.copy, offer, end) }
            remove { [self] fault in
                if let fault { return end(MoveAnswer(.busy, fault)) }
                begin(frame.copy, offer, end)
            }
        case .store:
            guard case .piece(let number, let piece) = frame.request, let move else { return end(MoveAnswer(.unknown)) }
            store(piece, in: move) { [self] fault in
                if let fault { return end(MoveAnswer(.refused, fault)) }
                state?.pieces = number
                end(MoveAnswer(.done))
            }
        case .commit:
            guard case .commit(_, let expected) = frame.request else { return end(MoveAnswer(.unknown)) }
            guard expected == totals else {
                return end(MoveAnswer(.refused, "the cells count differently: \(expected) left, and \(totals) arrived"))
            }
            commit(end)
        }
    }

    /// After the commit, the sender's identities count only for what was revoked there since the copy.
    private func takeRevocations(in request: MoveFrame.Request, _ end: @escaping (MoveAnswer) -> Void) {
        guard case .piece(_, .identities(let identities)) = request, let keeper = moves.keeper else {
            return end(MoveAnswer(.committed))
        }
        keeper.withdraw(identities, of: account) { end($0.map { MoveAnswer(.busy, $0) } ?? MoveAnswer(.committed)) }
    }

    /// Stores the state, and then answers.
    private func note(_ changed: MoveArrival?, _ end: @escaping (MoveAnswer) -> Void) {
        moves.note(changed.map { .arrival($0, from: cell) }, of: account) { [self] result in
            switch result {
            case .failure(let error): end(MoveAnswer(.busy, error.reason))
            case .success:
                state = changed
                end(MoveAnswer(.done))
            }
        }
    }

    private func commit(_ end: @escaping (MoveAnswer) -> Void) {
        guard var committed = state else { return end(MoveAnswer(.unknown)) }
        guard context.catalog.declared.contains(account) else {
            return end(MoveAnswer(.refused, "the cell does not use the identities of the account"))
        }
        committed.isCommitted = true
        note(committed) { [self] answer in
            if answer.status == .done {
                moves.router.targets.retireUnused()
                moves.onNews(account, "This cell hosts account \(account) from now on, which came from cell \(cell).")
            }
            end(answer)
        }
    }

    private func begin(_ copy: UInt64, _ offer: MoveOffer, _ end: @escaping (MoveAnswer) -> Void) {
        moves.refusal(of: offer, for: account) { [self] text in
            if let text { return end(MoveAnswer(.refused, text)) }
            move = MoveContext(
                account: account,
                peer: cell,
                origin: offer.origin,
                clockOffset: context.clock.now - offer.now
            )
            note(MoveArrival(copy: copy), end)
            watch()
        }
    }

    /// Removes the copy when nobody continues it.
    private func watch() {
        _ = context.clock.schedule(after: Self.patience, for: .account(account)) { [weak self] in
            guard let self, let state, !state.isCommitted else { return }
            guard !isBusy, context.clock.now - touched >= Self.patience else { return watch() }
            clear()
        }
    }

    /// Ends the move without the sender: a committed account stays, and a partial copy is removed. The caller repeats this until
    /// the move is off the record.
    func endWithoutSender() {
        guard !isBusy, let state else { return }
        guard state.isCommitted else { return clear() }
        isBusy = true
        note(nil) { [self] answer in
            isBusy = false
            guard answer.status == .done else { return }
            moves.receptions[account] = nil
            moves.onNews(
                account,
                "The move of account \(account) has ended without cell \(cell). The account stays here."
            )
        }
    }

    /// Removes the copy without a request of the sender, and tries again later if that fails.
    func clear() {
        isBusy = true
        state?.pieces = nil
        remove { [self] fault in
            isBusy = false
            guard fault != nil else { return moves.receptions[account] = nil }
            _ = context.clock.schedule(after: Self.retryDelay, for: .account(account)) { [weak self] in
                guard let self, !isBusy, state?.isCommitted == false, state?.pieces == nil else { return }
                clear()
            }
        }
    }

    /// Removes everything of a copy that was not committed; completes with nil, or with what went wrong.
    func remove(completion: @escaping (String?) -> Void) {
        AccountData(account, moves).remove { [self] fault in
            if let fault { return completion(fault) }
            moves.removeIdentities(of: account) { [self] fault in
                if let fault { return completion(fault) }
                note(nil) { completion($0.status == .done ? nil : $0.text) }
            }
        }
    }

    private func store(_ piece: MovePiece, in move: MoveContext, completion: @escaping (String?) -> Void) {
        if case .identities(let identities) = piece {
            guard let keeper = moves.keeper else { return completion("the cell keeps no identities") }
            return keeper.add(identities, of: account, completion: completion)
        }
        let before = move.totals
        services.adopt(piece, in: move) { result in
            guard case .failure(let fault) = result else { return completion(nil) }
            // The sender repeats the piece if the refusal is lost.
            move.totals = before
            completion(fault.text)
        }
    }
}
