import COpenSSL
import SansIO

/// An entry of a revocation list that revokes all certificates which its CA has issued for a URI so far. A CA that was restored from
/// a backup does not know their serial numbers.
///
/// It has the form of a serial number that no certificate has, so other programs ignore it.
package struct NameRevocation: Sendable {
    private let digest: [UInt8]
    /// Certificates whose validity begins at this second or earlier are revoked.
    package let cutoff: Timestamp

    private static let mark: [UInt8] = [0x45, 0, 0, 0, 0]
    private static let digestBytes: Int = 10
    private static let timeBytes: Int = 5
    /// As in the serial numbers of edges, the time in the entry is one by which the certificates have expired.
    private static let longestValidity: Int64 = 367 * 86_400

    package init(uri: String, cutoff: Timestamp) {
        (digest, self.cutoff) = (Self.digest(uri), .certificateTime(cutoff.seconds))
    }

    /// Nil for an ordinary serial number.
    package init?(serial: [UInt8]) {
        guard serial.count == Self.mark.count + Self.digestBytes + Self.timeBytes, serial.starts(with: Self.mark) else {
            return nil
        }
        digest = Array(serial.dropFirst(Self.mark.count).prefix(Self.digestBytes))
        let end: Int64 = serial.suffix(Self.timeBytes).reduce(0) { $0 << 8 | Int64($1) }
        cutoff = .certificateTime(end - Self.longestValidity)
    }

    package var serial: [UInt8] {
        let end = cutoff.seconds + Self.longestValidity
        return Self.mark + digest + (0..<Self.timeBytes).reversed().map { UInt8(truncatingIfNeeded: end >> (8 * $0)) }
    }

    private static func digest(_ uri: String) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: 32)
        _ = SHA256(Array(uri.utf8), uri.utf8.count, &digest)
        return Array(digest.prefix(digestBytes))
    }

    /// The entries of this kind among serial numbers.
    package struct Index: Sendable {
        private let cutoffs: [[UInt8]: Timestamp]

        package init(serials: [[UInt8]]) {
            let entries = serials.compactMap(NameRevocation.init(serial:))
            cutoffs = Dictionary(entries.map { ($0.digest, $0.cutoff) }, uniquingKeysWith: max)
        }

        package var count: Int { cutoffs.count }

        /// The latest cutoff for a URI.
        package func cutoff(for uri: String) -> Timestamp? {
            cutoffs.isEmpty ? nil : cutoffs[NameRevocation.digest(uri)]
        }
    }
}

/// Applies the ``NameRevocation``s of lists to verified chains.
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
