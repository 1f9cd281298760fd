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
        let (bytes, slash) = (url.utf8, UInt8(ascii: "/"))
        let name = name(in: url)
        guard (1...2_048).contains(name.utf8.count) else { return nil }
        let path = bytes.dropLast(name.utf8.count + 1)
        guard !path.isEmpty else { return QueueKey(region: region, account: caller, name: name) }
        let start = path.lastIndex(of: slash).map(path.index(after:)) ?? path.startIndex
        guard let account = AccountID(String(decoding: path[start...], as: UTF8.self)) else { return nil }
        return QueueKey(region: region, account: account, name: name)
    }

    /// The last part of a URL.
    static func name(in url: String) -> String {
        let bytes = url.utf8
        let start = bytes.lastIndex(of: UInt8(ascii: "/")).map(bytes.index(after:)) ?? bytes.startIndex
        return String(decoding: bytes[start...], as: UTF8.self)
    }
}
