import RuleCatalog
import SansIO

/// The bus that `busbar subscription create` makes for a subscription to a classic bus. Its rule of the same name serves the receiver.
package enum SubscriptionInbox {
    /// Begins the name of such a bus.
    package static let prefix: String = "subscription-"

    static func isRule(_ arn: String, of bus: BusAddress) -> Bool {
        bus.name.hasBytePrefix(prefix) && arn == bus.ruleARN(bus.name)
    }
}
