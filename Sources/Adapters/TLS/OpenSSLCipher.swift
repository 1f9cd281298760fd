import COpenSSL
import SansIO

/// AES-256-GCM and HKDF-SHA-256 of OpenSSL.
public struct OpenSSLCipher: CipherPort {
    /// Creates the cipher, which has no state.
    public init() {}

    /// Bytes from OpenSSL's generator.
    public func randomBytes(_ count: Int) -> [UInt8]? { AEADKey.randomBytes(count) }

    /// HKDF (RFC 5869) without a salt, with `context` as its info.
    public func derive(from key: [UInt8], context: [UInt8]) -> [UInt8]? {
        guard let state = EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nil) else { return nil }
        defer { EVP_PKEY_CTX_free(state) }
        var count = CipherSize.key
        var derived = [UInt8](repeating: 0, count: count)
        guard EVP_PKEY_derive_init(state) == 1, EVP_PKEY_CTX_set_hkdf_md(state, EVP_sha256()) == 1,
            EVP_PKEY_CTX_set1_hkdf_key(state, key, Int32(key.count)) == 1,
            context.isEmpty || EVP_PKEY_CTX_add1_hkdf_info(state, context, Int32(context.count)) == 1,
            EVP_PKEY_derive(state, &derived, &count) == 1
        else {
            ERR_clear_error()
            return nil
        }
        return derived
    }

    /// Computes the key schedule.
    public func prepare(_ key: [UInt8]) -> (any PreparedKey)? { AEADKey(key) }
}
