import AccessPolicy
import AccountMigration
import Brokers
import EventModel
import HTTPTargets
import MQTT

extension CellRequirement {
    /// A need is a URL that must be granted or allowed, or a URL and a network into which its host name may lead.
    static func brokers(_ links: BrokerLinks, allowed: [AddressRange]) -> CellRequirement {
        CellRequirement("mqtt.brokers") { (account: AccountID) -> [String] in
            links.brokers(of: account).flatMap { url -> [String] in
                if links.grant(of: url, to: account) != nil { return ["\(url)"] }
                guard links.refusal(of: url, for: account) == nil else { return [] }
                return BrokerGuard.address(of: url) == nil ? allowed.map { "\(url) \($0.networkText)" } : ["\(url)"]
            }
        } gap: { account, need in
            let words = need.split(separator: " ").map(String.init)
            guard let url = words.first.flatMap({ BrokerURL($0) }) else { return "it cannot read the broker \(need)" }
            guard links.grant(of: url, to: account) == nil else { return nil }
            let missing = "`mqtt.brokers` does not grant \(url) to the account"
            guard words.count > 1 else {
                return BrokerGuard.address(of: url) != nil && links.refusal(of: url, for: account) == nil
                    ? nil : missing
            }
            if let network = AddressGuard.network(words[1]), allowed.contains(where: { $0.contains(network) }) {
                return nil
            }
            return "\(missing), and `endpoints.allowedNetworks` lacks \(words[1])"
        }
    }
}
