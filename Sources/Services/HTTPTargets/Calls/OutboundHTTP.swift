import EventModel
import SansIO

/// What all outbound HTTP calls of a router share.
final class OutboundHTTP {
    /// Nil if the node makes no HTTP calls.
    let clients: TargetClients?
    /// Whether only what AWS retries is retried.
    let isStrict: Bool
    private var lastCaller: UInt64 = 0

    init(_ clients: TargetClients?, isStrict: Bool) {
        self.clients = clients
        self.isStrict = isStrict
    }

    /// A new caller of an account for ``clients``.
    func newCaller(of account: AccountID) -> HTTPCaller {
        lastCaller += 1
        return HTTPCaller(account: account.number, number: lastCaller)
    }

}
