import EventModel
import SansIO

/// Who the members of a cell are by their certificates.
package struct CellIdentities: Sendable {
    /// This member.
    package let own: NodeIdentity
    package let trustDomain: String

    package init(own: NodeIdentity, trustDomain: String) { (self.own, self.trustDomain) = (own, trustDomain) }

    /// The URI in the certificate of a member.
    package func uri(of name: String) -> String? {
        NodeIdentity(authority: own.authority, cell: own.cell, node: name)?.uri
    }

    /// Where another member is, and who it must prove to be.
    package func address(of name: String, at endpoint: NodeEndpoint) -> PeerAddress? {
        uri(of: name).map { PeerAddress(endpoint: endpoint, uri: $0) }
    }

    /// The name of another node of this cell by its certificate; nil for anyone else.
    package func member(_ certificate: CertificateIdentity?) -> String? {
        guard let certificate, let node = NodeIdentity(certificate, trustDomain: trustDomain),
            node.authority == own.authority, node.cell == own.cell, node.node != own.node
        else { return nil }
        return node.node
    }
}
