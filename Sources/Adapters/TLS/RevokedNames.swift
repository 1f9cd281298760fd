import COpenSSL
import SansIO

/// Applies the `NameRevocation`s of lists to verified chains.
struct RevokedNames {
    private let lists: [(list: X509RevocationList, names: NameRevocation.Index)]

    init(_ lists: [X509RevocationList]) {
        self.lists = lists.map { ($0, NameRevocation.Index(serials: $0.serials)) }.filter { $0.1.count > 0 }
    }

    func revokesLeaf(of chain: OpaquePointer?) -> Bool {
        guard !lists.isEmpty, busbar_stack_count(chain) > 1, let leaf = busbar_stack_certificate(chain, 0),
            let issuer = busbar_stack_certificate(chain, 1)
        else { return false }
        let start = Timestamp.certificateTime(busbar_seconds(X509_get0_notBefore(leaf)))
        let uris = CertificateIdentity(certificate: leaf).uris
        return lists.contains { list, names in
            uris.compactMap(names.cutoff).contains { start <= $0 } && list.isIssued(by: issuer)
                && X509_CRL_verify(list.pointer, X509_get0_pubkey(issuer)) == 1
        }
    }
}
