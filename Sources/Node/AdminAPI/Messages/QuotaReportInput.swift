import EventModel
import NodeSupport
import SansIO

/// The query of `GET /quotas`.
struct QuotaReportInput: AdminInput, Equatable {
    static let maximumAccounts: Int = 200
    static let queryParameters: [QueryParameter] = [
        .init("accounts", "Only these accounts, at most \(maximumAccounts), separated by commas")
    ]

    /// Nil for all.
    var accounts: Set<AccountID>?

    /// Other parameters are ignored.
    init(_ request: HTTPRequest, rest: String) throws {
        let prefix: String = "accounts="
        let fields: [Substring] = request.target.drop { $0 != "?" }.dropFirst().split(separator: "&")
        for field in fields where field.hasPrefix(prefix) {
            guard accounts == nil else { throw AdminRefusal("accounts is given more than once") }
            let words: [Substring] = field.dropFirst(prefix.count).split(separator: ",")
            let chosen: [AccountID] = words.compactMap { AccountID($0) }
            guard chosen.count == words.count, (1...Self.maximumAccounts).contains(chosen.count) else {
                throw AdminRefusal("accounts must be 1 to \(Self.maximumAccounts) IDs of twelve digits, with commas")
            }
            accounts = Set(chosen)
        }
    }

    var targetSuffix: String {
        accounts.map { "?accounts=" + $0.sorted().map(\.description).joined(separator: ",") } ?? ""
    }
}
