import EventModel
import Queues

/// Queue URLs: `scheme://host[:port]/ACCOUNT/NAME` (spec: control §13.1).
enum QueueURL {
    /// The URL of a queue at the endpoint that the client uses.
    static func text(_ key: QueueKey, endpoint: String) -> String {
        "\(endpoint)/\(key.account)/\(key.name)"
    }

    /// The queue that the last two parts of a URL name, in the region of the call. A bare name means the caller's own queue. It may
    /// follow a slash, because some clients make it the path of their requests.
    static func key(_ url: String, region: String, caller: AccountID) -> QueueKey? {
        let parts = url.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        guard let last = parts.last, let name = String(last), !name.isEmpty else { return nil }
        if parts.count == 1 || (parts.count == 2 && parts[0].isEmpty) {
            return QueueKey(region: region, account: caller, name: name)
        }
        guard let account = AccountID(String(parts[parts.count - 2]) ?? "") else { return nil }
        return QueueKey(region: region, account: account, name: name)
    }
}
