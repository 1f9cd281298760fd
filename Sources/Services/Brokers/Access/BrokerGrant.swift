import EventModel
import MQTT

/// The operator's permission for some accounts to reach one broker, whatever its address.
package struct BrokerGrant: Equatable, Sendable {
    package enum Accounts: Equatable, Sendable {
        case one(AccountID)
        case range(AccountRange)
        case all

        /// Parses an account, a range like `7000xxxxxxxx`, or `*`.
        package init?(_ text: String) {
            let parsed = text == "*" ? Self.all : AccountID(text).map(Self.one) ?? AccountRange(text).map(Self.range)
            guard let parsed else { return nil }
            self = parsed
        }
    }

    package var url: BrokerURL
    package var accounts: [Accounts]
    /// A PEM file with the CAs of the broker, for resources that bring none.
    package var authorities: String?

    package init(url: BrokerURL, accounts: [Accounts], authorities: String? = nil) {
        (self.url, self.accounts, self.authorities) = (url, accounts, authorities)
    }

    func covers(_ account: AccountID) -> Bool {
        accounts.contains {
            switch $0 {
            case .one(let id): id == account
            case .range(let range): range.contains(account)
            case .all: true
            }
        }
    }
}
