import AccessPolicy
import HTTPTargets
import MQTT

/// Decides at which addresses an account may reach an MQTT broker without a grant.
///
/// These are the guards of API destinations, except that no allowed network opens link-local or metadata addresses.
package struct BrokerGuard: Sendable {
    private let guards: AddressGuard
    private let hasNetworks: Bool

    /// Link-local networks, also behind NAT64 and 6to4, and the metadata services of AWS, Google, Alibaba and Azure outside of them.
    private static let forbidden: AddressGuard = AddressGuard(
        allowed: [
            "169.254.0.0/16", "fe80::/10", "64:ff9b::a9fe:0/112", "2002:a9fe::/32", "fd00:ec2::/64", "fd20:ce::254",
            "100.100.100.200", "168.63.129.16",
        ].compactMap(AddressGuard.network)
    )

    package init(allowed: [AddressRange]) { (guards, hasNetworks) = (AddressGuard(allowed: allowed), !allowed.isEmpty) }

    /// The IP address of a URL, if that is known without a lookup.
    static func address(of url: BrokerURL) -> String? { AddressGuard.network(url.host) == nil ? nil : url.host }

    /// False if no lookup can lead to an allowed address.
    func mayReach(_ url: BrokerURL) -> Bool {
        if let address = Self.address(of: url) { return allows(address, usesTLS: url.isSecure) }
        return hasNetworks || url.isSecure && url.host != "localhost"
    }

    /// The address has neither port nor zone.
    package func allows(_ address: String, usesTLS: Bool) -> Bool {
        !Self.forbidden.isAllowedNetwork(address)
            && (usesTLS ? guards.allows(address) : guards.isAllowedNetwork(address))
    }
}
