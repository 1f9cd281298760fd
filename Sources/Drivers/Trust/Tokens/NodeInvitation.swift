import EventModel
import SansIO

/// The part of a ``JoinToken`` with which a node gets its certificates. The issuing cell believes it because it has the digest of
/// the token.
package struct NodeInvitation: Codable, Equatable, Sendable {
    package var name: String
    package var trustDomain: String
    /// The name of the issuing cell.
    package var issuer: String
    /// The enrollment address of each of its members, by name.
    package var addresses: [String: String]
    /// The root certificates as PEM text, with which the node verifies the issuing cell before it sends the token.
    package var roots: String
    /// The names in the certificate of the node's listeners, besides its address.
    package var hosts: [String]
    /// The host at which others reach the node; nil for the IP address from which it enrolls.
    package var address: String?
    /// True if the node begins a cell that is a gateway.
    package var isGateway: Bool?

    package init(
        name: String,
        trustDomain: String,
        issuer: String,
        addresses: [String: String],
        roots: String,
        hosts: [String]
    ) {
        (self.name, self.trustDomain, self.issuer) = (name, trustDomain, issuer)
        (self.addresses, self.roots, self.hosts) = (addresses, roots, hosts)
    }

    /// Whether a cell or node can have a name. It becomes part of file names and commands.
    package static func isName(_ name: String) -> Bool {
        NodeIdentity(authority: "d", cell: name, node: name) != nil && !name.hasPrefix("-") && !name.hasPrefix(".")
    }

    package static let nameRule: String =
        "a name has 1 to 64 letters, digits, '-', '_' and '.', and does not begin with '-' or '.'"
}
