import EventModel
import SansIO
import Transport

/// Bounds each account's responses on their way from the leader to standbys. All accounts share these connections, so none can
/// be closed for the excess of one.
final class RelayBacklog {
    private static let maximumBytes: Int = 64 << 20
    /// Smaller responses are bounded by the number of streams.
    static let uncountedBytes: Int = 64 << 10

    private var responses: [AccountID: [(bytes: Int, isUnsent: () -> Bool)]] = [:]

    /// Counts a response until it is sent; false if the account has too much unsent already.
    func admit(bytes: Int, of account: AccountID?, to reply: any HTTPReply) -> Bool {
        guard bytes > Self.uncountedBytes, let account, let reply = reply as? any WatchableReply else { return true }
        let unsent = responses[account, default: []].filter { $0.isUnsent() }
        guard unsent.reduce(0, { $0 + $1.bytes }) < Self.maximumBytes else { return false }
        responses[account] = unsent + [(bytes, reply.watchResponse())]
        return true
    }
}
