import Authorization
import EventModel
import MQTT

/// The operator's permission for some accounts to reach one broker, whatever its address.
package struct BrokerGrant: Equatable, Sendable {
    package var url: BrokerURL
    /// No organizations.
    package var accounts: [Grantee]
    /// A PEM file with the CAs of the broker, for resources that bring none.
    package var authorities: String?

    package init(url: BrokerURL, accounts: [Grantee], authorities: String? = nil) {
        (self.url, self.accounts, self.authorities) = (url, accounts, authorities)
    }

    func covers(_ account: AccountID) -> Bool { accounts.contains { $0.covers(account, at: nil) } }
}

extension ChosenServer {
    package init(_ url: BrokerURL) { self.init(host: url.host, port: url.port, usesTLS: url.isSecure, isBroker: true) }
}
