import EventModel
import SansIO

/// Where a route sends events.
struct Recipient {
    let arn: ARN
    /// Whether that is another account, an HTTP endpoint or a broker.
    let isOutside: Bool

    private static let endpoints: [String] = ["api-destination/", "mqtt-destination/"]

    /// Nil unless the value is an ARN. A universal target has its recipient in its `request`, which must then name the own account
    /// and no other.
    init?(_ value: JSONValue?, of account: AccountID, request: JSONValue? = nil) {
        guard let arn = value?.string.flatMap({ ARN($0) }) else { return nil }
        self.arn = arn
        if arn.account.isEmpty {
            isOutside = request?.text.mentionedAccounts != [account]
        } else {
            isOutside = AccountID(arn.account) != account || Self.endpoints.contains(where: arn.resource.hasBytePrefix)
        }
    }

    /// All ARNs within a value, also within a string that is JSON itself.
    static func all(in value: JSONValue?, of account: AccountID) -> [Recipient] {
        guard let value else { return [] }
        if let found = Recipient(value, of: account) { return [found] }
        let nested: JSONObject? = value.object ?? value.string.flatMap { JSONObject(untrusted: Array($0.utf8)) }
        return (value.array ?? nested?.members.map(\.value) ?? []).flatMap { all(in: $0, of: account) }
    }
}
