import EventModel
import Membership
import PeerProtocol

/// Carries tunnels over an ``UplinkSession``, which owns it.
protocol UplinkMultiplexer: AnyObject {
    /// Whether streams are open.
    var isBusy: Bool { get }

    func receive(_ frame: TunnelFrame, on number: UInt64)

    /// Another session has taken over, and this one closes with its last stream.
    func sessionWasReplaced()

    func sessionEnded(_ reason: String)
}

/// Sessions with the cells to which a ``PeerForwarder`` has no direct link.
protocol TunnelRoutes: AnyObject {
    /// The open session whose certificate covers an account, and whose cell hosts it.
    func session(for account: AccountID) -> UplinkSession?

    /// The cell at the end of the latest tunnel to an account.
    func cell(of account: AccountID) -> CellIdentity?

    func session(with cell: CellIdentity) -> UplinkSession?

    /// Opens a session for an account, and completes on a later turn with nil or a failure.
    ///
    /// - Returns: false, without completing, if no tunnel can lead to the account.
    func connect(to account: AccountID, within timeout: Duration?, completion: @escaping (ForwardFailure?) -> Void)
        -> Bool
}
