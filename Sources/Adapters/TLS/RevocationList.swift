import COpenSSL
import SansIO

/// A certificate revocation list as a value that nodes exchange.
public struct RevocationList: Equatable, Sendable {
    /// The same for all versions of a list: a digest of its issuer, the issuer's key and its scope.
    public let id: String
    /// The list as PEM text.
    public let pem: String
    let parsed: X509RevocationList
    /// Orders the versions. Times have whole seconds and numbers are optional, so the count of entries breaks ties.
    private let version: [Int64]

    /// The distinguished name of the issuer.
    public var issuer: String { parsed.issuer }
    /// When the list was issued.
    public var thisUpdate: Timestamp { parsed.thisUpdate }

    /// The CRL number; 0 if it has none.
    package var number: Int64 { version[1] }

    /// Every list in PEM text. `name` stands for the text in an error.
    public static func parse(_ pem: String, name: String) throws(TLSError) -> [RevocationList] {
        try X509RevocationList.parse(pem: Array(pem.utf8), file: name).map(RevocationList.init)
    }

    init(_ list: X509RevocationList) {
        parsed = list
        var name = Array(list.issuer.utf8)
        for kind in [NID_authority_key_identifier, NID_issuing_distribution_point, NID_delta_crl] {
            guard let found = X509_CRL_get_ext(list.pointer, X509_CRL_get_ext_by_NID(list.pointer, kind, -1)) else {
                continue
            }
            let value = X509_EXTENSION_get_data(found)
            name += UnsafeBufferPointer(start: ASN1_STRING_get0_data(value), count: Int(ASN1_STRING_length(value)))
        }
        var digest = [UInt8](repeating: 0, count: 32)
        _ = SHA256(name, name.count, &digest)
        id = Hexadecimal.text(Array(digest.prefix(12)))

        let number = X509_CRL_get_ext_d2i(list.pointer, NID_crl_number, nil, nil)?
            .assumingMemoryBound(to: ASN1_INTEGER.self)
        defer { ASN1_INTEGER_free(number) }
        let count = OPENSSL_sk_num(X509_CRL_get_REVOKED(list.pointer))
        version = [list.thisUpdate.milliseconds, Int64(ASN1_INTEGER_get(number)), Int64(count)]

        let bio = BIO_new(BIO_s_mem())
        defer { BIO_free(bio) }
        var bytes: UnsafeMutablePointer<CChar>?
        let size = PEM_write_bio_X509_CRL(bio, list.pointer) == 1 ? busbar_BIO_memory(bio, &bytes) : 0
        pem = String(decoding: UnsafeRawBufferPointer(start: bytes, count: size), as: UTF8.self)
        ERR_clear_error()
    }

    /// Whether this is a later version of the same list.
    public func supersedes(_ other: RevocationList) -> Bool {
        id == other.id && other.version.lexicographicallyPrecedes(version)
    }

    /// Compares the encoded lists.
    public static func == (lhs: Self, rhs: Self) -> Bool { lhs.pem == rhs.pem }

    /// The latest version of each list of a node's files and of its cell. A shared list that would fail every handshake under
    /// this node's authorities is left out.
    static func latest(
        own: [X509RevocationList],
        shared: [RevocationList],
        authorities: [X509Certificate]
    ) -> [X509RevocationList] {
        guard !shared.isEmpty else { return own }
        var lists = own.map(RevocationList.init)
        for list in shared where (try? TrustStore.checkSignatures(of: [list.parsed], by: authorities)) != nil {
            lists.removeAll(where: list.supersedes)
            if !lists.contains(where: { $0.id == list.id }) { lists.append(list) }
        }
        return lists.map(\.parsed)
    }
}
