import COpenSSL
import Foundation

/// A certificate for the HTTPS listener of `busbar dev`. It is signed with its own key, so clients trust it as an authority.
struct DevelopmentCertificate {
    struct Failure: Error, CustomStringConvertible {
        var step: String
        var description: String { "The certificate for HTTPS could not be made: \(step) failed." }
    }

    private static let days = 825

    let certificate: String
    let key: String

    /// Makes a certificate for this machine's own names, valid from an hour ago.
    init() throws {
        let context = EVP_PKEY_CTX_new_id(EVP_PKEY_EC, nil)
        defer { EVP_PKEY_CTX_free(context) }
        var made: OpaquePointer?
        EVP_PKEY_keygen_init(context)
        EVP_PKEY_CTX_set_ec_paramgen_curve_nid(context, NID_X9_62_prime256v1)
        guard EVP_PKEY_keygen(context, &made) == 1, let made else { throw Failure(step: "the key") }
        defer { EVP_PKEY_free(made) }
        guard let document = X509_new() else { throw Failure(step: "the memory") }
        defer { X509_free(document) }
        X509_set_version(document, 2)
        ASN1_INTEGER_set_int64(X509_get_serialNumber(document), Int64.random(in: 1...Int64.max))
        let name = X509_get_subject_name(document)
        X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8, "busbar dev", -1, -1, 0)
        X509_set_issuer_name(document, name)
        X509_gmtime_adj(X509_getm_notBefore(document), -3_600)
        X509_gmtime_adj(X509_getm_notAfter(document), Self.days * 86_400)
        X509_set_pubkey(document, made)
        try Self.extend(document, NID_subject_key_identifier, "hash")
        try Self.extend(document, NID_basic_constraints, "critical,CA:FALSE")
        try Self.extend(document, NID_key_usage, "critical,digitalSignature")
        try Self.extend(document, NID_ext_key_usage, "serverAuth")
        try Self.extend(document, NID_subject_alt_name, "DNS:localhost,IP:127.0.0.1,IP:::1")
        guard X509_sign(document, made, EVP_sha256()) > 0 else { throw Failure(step: "the signature") }
        certificate = Self.text { PEM_write_bio_X509($0, document) }
        key = Self.text { PEM_write_bio_PrivateKey($0, made, nil, nil, 0, nil, nil) }
    }

    /// Writes `node.pem`, `node.key`, and `ca.pem` for clients to a directory, unless one of these files is there.
    static func provide(in directory: URL) throws {
        let names = ["node.key", "ca.pem", "node.pem"].map { directory.appendingPathComponent($0) }
        guard !names.contains(where: { FileManager.default.fileExists(atPath: $0.path) }) else { return }
        let made = try DevelopmentCertificate()
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        for (file, text) in zip(names, [made.key, made.certificate, made.certificate]) {
            let mode = text == made.key ? 0o600 : 0o644
            let isWritten = FileManager.default.createFile(
                atPath: file.path,
                contents: Data(text.utf8),
                attributes: [.posixPermissions: mode]
            )
            guard isWritten else { throw Failure(step: "writing \(file.path)") }
        }
    }

    private static func extend(_ document: OpaquePointer, _ id: Int32, _ value: String) throws {
        var context = X509V3_CTX()
        X509V3_set_ctx(&context, document, document, nil, nil, 0)
        guard let made = X509V3_EXT_conf_nid(nil, &context, id, value) else { throw Failure(step: value) }
        defer { X509_EXTENSION_free(made) }
        guard X509_add_ext(document, made, -1) == 1 else { throw Failure(step: value) }
    }

    private static func text(_ write: (OpaquePointer) -> Int32) -> String {
        guard let bio = BIO_new(BIO_s_mem()) else { return "" }
        defer { BIO_free(bio) }
        _ = write(bio)
        var bytes: UnsafeMutablePointer<CChar>?
        let count = busbar_BIO_memory(bio, &bytes)
        return String(decoding: UnsafeRawBufferPointer(start: bytes, count: count), as: UTF8.self)
    }
}
