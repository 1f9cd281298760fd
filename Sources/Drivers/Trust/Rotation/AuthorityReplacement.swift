import Certificates
import JSONRecords
import SansIO

/// The CAs of the issuing cell, as PEM text. None of it is secret.
package struct PresentAuthorities: JSONRecord, Equatable, Sendable {
    package var node: String
    package var edge: String
    /// The root that has signed both.
    package var root: String
    /// The list of that root; nil if it has signed none.
    package var list: String?

    package init(
        node: Certificate,
        edge: Certificate,
        roots: [Certificate],
        lists: [CRL],
        certificates: any CertificatePort
    )
        throws
    {
        let common: Certificate? = roots.first {
            certificates.isSigned(node, by: $0) && certificates.isSigned(edge, by: $0)
        }
        guard let common else {
            throw JoinFailure("the node CA and the edge CA have different roots; complete the change of the root first")
        }
        self.node = node.pem
        self.edge = edge.pem
        root = common.pem
        list = lists.first { certificates.isSigned($0, by: common) }?.pem
    }

    func pem(of kind: Secret.Kind) -> String { kind == .nodeAuthority ? node : edge }
}

/// All that the rotation of a CA needs of the root's key. It is made at the start, so that the cell can finish without the kit.
package struct AuthorityReplacement: Equatable, Sendable {
    /// The new intermediates, with their keys.
    package var authorities: [Secret]
    /// The new root as PEM text; nil if the root stays.
    package var root: String?
    /// See ``Rotation/list``.
    package var list: String

    package init(authorities: [Secret], root: String?, list: String) {
        self.authorities = authorities
        self.root = root
        self.list = list
    }
}
