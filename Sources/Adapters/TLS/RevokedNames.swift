import COpenSSL
import SansIO

/// Applies the `NameRevocation`s and the `RevokedKeys` of lists to verified chains.
struct RevokedNames {
    private struct Entries {
        let list: X509RevocationList
        let names: NameRevocation.Index
        let keys: RevokedKeys
    }

    private let lists: [Entries]

    init(_ lists: [X509RevocationList]) {
        self.lists = lists.map { list in
            let serials: [[UInt8]] = list.serials
            return Entries(list: list, names: .init(serials: serials), keys: RevokedKeys(serials: serials))
        }.filter { $0.names.count > 0 || !$0.keys.isEmpty }
    }

    func revokesLeaf(of chain: OpaquePointer?) -> Bool {
        guard !lists.isEmpty, busbar_stack_count(chain) > 1, let leaf = busbar_stack_certificate(chain, 0),
            let issuer = busbar_stack_certificate(chain, 1)
        else { return false }
        let start = Timestamp.certificateTime(busbar_seconds(X509_get0_notBefore(leaf)))
        let uris = CertificateIdentity(certificate: leaf).uris
        let serial: [UInt8] = [UInt8](asn1: X509_get0_serialNumber(leaf))
        return lists.contains { entries in
            (entries.keys.covers(serial: serial) || uris.compactMap(entries.names.cutoff).contains { start <= $0 })
                && entries.list.isIssued(by: issuer)
                && X509_CRL_verify(entries.list.pointer, X509_get0_pubkey(issuer)) == 1
        }
    }
}
