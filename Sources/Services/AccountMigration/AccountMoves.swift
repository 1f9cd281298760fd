import Cluster
import EventModel
import Membership
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// Keeps the users, roles and access keys of accounts.
///
/// Every completion runs on the shard. A text that it receives tells an operator what is wrong.
public protocol IdentityKeeper: AnyObject {
    /// Checks whether the node can take in the identities of an account, or give them away; completes with nil if it can.
    func check(_ account: AccountID, isLeaving: Bool, completion: @escaping (String?) -> Void)

    /// Reads the identities of an account, with readable secrets. Equal identities give equal bytes.
    func read(_ account: AccountID, completion: @escaping (Result<[UInt8], MoveFault>) -> Void)

    /// Adds the identities of an account, and lets the node use them.
    func add(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void)

    /// Revokes the access keys that these identities show as deactivated or deleted, and changes nothing else.
    func withdraw(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void)

    /// Removes the identities of an account; completes with nil if there are none any more.
    func remove(_ account: AccountID, completion: @escaping (String?) -> Void)
}

/// Has the certificates of another cell cover an account that moves there.
package protocol MoveGrantor: AnyObject {
    /// Completes with the members of the cell that lack their new certificates, or with nil if the cell has its certificates from
    /// elsewhere. A dry run changes nothing.
    func grant(
        _ account: AccountID,
        to cell: CellIdentity,
        isDryRun: Bool,
        completion: @escaping (Result<[String]?, MoveFault>) -> Void
    )
}

/// The moves of accounts from this cell to others, and from others to this one (forwarding.md, "When an account moves").
public final class AccountMoves: MigrationPort {
    /// How far a move from this cell is.
    public struct Status: Sendable, Equatable {
        /// What happens now, or what has happened, for a person.
        public var text = "beginning"
        /// Whether nothing happens any more.
        public var isOver = false
        /// Whether the other cell hosts the account, and has everything.
        public var isMoved = false
        /// What was copied so far.
        public var totals = MoveTotals()
        /// What could not be checked before the move, and what was overridden.
        public var warnings: [String] = []
    }

    /// Keeps identities; without it, no account can move.
    let keeper: (any IdentityKeeper)?
    /// Finds the node of a cell by the name of the cell.
    let findCell: (String) -> Result<PeerNode, MoveFault>
    /// Whether a cell will never respond again, by its name.
    let isGone: (String) -> Bool
    /// Called when this cell hosts an account more, or one less.
    public var onHostingChange: () -> Void = {}
    /// Returns what an operator has to do after a move to the named cell.
    public var advise: (String) -> [String] = { _ in [] }
    /// Called with what an operator should read in the log.
    public var onNews: (AccountID, String) -> Void = { _, _ in }
    /// Called when an account stays frozen for minutes because its move does not go on.
    public var onFrozen: (FrozenAccount) -> Void = { _ in }

    /// Nil if operators issue the certificates.
    package weak var grantor: (any MoveGrantor)?

    /// What accounts may need of the settings of a cell.
    private(set) var requirements: [CellRequirement]
    /// Whether this cell has a continuous backup.
    package var hasOffsiteBackup: () -> Bool = { false }
    /// Completes when that backup has all that is stored, or is not expected to get it soon.
    ///
    /// A cell calls it before it tells the other one of a decisive step. The backups of the two are then a state that crashes could
    /// have left, so that exactly one cell hosts the account after a recovery.
    package var awaitBackup: (@escaping () -> Void) -> Void = { $0() }

    /// Deletes the data of removed accounts.
    package private(set) lazy var purges: AccountPurges = AccountPurges(self)

    unowned let router: EventRouter
    var context: RouterContext { router.context }
    var departures: [AccountID: AccountDeparture] = [:]
    var receptions: [AccountID: AccountReception] = [:]
    private lazy var freezeWatch = FreezeWatch(self)
    private lazy var arrivalWatch: ArrivalWatch = ArrivalWatch(self)

    package init(
        _ router: EventRouter,
        keeper: (any IdentityKeeper)?,
        requirements: [CellRequirement],
        findCell: @escaping (String) -> Result<PeerNode, MoveFault>,
        isGone: @escaping (String) -> Bool
    ) {
        self.isGone = isGone
        (self.router, self.keeper, self.requirements, self.findCell) = (router, keeper, requirements, findCell)
        self.requirements.append(.offsiteBackup { [unowned self] in hasOffsiteBackup() })
    }

    /// Adds a requirement of a part that only a real node has.
    package func require(_ requirement: CellRequirement) { requirements.append(requirement) }

    /// The state of the last move of an account from this cell since the start; nil if there was none.
    public func status(of account: AccountID) -> Status? { departures[account]?.status }

    /// The accounts that are moving away, also before the store knows.
    package var leaving: [AccountID] { departures.filter { !$0.value.status.isOver }.map(\.key) }

    /// What an operator can do while the move of an account waits for the other cell, or has to do after the move.
    public func advice(on account: AccountID) -> [String] {
        guard let departure = departures[account] else { return [] }
        guard departure.status.isOver else {
            return departure.isStalled ? ["The move goes on by itself. To end the wait, \(departure.remedy)."] : []
        }
        return departure.status.isMoved ? advise(departure.cell) : []
    }

    /// Begins to move an account to another cell, or goes on with it. ``status(of:)`` shows what becomes of it.
    /// `force` accepts a cell that lacks settings which the account needs.
    public func move(_ account: AccountID, to cell: String, force: Bool = false) throws(MoveFault) {
        if let known = departures[account], !known.status.isOver {
            guard known.cell == cell else {
                throw MoveFault("account \(account) is moving to cell \(known.cell) already")
            }
            return known.hurry()
        }
        // Whoever repeats the request is told that the move is complete.
        if let known = departures[account], known.cell == cell, known.status.isMoved,
            !context.catalog.state.accounts.contains(account)
        {
            return
        }
        if let text = obstacle(toLeaving: account, for: cell) { throw MoveFault(text) }
        let departure = AccountDeparture(account, to: cell, MoveDeparture(copy: 0), self)
        departures[account] = departure
        departure.start(force: force)
    }

    func obstacle(toLeaving account: AccountID, for cell: String) -> String? {
        guard !isGone(cell) else { return "cell \(cell) is retired" }
        guard router.isServing, !router.isDraining else { return "the node is starting, stopping or draining" }
        guard context.catalog.state.accounts.contains(account) else {
            return "this node does not host account \(account)"
        }
        if case .arrival(_, let former)? = context.catalog.state.moves[account] {
            let text = "account \(account) has just come from cell \(former), which has not removed its copy yet"
            return "\(text); run `busbar account move` there again, and then here. "
                + "If that cell is lost for good, \(Self.lastResort(for: account, without: former))"
        }
        return AccountData(account, self).obstacle
    }

    func obstacle(toReceiving account: AccountID) -> String? {
        if case .departure? = context.catalog.state.moves[account] {
            return "account \(account) is moving away from there"
        }
        return purges.isPending(account) ? "account \(account) is being purged there" : nil
    }

    /// Keeps an account here that is moving away.
    public func undo(_ account: AccountID) throws(MoveFault) {
        guard let departure = departures[account], !departure.status.isOver else {
            throw MoveFault("account \(account) is not moving away from this node")
        }
        guard departure.undo() else {
            throw MoveFault("cell \(departure.cell) hosts account \(account) already: move it back from there")
        }
    }

    /// Ends a move from this cell without the other one, which an operator knows to be lost for good. The account stays here
    /// unless its removal has begun.
    package func abandonDeparture(of account: AccountID) throws(MoveFault) {
        guard let departure = departures[account], !departure.status.isOver else {
            throw MoveFault("account \(account) is not moving from or to this node")
        }
        departure.abandon()
    }

    /// The same for an account that has an ``origin(of:)``. It stays if this cell hosts it already. Completes when the move is off
    /// the record.
    package func abandonArrival(of account: AccountID, completion: @escaping () -> Void) {
        arrivalWatch.abandon(account, completion: completion)
    }

    /// The cell from which an account is coming, until the move has ended here.
    package func origin(of account: AccountID) -> String? {
        if case .arrival(_, let cell)? = context.catalog.state.moves[account] { cell } else { nil }
    }

    /// How an operator ends a move whose other cell is lost.
    static func lastResort(for account: AccountID, without cell: String) -> String {
        "run `busbar cell retire \(cell.split(separator: "/").last ?? "")`. If it cannot be retired, make sure that it never "
            + "starts again, and run `busbar account move \(account) --undo --force`"
    }

    /// Goes on with the moves that the store knows, and removes copies that were not complete.
    package func resume() {
        for (account, record) in context.catalog.state.moves.sorted(by: { $0.key < $1.key }) {
            switch record {
            case .departure(let state, let cell):
                let departure = AccountDeparture(account, to: cell, state, self)
                departures[account] = departure
                departure.resume()
            case .arrival(let arrival, let cell):
                guard !arrival.isCommitted else { continue }
                let reception = AccountReception(account, from: cell, arrival, self)
                receptions[account] = reception
                reception.clear()
            case .purge: purges.resume(account)
            }
        }
        freezeWatch.begin()
        arrivalWatch.begin()
    }

    /// Stores how far a move is, and lets this cell act accordingly.
    func note(_ record: MoveRecord?, of account: AccountID, completion: @escaping (Result<Void, StoreError>) -> Void) {
        let wasHosted = context.catalog.state.accounts.contains(account)
        router.note(record, of: account) { [self] result in
            if case .success = result {
                if wasHosted != context.catalog.state.accounts.contains(account) { onHostingChange() }
                freezeWatch.begin()
                arrivalWatch.begin()
            }
            completion(result)
        }
    }

    /// Removes the identities of an account. The note about its move must stay until this has succeeded, because otherwise this
    /// cell would host the account again.
    func removeIdentities(of account: AccountID, completion: @escaping (String?) -> Void) {
        guard let keeper else { return completion("the node keeps no identities") }
        keeper.remove(account) { [self] fault in
            let isDeclared = context.catalog.declared.contains(account)
            completion(fault ?? (isDeclared ? "the node still uses the identities: see `busbar config reload`" : nil))
        }
    }

}

extension AccountMoves {
    /// Answers ``PeerPath/move``.
    package func answer(_ request: HTTPRequest, _ reply: any HTTPReply, trustDomain: String) {
        let type = HTTPField("content-type", "application/octet-stream")
        let version = MoveFrame.answerVersion(for: request.body)
        let send = { (answer: MoveAnswer) in
            var answer = answer
            answer.version = version
            reply.send(HTTPResponse(status: 200, headers: [type], body: answer.encoded))
        }
        guard request.method == "POST", request.fault == nil, let identity = request.connection.clientIdentity,
            let node = NodeIdentity(identity, trustDomain: trustDomain)
        else { return reply.send(HTTPResponse(status: 400)) }
        if request.body.first == UInt8(ascii: "{") {
            return answer(question: request.body, from: AccountScope(identity, trustDomain: trustDomain), reply)
        }
        guard router.isServing, !router.isDraining else {
            return send(MoveAnswer(.busy, "the node takes nothing new"))
        }
        let frame: MoveFrame
        do throws(FrameError) {
            frame = try MoveFrame(decoding: request.body)
        } catch {
            return send(MoveAnswer(.refused, error.message))
        }
        guard AccountScope(identity, trustDomain: trustDomain).covers(frame.account) else {
            // An enrolled edge may lose the account from its certificate before it has ended the move.
            if case .forget = frame.request {
                guard let record = context.catalog.state.moves[frame.account] else { return send(MoveAnswer(.done)) }
                if case .arrival(let arrival, let from) = record, arrival.isCommitted,
                    from == CellIdentity(of: node).description
                {
                    return receive(frame, from: node, completion: send)
                }
            }
            return send(MoveAnswer(.refused, "the certificate of \(node) does not cover account \(frame.account)"))
        }
        receive(frame, from: node, completion: send)
    }

    /// Whether the sender removes the account, or its note of the move, when it gets this answer.
    private static func isDecisive(_ answer: MoveAnswer, to request: MoveFrame.Request) -> Bool {
        switch request {
        case .commit, .forget: answer.status == .done || answer.status == .committed
        case .offer, .piece, .cancel: answer.status == .committed
        }
    }

    private func receive(_ frame: MoveFrame, from node: NodeIdentity, completion send: @escaping (MoveAnswer) -> Void) {
        let account = frame.account
        let completion: (MoveAnswer) -> Void = { [self] answer in
            guard Self.isDecisive(answer, to: frame.request) else { return send(answer) }
            awaitBackup { send(answer) }
        }
        if let text = obstacle(toReceiving: account) { return completion(MoveAnswer(.refused, text)) }
        reception(of: account, from: CellIdentity(of: node).description)
            .receive(frame, from: node, completion: completion)
    }

    /// The reception that is in progress or on record, or else a new one for the sender.
    func reception(of account: AccountID, from sender: String) -> AccountReception {
        if let reception = receptions[account] { return reception }
        var arrival: MoveArrival?
        var cell: String = sender
        if case .arrival(let known, let from)? = context.catalog.state.moves[account] {
            (arrival, cell) = (known, from)
        }
        let reception = AccountReception(account, from: cell, arrival, self)
        receptions[account] = reception
        return reception
    }
}
