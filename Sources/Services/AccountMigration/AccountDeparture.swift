import Cluster
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// Moves one account from this cell to another one. ``MoveDeparture`` decides, and this class acts.
final class AccountDeparture {
    let account: AccountID
    let cell: String
    private(set) var status = AccountMoves.Status()
    private var state: MoveDeparture
    private unowned let moves: AccountMoves
    private var source: AccountSource?
    private var pieces: UInt32 = 0
    /// The identities as the other cell has got them; nil after a restart.
    private var sentIdentities: [UInt8]?
    /// The last request, for a repetition.
    private var last: (sent: MoveDeparture.Sent, request: MoveFrame.Request)?
    /// What happens next after a pause.
    private var waiting: (timer: TimerToken, action: () -> Void)?
    /// Whether the other cell was asked to host the account, and has not answered.
    private var isCommitting: Bool { state.phase == .committing }
    /// Whether the move waits for the other cell, which has failed to respond or is busy.
    private(set) var isStalled: Bool = false
    /// Whether an operator has given the other cell up.
    private var isAbandoned: Bool = false
    /// Whether the other cell will never respond, so that this one decides alone.
    private var isAlone: Bool { isAbandoned || moves.isGone(cell) }
    /// Runs while a request is in flight.
    private var responseTimer: TimerToken?
    /// The number of the request whose response counts.
    private var requests: UInt64 = 0
    /// Whether the store knows of the move. Until then, the account is served.
    private var isStored = false
    /// Why the account stays here.
    private var fault: String?
    private static let pause = Duration.seconds(1)
    private static let timeout = Duration.seconds(60)
    /// After this many pauses without a response, the status says so.
    private static let silentPauses: Int = 10
    private var context: RouterContext { moves.context }

    init(_ account: AccountID, to cell: String, _ state: MoveDeparture, _ moves: AccountMoves) {
        self.account = account
        self.cell = cell
        self.state = state
        self.moves = moves
    }

    /// Asks the other cell first, while this cell serves the account on.
    func start(force: Bool) {
        moves.ask(cell, about: account, offer: nil) { [self] findings in
            guard findings.obstacles.isEmpty else { return end(findings.obstacles.joined(separator: "; ")) }
            let gaps = "cell \(cell) lacks what the account needs: \(findings.gaps.joined(separator: "; "))"
            guard findings.gaps.isEmpty || force else {
                return end("\(gaps). Change that cell, or run `busbar account move` with --force")
            }
            status.warnings = findings.warnings + (findings.gaps.isEmpty ? [] : [gaps])
            moves.cover(account, in: cell) { [self] coverage in
                guard coverage.obstacles.isEmpty else { return end(coverage.obstacles.joined(separator: "; ")) }
                status.warnings += coverage.warnings
                for text in status.warnings { moves.onNews(account, text) }
                act(.offer)
            }
        }
    }

    func resume() {
        isStored = true
        act(state.resumption)
    }

    /// Does at once what would happen after a pause. A step must not be left out: it may be the one that freezes the account.
    func hurry() { endPause()?() }

    private func endPause() -> (() -> Void)? {
        guard let (timer, action) = waiting else { return nil }
        context.clock.cancel(timer)
        waiting = nil
        return action
    }

    /// Keeps the account here; false if that is too late.
    func undo() -> Bool {
        guard state.undo() else { return false }
        fault = fault ?? "the move was undone"
        if endPause() != nil { act(.again) }
        return true
    }

    /// Ends the move without the other cell, as its retirement does.
    func abandon() {
        isAbandoned = true
        if !undo() { hurry() }
    }

    /// What an operator can do about a move that waits for the other cell.
    var remedy: String {
        let ifLost: String = "If it is lost for good, \(AccountMoves.lastResort(for: account, without: cell))"
        switch state.phase {
        case .copying where state.isUndone:
            return "wait up to a minute for the request that cell \(cell) has not responded to"
        case .copying:
            return "make cell \(cell) reachable, or keep the account here with `busbar account move \(account) --undo`"
        case .committing:
            return "start a node of cell \(cell): only that cell knows whether it hosts the account already. \(ifLost)"
        case .leaving:
            return "start a node of cell \(cell), which has the account. \(ifLost)"
        }
    }

    private func act(_ step: MoveDeparture.Step) {
        switch step {
        case .offer: offer()
        case .proceed: proceed()
        case .commit:
            moves.awaitBackup { [self] in send(.commit, .commit(pieces: pieces, source?.totals ?? MoveTotals())) }
        case .cancel: store { [self] in send(.cancel, .cancel) }
        case .release: release()
        case .leave: leave()
        case .again:
            guard let last else { return act(state.resumption) }
            if state.isUndone, last.sent != .cancel { return act(.cancel) }
            send(last.sent, last.request)
        }
    }

    private func later(_ action: @escaping () -> Void) {
        let timer = context.clock.schedule(after: Self.pause, for: .account(account)) { [self] in
            waiting = nil
            action()
        }
        waiting = (timer, action)
    }

    /// Stores the state, however long that takes, and goes on.
    private func store(then: @escaping () -> Void) {
        guard isStored else { return then() }
        moves.note(.departure(state, to: cell), of: account) { [self] result in
            switch result {
            case .success: then()
            case .failure(let error):
                context.notice(.storeFailed(error))
                guard error.code != .closed else { return }
                status.text = "waiting until this cell can store the move; see `busbar doctor`: \(error.reason)"
                later { [self] in store(then: then) }
            }
        }
    }

    private func offer() {
        state.begin(copy: context.generator.next() | 1)
        source = nil
        pieces = 0
        status.text = "asking cell \(cell)"
        store { [self] in send(.offer, .offer(moves.offer(for: account))) }
    }

    /// Sends the next piece. After those that can go ahead, the account is frozen and comes to rest.
    private func proceed() {
        let source: AccountSource = self.source ?? AccountSource(account, to: cell, moves)
        self.source = source
        guard source.isWhole || !isStored else {
            status.text = "waiting until nothing is in progress for the account"
            return AccountData(account, moves).whenAtRest { [self] fault in
                if let fault { return giveUp(fault) }
                source.takeRest(moves)
                status.text = "copying"
                proceed()
            }
        }
        if state.isUndone { return act(.cancel) }
        source.next { [self] result in
            status.totals = source.totals
            switch result {
            case .failure(let fault): giveUp(fault.text)
            case .success(let piece?):
                if !isStored { status.text = "copying the events of retained buses, while the account is served" }
                if case .identities(let identities) = piece { sentIdentities = identities }
                pieces += 1
                send(.piece, .piece(pieces, piece))
            case .success(nil): if isStored { commit() } else { freeze() }
            }
        }
    }

    private func freeze() {
        guard context.catalog.state.accounts.contains(account) else {
            return giveUp("this node no longer hosts the account")
        }
        isStored = true
        store { [self] in proceed() }
    }

    /// Keeps the account here, because it cannot be copied.
    private func giveUp(_ text: String) {
        fault = text
        _ = state.undo()
        act(.cancel)
    }

    private func commit() {
        if let text = AccountData(account, moves).obstacle { return giveUp(text) }
        state.commit()
        status.text = "handing over"
        store { [self] in act(.commit) }
    }

    private func send(_ sent: MoveDeparture.Sent, _ request: MoveFrame.Request) {
        guard !isAlone else { return keep() }
        last = (sent, request)
        guard let links = context.forwarder?.links, let trustDomain = context.settings.peers?.trustDomain else {
            return end("this node knows no other cells")
        }
        let node: PeerNode
        switch moves.findCell(cell) {
        case .success(let found): node = found
        case .failure(let missing): return lose(sent, missing.text)
        }
        let frame = MoveFrame(account: account, copy: state.copy, request: request)
        exchange(frame.encoded, with: node, over: links, otherwise: keep) { [self] result in
            switch result {
            case .failure(let error): lose(sent, error.message)
            case .success(let reply):
                guard AccountScope(reply.identity, trustDomain: trustDomain).covers(account) else {
                    let text = "the certificate of cell \(cell) does not cover account \(account)"
                    guard isCommitting else { return hear(MoveAnswer(.refused, text), to: sent) }
                    // Only that cell can end the move, and an issuing cell that was recovered may have forgotten its grant.
                    return moves.cover(account, in: cell) { [self] _ in hear(MoveAnswer(.refused, text), to: sent) }
                }
                guard let answer = try? MoveAnswer(decoding: reply.body) else {
                    let text = "cell \(cell) responds with status \(reply.status)"
                    return sent == .offer ? hear(MoveAnswer(.refused, text), to: sent) : lose(sent, text)
                }
                hear(answer.status == .refused && leaveOut(request) ? MoveAnswer(.done) : answer, to: sent)
            }
        }
    }

    /// Sends a request. If the other cell is found to be gone meanwhile, `otherwise` runs instead of the completion.
    private func exchange(
        _ body: [UInt8],
        with node: PeerNode,
        over links: any PeerLinkPort,
        otherwise: @escaping () -> Void,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        assert(responseTimer == nil, "one request is in flight at a time")
        requests += 1
        awaitResponse(pauses: 0, otherwise: otherwise)
        links.exchange(body, path: PeerPath.move, with: node.address, timeout: Self.timeout) {
            [self, number = requests] result in
            guard number == requests else { return }
            if let timer = responseTimer.take() { context.clock.cancel(timer) }
            if moves.isGone(cell) { otherwise() } else { completion(result) }
        }
    }

    private func awaitResponse(pauses: Int, otherwise: @escaping () -> Void) {
        if pauses == Self.silentPauses { stall("it has not responded yet") }
        responseTimer = context.clock.schedule(after: Self.pause, for: .account(account)) { [self] in
            responseTimer = nil
            guard isAlone else { return awaitResponse(pauses: pauses + 1, otherwise: otherwise) }
            requests += 1
            otherwise()
        }
    }

    private func stall(_ reason: String) {
        isStalled = true
        status.text =
            status.isMoved
            ? "cell \(cell) hosts the account, and must confirm that the move is over: \(reason)"
            : "waiting for cell \(cell): \(reason)"
    }

    /// Serves the account again, because the other cell is gone. What that cell may have accepted after a commit is lost with it.
    private func keep() {
        let isPossible: Bool = state.undo()
        assert(isPossible, "the data is complete until the cell leaves")
        fault = isAbandoned ? "the move was undone without cell \(cell)" : "cell \(cell) is retired"
        release()
    }

    /// Goes on without a refused piece if its service is optional. The next piece gets its number.
    private func leaveOut(_ request: MoveFrame.Request) -> Bool {
        guard case .piece(_, .service(let name, _, let rows)) = request, let source,
            moves.router.durableServices[name]?.isOptional == true
        else { return false }
        source.leaveOut(service: name, rows: rows.count)
        pieces -= 1
        return true
    }

    private func hear(_ answer: MoveAnswer, to sent: MoveDeparture.Sent) {
        if answer.status == .refused { fault = fault ?? AccountMoves.explained(answer.text) }
        // The receiver cannot remove its copy now. It tries again by itself, and the account need not wait for that.
        if answer.status == .busy, sent == .cancel, !answer.text.isEmpty { return lose(sent, answer.text) }
        let step = state.heard(answer.status, to: sent)
        isStalled = false
        if step == .again, !answer.text.isEmpty { stall(answer.text) }
        if step == .again { later { [self] in act(step) } } else { act(step) }
    }

    private func lose(_ sent: MoveDeparture.Sent, _ text: String) {
        // Nothing has happened yet, so the operator decides whether to try again.
        guard isStored || sent == .piece else { return end(fault ?? "cell \(cell) does not respond: \(text)") }
        stall(text)
        let step = state.lost(sent)
        if step == .again { later { [self] in act(step) } } else { act(step) }
    }

    private func release() {
        guard isStored else { return end(fault ?? "the move was undone") }
        moves.note(nil, of: account) { [self] result in
            guard case .success = result else { return later { [self] in release() } }
            end(fault ?? "the move was undone")
        }
    }

    private func end(_ text: String) {
        source = nil
        status.text = "Account \(account) stays here: \(text)."
        status.isOver = true
        moves.onNews(account, status.text)
    }

    /// Removes everything of the account. The note goes last, so that a restart goes on with it.
    private func leave() {
        status.text = "cell \(cell) hosts the account; removing it here"
        store { [self] in
            // What follows may be tried again for a long time.
            if !status.isMoved { moves.onNews(account, "Cell \(cell) hosts account \(account) from now on.") }
            status.isMoved = true
            passOnRevocations { [self] in removeData() }
        }
    }

    private func removeData() {
        AccountData(account, moves).remove { [self] fault in
            if let fault { return retryLeaving(fault) }
            passOnRevocations { [self] in
                moves.removeIdentities(of: account) { [self] fault in
                    if let fault { return retryLeaving(fault) }
                    moves.awaitBackup { [self] in forget() }
                }
            }
        }
    }

    /// Sends the identities again until the other cell has seen their last state: a file may revoke a key at any time.
    private func passOnRevocations(then: @escaping () -> Void) {
        guard !isAlone, let keeper = moves.keeper, context.catalog.declared.contains(account) else { return then() }
        keeper.read(account) { [self] result in
            switch result {
            case .failure(let fault): retryLeaving(fault.text)
            case .success(let identities) where identities == sentIdentities: then()
            case .success(let identities): resend(identities) { [self] in passOnRevocations(then: then) }
            }
        }
    }

    private func resend(_ identities: [UInt8], then: @escaping () -> Void) {
        guard let links = context.forwarder?.links, case .success(let node) = moves.findCell(cell) else {
            return retryLeaving("cell \(cell) is not known now")
        }
        let frame = MoveFrame(account: account, copy: state.copy, request: .piece(pieces + 1, .identities(identities)))
        exchange(frame.encoded, with: node, over: links, otherwise: then) { [self] result in
            guard case .success(let reply) = result, let answer = try? MoveAnswer(decoding: reply.body),
                answer.status != .busy
            else { return retryLeaving("cell \(cell) has not confirmed which access keys are revoked") }
            if answer.status != .committed {
                let advice: String = "compare `busbar key list` there with the keys that were revoked during the move"
                moves.onNews(account, "Cell \(cell) takes no more revocations of account \(account): \(advice).")
            }
            sentIdentities = identities
            then()
        }
    }

    private func retryLeaving(_ text: String) {
        status.text = "cell \(cell) hosts the account, but it is not removed here yet: \(text)"
        later { [self] in leave() }
    }

    /// Lets the other cell forget the move, which it must do before the account can move on, and forgets it here.
    private func forget() {
        guard !isAlone else { return finish() }
        guard let links = context.forwarder?.links, case .success(let node) = moves.findCell(cell) else {
            return forgetLater("cell \(cell) is not known now")
        }
        let body = MoveFrame(account: account, copy: state.copy, request: .forget).encoded
        exchange(body, with: node, over: links, otherwise: finish) { [self] result in
            guard case .success(let reply) = result, let answer = try? MoveAnswer(decoding: reply.body),
                answer.status == .done
            else { return forgetLater("cell \(cell) does not respond") }
            finish()
        }
    }

    private func finish() {
        moves.note(nil, of: account) { [self] result in
            guard case .success = result else { return later { [self] in forget() } }
            source = nil
            status.text = "Account \(account) has moved to cell \(cell)."
            if isAlone { status.text += " That cell is gone, and its backup has the only copy of the account." }
            status.isOver = true
        }
    }

    /// Waits for the other cell, which may take long. Everything is removed here, unless somebody adds the account again.
    private func forgetLater(_ text: String) {
        stall(text)
        later { [self] in
            if context.catalog.declared.contains(account) { leave() } else { forget() }
        }
    }
}
