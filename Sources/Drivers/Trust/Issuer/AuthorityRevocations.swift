import EventModel
import SansIO

/// What the lists of one CA say. Usually there is one, but see ``RevocationSet``. The lists of other CAs do not count.
struct AuthorityRevocations {
    private struct Entries {
        let serials: Set<EdgeSerial>
        let keys: Set<String>
        let names: NameRevocation.Index
    }

    private let kind: AuthorityKind
    private let lists: [Entries]

    init(_ set: RevocationSet, of signer: Signer) {
        kind = signer.kind
        lists = set.lists.filter { $0.issuerKey == signer.key.certificate.keyID }.map {
            Entries(serials: $0.serials, keys: $0.keys, names: $0.names)
        }
    }

    init(_ all: [CRL], of signer: Signer) {
        kind = signer.kind
        lists = all.filter { signer.certificates.isSigned($0, by: signer.key.certificate) }.map {
            let serials: [[UInt8]] = signer.certificates.serials(of: $0)
            let parsed: Set<EdgeSerial> = Set(serials.compactMap { EdgeSerial($0) })
            return Entries(serials: parsed, keys: Set(parsed.map(\.key)), names: .init(serials: serials))
        }
    }

    /// Whether a list from before a restore has come back. Until the issuer signs the union, each node enforces only one of them.
    var areDiverged: Bool { lists.count > 1 }

    static func entry(for uri: String, cutoff: Timestamp) -> [EdgeSerial] {
        [EdgeSerial(NameRevocation(uri: uri, cutoff: cutoff).serial)].compactMap { $0 }
    }

    /// The entries that revoke a name.
    func entries(revoking node: NodeIdentity, cutoff: Timestamp) -> [EdgeSerial] {
        Set([node.uri, mark(node)]).sorted().flatMap { Self.entry(for: $0, cutoff: cutoff) }
    }

    /// The name whose entry ends renewals. That of a node matches no certificate: it tells this apart from the end of a coverage.
    private func mark(_ node: NodeIdentity) -> String { kind == .edge ? node.uri : node.uri + "#revoked" }

    func lists(key: String) -> Bool { lists.contains { $0.keys.contains(key) } }

    func lists(serial: EdgeSerial) -> Bool { lists.contains { $0.serials.contains(serial) } }

    /// Certificates that begin at this time or earlier are revoked.
    func cutoff(of uri: String) -> Timestamp? { lists.compactMap { $0.names.cutoff(for: uri) }.max() }

    /// Whether the holder itself was revoked after it got a certificate.
    func bars(_ certificate: IssuedCertificate, of node: NodeIdentity) -> Bool {
        let cutoffs: [Timestamp?] = [cutoff(of: mark(node))] + lists.map { $0.names.cellCutoff(for: node.uri) }
        return lists(key: certificate.key)
            || cutoffs.contains { $0.map { certificate.start <= $0.milliseconds } == true }
    }
}
