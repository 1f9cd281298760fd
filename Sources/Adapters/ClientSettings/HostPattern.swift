import AccessPolicy
import SansIO

/// An entry of a list of hosts, in the syntax of `NO_PROXY`: `*`, a domain, an address or a network, with an optional port.
package struct HostPattern: Sendable, Equatable {
    package enum Hosts: Sendable, Equatable {
        case all
        /// The name and its subdomains.
        case domain(String)
        case network(AddressRange)
    }

    package let hosts: Hosts
    private var port: UInt16?

    /// Nil if the text is not valid.
    package init?(_ text: String) {
        if text == "*" {
            hosts = .all
        } else if let network = Self.network(text) {
            hosts = .network(network)
        } else {
            let authority = text.dropFirst(text.hasPrefix("*.") ? 2 : text.hasPrefix(".") ? 1 : 0)
            guard !authority.contains(where: { "/?#".contains($0) }),
                let url = HTTPClientRequest(method: "GET", url: "http://\(authority)"), !url.host.hasPrefix(".")
            else { return nil }
            hosts = Self.network(url.host).map(Hosts.network) ?? .domain(Self.normalized(url.host))
            port = authority.contains(":") && !authority.hasSuffix("]") ? url.port : nil
        }
    }

    /// Names are not resolved: a domain matches only names, and a network only addresses.
    func matches(_ server: NodeEndpoint) -> Bool {
        guard port == nil || port == server.port else { return false }
        let host = Self.normalized(server.host)
        let address = Self.network(String(host.prefix { $0 != "%" }))
        switch hosts {
        case .all: return true
        case .domain(let domain): return address == nil && (host == domain || host.hasSuffix(".\(domain)"))
        case .network(let network): return address.map(network.contains) ?? false
        }
    }

    private static func network(_ text: String) -> AddressRange? { AddressRange(text.utf8.span) }

    private static func normalized(_ name: String) -> String { name.dropLast(name.hasSuffix(".") ? 1 : 0).lowercased() }
}
