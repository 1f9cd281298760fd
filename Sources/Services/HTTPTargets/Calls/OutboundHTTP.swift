import EventModel
import SansIO

/// What all outbound HTTP calls of a router share.
final class OutboundHTTP {
    /// Nil if the node makes no HTTP calls.
    var clients: TargetClients?
    private var lastCaller: UInt64 = 0

    /// A new caller of an account for ``clients``.
    func newCaller(of account: AccountID) -> HTTPCaller {
        lastCaller += 1
        return HTTPCaller(account: account.number, number: lastCaller)
    }

}
