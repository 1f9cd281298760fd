import EventModel
import Queues
import SansIO

/// Queue URLs: `scheme://host[:port]/ACCOUNT/NAME` (spec: control §13.1).
enum QueueURL {
    /// The URL of a queue at the endpoint that the client uses.
    static func text(_ key: QueueKey, endpoint: String) -> String {
        "\(endpoint)/\(key.account)/\(key.name)"
    }

    /// The queue that the last two parts of a URL name, in the region of the call. A bare name means the caller's own queue. It may
    /// follow a slash, because some clients make it the path of their requests.
    static func key(_ url: String, region: String, caller: AccountID) -> QueueKey? {
        let name = name(in: url)
        guard (1...2_048).contains(name.utf8.count) else { return nil }
        let path = url.utf8.span.extracting(droppingLast: name.utf8.count + 1)
        guard let account = path.isEmpty ? caller : AccountID(lastPart(of: path)) else { return nil }
        return QueueKey(region: region, account: account, name: name)
    }

    /// The last part of a URL.
    static func name(in url: String) -> String { lastPart(of: url.utf8.span) }

    private static func lastPart(of path: Span<UInt8>) -> String {
        var start = path.count
        while start > 0, path[start - 1] != UInt8(ascii: "/") { start -= 1 }
        return String(decoding: path.extracting(droppingFirst: start))
    }
}
