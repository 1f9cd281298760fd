import EventModel
import PeerProtocol

/// What the services of one cell share while they export or adopt one copy of an account.
package final class MoveContext {
    package let account: AccountID
    /// The other cell.
    package let peer: String
    /// The number of the sender's store.
    package let origin: UInt64
    /// What to add to a steady time of the sender to get the time of this cell.
    package let clockOffset: Duration
    /// What was copied so far. The rows of ``MovePiece/service(name:format:_:)`` are counted for the service.
    package var totals: MoveTotals = MoveTotals()
    private var states: [any MoveState] = []

    package init(account: AccountID, peer: String, origin: UInt64, clockOffset: Duration = .zero) {
        self.account = account
        self.peer = peer
        self.origin = origin
        self.clockOffset = clockOffset
    }

    /// The state of this type, which is created on first use.
    package subscript<State: MoveState>(type: State.Type) -> State {
        for case let state as State in states { return state }
        let state = State()
        states.append(state)
        return state
    }
}

/// What a service remembers between the pieces of a move, such as renumbered keys.
package protocol MoveState: AnyObject {
    init()
}
