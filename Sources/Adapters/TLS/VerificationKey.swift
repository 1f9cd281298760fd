import COpenSSL

/// A public key, given by its numbers, that verifies JSON Web Signatures (RFC 7518 §3.3, §3.4).
package final class VerificationKey {
    private let key: OpaquePointer
    /// The size of each half of an ECDSA signature; nil for RSA.
    private let coordinateBytes: Int?

    /// Creates an RSA key from big-endian integers.
    package init?(modulus: [UInt8], exponent: [UInt8]) {
        // OpenSSL takes integer parameters in the machine's byte order.
        let native = { (bytes: [UInt8]) -> [UInt8] in 1.littleEndian == 1 ? bytes.reversed() : bytes }
        let integer = OSSL_PARAM_UNSIGNED_INTEGER
        guard let key = Self.key("RSA", ("n", integer, native(modulus)), ("e", integer, native(exponent))) else {
            return nil
        }
        self.key = key
        coordinateBytes = nil
    }

    /// Creates a key on a NIST curve such as `P-256`; nil if the point is not on it.
    package init?(curve: String, x: [UInt8], y: [UInt8]) {
        let group: Parameter = ("group", OSSL_PARAM_UTF8_STRING, Array(curve.utf8))
        guard let key = Self.key("EC", group, ("pub", OSSL_PARAM_OCTET_STRING, [4] + x + y)) else { return nil }
        self.key = key
        coordinateBytes = x.count
    }

    deinit { EVP_PKEY_free(key) }

    /// Verifies a signature over the SHA-2 hash of that size.
    package func verifies(_ signature: [UInt8], of message: [UInt8], hashBits: Int) -> Bool {
        defer { ERR_clear_error() }
        guard let signature = encoded(signature), let context = EVP_MD_CTX_new() else { return false }
        defer { EVP_MD_CTX_free(context) }
        return EVP_DigestVerifyInit_ex(context, nil, "SHA\(hashBits)", nil, nil, key, nil) == 1
            && EVP_DigestVerify(context, signature, signature.count, message, message.count) == 1
    }

    /// The signature as OpenSSL expects it: for ECDSA, DER instead of two integers of fixed size.
    private func encoded(_ signature: [UInt8]) -> [UInt8]? {
        guard let size = coordinateBytes else { return signature }
        guard signature.count == 2 * size, let pair = ECDSA_SIG_new() else { return nil }
        defer { ECDSA_SIG_free(pair) }
        let r = BN_bin2bn(Array(signature[..<size]), Int32(size), nil)
        let s = BN_bin2bn(Array(signature[size...]), Int32(size), nil)
        guard ECDSA_SIG_set0(pair, r, s) == 1 else {
            BN_free(r)
            BN_free(s)
            return nil
        }
        var bytes: UnsafeMutablePointer<UInt8>?
        let count = i2d_ECDSA_SIG(pair, &bytes)
        guard let bytes, count > 0 else { return nil }
        defer { CRYPTO_free(bytes, #fileID, #line) }
        return Array(UnsafeBufferPointer(start: bytes, count: Int(count)))
    }

    private typealias Parameter = (name: StaticString, type: Int32, value: [UInt8])

    private static func key(_ type: String, _ values: Parameter...) -> OpaquePointer? {
        defer { ERR_clear_error() }
        guard let context = EVP_PKEY_CTX_new_from_name(nil, type, nil) else { return nil }
        defer { EVP_PKEY_CTX_free(context) }
        var parameters = values.map { name, type, value in
            // Texts need a terminator behind their size.
            let data = UnsafeMutableRawPointer.allocate(byteCount: value.count + 1, alignment: 8)
            data.copyMemory(from: value + [0], byteCount: value.count + 1)
            let key = UnsafeRawPointer(name.utf8Start).assumingMemoryBound(to: CChar.self)
            return OSSL_PARAM(key: key, data_type: UInt32(type), data: data, data_size: value.count, return_size: 0)
        }
        defer { for parameter in parameters { parameter.data?.deallocate() } }
        parameters.append(OSSL_PARAM())
        let publicKey =
            OSSL_KEYMGMT_SELECT_PUBLIC_KEY | OSSL_KEYMGMT_SELECT_DOMAIN_PARAMETERS
            | OSSL_KEYMGMT_SELECT_OTHER_PARAMETERS
        var key: OpaquePointer?
        guard EVP_PKEY_fromdata_init(context) == 1, EVP_PKEY_fromdata(context, &key, publicKey, &parameters) == 1 else {
            return nil
        }
        return key
    }
}
