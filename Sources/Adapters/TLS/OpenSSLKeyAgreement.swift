import COpenSSL

/// X25519 (RFC 7748) of OpenSSL.
package struct OpenSSLKeyAgreement: KeyAgreementPort {
    /// False in FIPS mode, whose providers lack X25519 or mark it as unapproved.
    static let isAvailable: Bool = {
        defer { ERR_clear_error() }
        guard let exchange: OpaquePointer = EVP_KEYEXCH_fetch(nil, "X25519", nil) else { return false }
        EVP_KEYEXCH_free(exchange)
        return true
    }()

    package init() {}

    package func publicKey(of secret: [UInt8]) -> [UInt8]? {
        defer { ERR_clear_error() }
        guard let own: OpaquePointer = Self.privateKey(secret) else { return nil }
        defer { EVP_PKEY_free(own) }
        var count: Int = RecipientKey.byteCount
        var result: [UInt8] = [UInt8](repeating: 0, count: count)
        return EVP_PKEY_get_raw_public_key(own, &result, &count) == 1 ? result : nil
    }

    package func sharedSecret(of secret: [UInt8], with publicKey: [UInt8]) -> [UInt8]? {
        defer { ERR_clear_error() }
        guard publicKey.count == RecipientKey.byteCount, let own: OpaquePointer = Self.privateKey(secret) else {
            return nil
        }
        defer { EVP_PKEY_free(own) }
        guard let other: OpaquePointer = EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nil, publicKey, publicKey.count)
        else { return nil }
        defer { EVP_PKEY_free(other) }
        guard let state: OpaquePointer = EVP_PKEY_CTX_new(own, nil) else { return nil }
        defer { EVP_PKEY_CTX_free(state) }
        var count: Int = RecipientKey.byteCount
        var result: [UInt8] = [UInt8](repeating: 0, count: count)
        // OpenSSL refuses a result of zeros, which the points of small order give.
        guard EVP_PKEY_derive_init(state) == 1, EVP_PKEY_derive_set_peer(state, other) == 1,
            EVP_PKEY_derive(state, &result, &count) == 1
        else { return nil }
        return result
    }

    private static func privateKey(_ secret: [UInt8]) -> OpaquePointer? {
        guard secret.count == RecipientKey.byteCount else { return nil }
        return EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nil, secret, secret.count)
    }
}

extension PublicKeySealer {
    /// With OpenSSL.
    package static var system: PublicKeySealer {
        PublicKeySealer(agreement: OpenSSLKeyAgreement(), cipher: OpenSSLCipher())
    }
}
