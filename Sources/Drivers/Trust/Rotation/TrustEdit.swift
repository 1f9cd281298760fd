import Certificates

/// A change of the roots and revocation lists of a member of the issuing cell. All are PEM text.
package struct TrustEdit: Equatable, Sendable {
    package let addedRoot: String?
    package let removedRoot: String?
    package let list: String?

    /// The new text of a file of roots; nil if it needs no change.
    package func roots(editing text: String, certificates: any CertificatePort) throws -> String? {
        let present: [Certificate] = try certificates.certificates(in: text, name: "the roots")
        let added: [Certificate] = try addedRoot.map { try certificates.certificates(in: $0, name: "the root") } ?? []
        let removed: [Certificate] =
            try removedRoot.map { try certificates.certificates(in: $0, name: "the former root") } ?? []
        let next: [Certificate] = (added.filter { !present.contains($0) } + present).filter { !removed.contains($0) }
        guard !next.isEmpty else { throw JoinFailure("no root would be left") }
        return next == present ? nil : next.map(\.pem).joined()
    }

    /// The new text of a file of revocation lists; nil if it needs no change.
    package func lists(editing text: String, certificates: any CertificatePort) throws -> String? {
        guard let list, let new = try certificates.lists(in: list, name: "the list of the root").first else {
            return nil
        }
        let present: [CRL] = try certificates.lists(in: text, name: "the revocation lists")
        if present.contains(where: { $0.id == new.id && ($0.thisUpdate, $0.number) >= (new.thisUpdate, new.number) }) {
            return nil
        }
        return (present.filter { $0.id != new.id } + [new]).map(\.pem).joined()
    }
}
