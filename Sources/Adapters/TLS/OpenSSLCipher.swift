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
        let algorithm: OpaquePointer? = EVP_KDF_fetch(nil, "HKDF", nil)
        defer { EVP_KDF_free(algorithm) }
        guard let state = EVP_KDF_CTX_new(algorithm) else {
            ERR_clear_error()
            return nil
        }
        defer { EVP_KDF_CTX_free(state) }
        var derived = [UInt8](repeating: 0, count: CipherSize.key)
        let status: Int32 = key.withUnsafeBytes { key in
            context.withUnsafeBytes { context in
                // OpenSSL only reads the parameters, and keeps the addresses of their names.
                let parameters: [OSSL_PARAM] = [
                    OSSL_PARAM_construct_utf8_string(Self.text("digest"), Self.text("SHA256"), 0),
                    Self.parameter("key", key),
                    context.isEmpty ? OSSL_PARAM_construct_end() : Self.parameter("info", context),
                    OSSL_PARAM_construct_end(),
                ]
                return EVP_KDF_derive(state, &derived, CipherSize.key, parameters)
            }
        }
        guard status == 1 else {
            ERR_clear_error()
            return nil
        }
        return derived
    }

    private static func parameter(_ name: StaticString, _ bytes: UnsafeRawBufferPointer) -> OSSL_PARAM {
        OSSL_PARAM_construct_octet_string(text(name), UnsafeMutableRawPointer(mutating: bytes.baseAddress), bytes.count)
    }

    /// A literal as a C string, which stays valid.
    private static func text(_ literal: StaticString) -> UnsafeMutablePointer<CChar> {
        UnsafeMutableRawPointer(mutating: literal.utf8Start).assumingMemoryBound(to: CChar.self)
    }

    /// Computes the key schedule.
    public func prepare(_ key: [UInt8]) -> (any PreparedKey)? { AEADKey(key) }
}
