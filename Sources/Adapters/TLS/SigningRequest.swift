import COpenSSL

/// A PKCS #10 request whose signature is verified. Only its public key is used: the issuer chooses all names.
///
/// `@unchecked Sendable`: as for ``X509Certificate``.
package final class SigningRequest: @unchecked Sendable {
    private let pointer: OpaquePointer

    /// Parses a request for a P-256 key.
    package init(pem: String) throws(TLSError) {
        let read = { (bio: OpaquePointer) in PEM_read_bio_X509_REQ(bio, nil, PEMText.noPassword, nil) }
        guard let pointer = PEMText.read(pem, read) else { throw TLSError.fromQueue("signing request") }
        self.pointer = pointer
        defer { ERR_clear_error() }
        // The type comes first, because verifying with a huge RSA key takes long.
        guard let key = publicKey, SignatureKey.isUsable(key), X509_REQ_verify(pointer, key) == 1 else {
            throw TLSError(operation: "signing request", reason: "not signed by its own P-256 or Ed25519 key")
        }
    }

    /// The request of a private key in PEM text.
    package convenience init(key: String) throws(TLSError) { try self.init(pem: Self.make(key: key)) }

    deinit { X509_REQ_free(pointer) }

    var publicKey: OpaquePointer? { X509_REQ_get0_pubkey(pointer) }

    /// The public key, as ``X509Certificate/publicKeyDER``.
    package var publicKeyDER: [UInt8] {
        var bytes: UnsafeMutablePointer<UInt8>?
        let count = i2d_PUBKEY(publicKey, &bytes)
        defer { CRYPTO_free(bytes, #fileID, #line) }
        return Array(UnsafeBufferPointer(start: bytes, count: Int(max(0, count))))
    }

    /// Generates a P-256 private key, as PEM text.
    package static func makeKey() throws(TLSError) -> String {
        let context = EVP_PKEY_CTX_new_from_name(nil, "EC", nil)
        var key: OpaquePointer?
        defer {
            EVP_PKEY_free(key)
            EVP_PKEY_CTX_free(context)
        }
        guard EVP_PKEY_keygen_init(context) == 1, EVP_PKEY_CTX_set_group_name(context, "P-256") == 1,
            EVP_PKEY_generate(context, &key) == 1,
            let pem = PEMText.write({ PEM_write_bio_PrivateKey($0, key, nil, nil, 0, nil, nil) })
        else { throw TLSError.fromQueue("generating a key") }
        return pem
    }

    /// Makes a request with a private key. Both are PEM text.
    package static func make(key pem: String) throws(TLSError) -> String {
        let key = PEMText.read(pem) { PEM_read_bio_PrivateKey($0, nil, PEMText.noPassword, nil) }
        let request = X509_REQ_new()
        defer {
            X509_REQ_free(request)
            EVP_PKEY_free(key)
        }
        guard let key, X509_REQ_set_pubkey(request, key) == 1,
            X509_REQ_sign(request, key, SignatureKey.digest(for: key)) > 0,
            let text = PEMText.write({ PEM_write_bio_X509_REQ($0, request) })
        else { throw TLSError.fromQueue("signing with the private key") }
        return text
    }
}
