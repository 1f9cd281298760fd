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
        let (bytes, slash) = (Array(url.utf8), UInt8(ascii: "/"))
        let last = bytes.lastIndex(of: slash) ?? -1
        let name = String(decoding: bytes[(last + 1)...], as: UTF8.self)
        guard !name.isEmpty else { return nil }
        guard last > 0 else { return QueueKey(region: region, account: caller, name: name) }
        let previous = bytes[..<last].lastIndex(of: slash) ?? -1
        guard let account = AccountID(String(decoding: bytes[(previous + 1)..<last], as: UTF8.self)) else { return nil }
        return QueueKey(region: region, account: account, name: name)
    }
}
