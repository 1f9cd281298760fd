import COpenSSL
import SansIO

/// A key for AES-256-GCM with nonces that the caller chooses (NIST SP 800-38D).
///
/// Never use a nonce twice with the same key: an attacker could then forge messages. A key belongs to one thread at a time,
/// because it keeps OpenSSL's prepared state.
public final class AEADKey {
    /// Bytes of a key.
    public static let keyBytes = 32
    /// Bytes of a nonce.
    public static let nonceBytes = 12
    /// Bytes that sealing adds to a message, without the nonce.
    public static let tagBytes = 16

    private let sealing: OpaquePointer
    private let opening: OpaquePointer

    /// Prepares a key; nil when it does not have ``keyBytes`` bytes, or when out of memory.
    public init?(_ key: [UInt8]) {
        guard key.count == Self.keyBytes, let sealing = EVP_CIPHER_CTX_new() else { return nil }
        guard let opening = EVP_CIPHER_CTX_new() else {
            EVP_CIPHER_CTX_free(sealing)
            return nil
        }
        self.sealing = sealing
        self.opening = opening
        guard EVP_EncryptInit_ex(sealing, EVP_aes_256_gcm(), nil, key, nil) == 1,
            EVP_DecryptInit_ex(opening, EVP_aes_256_gcm(), nil, key, nil) == 1
        else {
            ERR_clear_error()
            return nil
        }
    }

    deinit {
        EVP_CIPHER_CTX_free(sealing)
        EVP_CIPHER_CTX_free(opening)
    }

    /// Random bytes, e.g. for a key or a nonce; nil when the system has none.
    public static func randomBytes(_ count: Int) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: count)
        return RAND_bytes(&bytes, Int32(count)) == 1 ? bytes : nil
    }

    /// Encrypts `message` in place and appends the tag.
    ///
    /// - Parameters:
    ///   - message: the message to seal.
    ///   - nonce: ``nonceBytes`` bytes, never used before with this key.
    ///   - associated: bytes that are authenticated but not encrypted. ``open(_:nonce:associated:)`` needs the same.
    /// - Returns: false when OpenSSL fails; `message` is then empty.
    public func seal(_ message: inout [UInt8], nonce: [UInt8], associated: [UInt8] = []) -> Bool {
        precondition(nonce.count == Self.nonceBytes, "a nonce has 12 bytes")
        let text = message.count
        var count: Int32 = 0
        var tag = [UInt8](repeating: 0, count: Self.tagBytes)
        let works = message.withUnsafeMutableBufferPointer { bytes in
            EVP_EncryptInit_ex(sealing, nil, nil, nil, nonce) == 1
                && (associated.isEmpty
                    || EVP_EncryptUpdate(sealing, nil, &count, associated, Int32(associated.count)) == 1)
                && (text == 0
                    || EVP_EncryptUpdate(sealing, bytes.baseAddress, &count, bytes.baseAddress, Int32(text)) == 1)
                && EVP_EncryptFinal_ex(sealing, &tag, &count) == 1
                && EVP_CIPHER_CTX_ctrl(sealing, EVP_CTRL_AEAD_GET_TAG, Int32(Self.tagBytes), &tag) == 1
        }
        guard works else {
            ERR_clear_error()
            message = []
            return false
        }
        message += tag
        return true
    }

    /// Decrypts `message` in place and takes the tag off.
    ///
    /// - Parameters:
    ///   - message: a message from ``seal(_:nonce:associated:)``.
    ///   - nonce: the nonce that it was sealed with.
    ///   - associated: the bytes that it was sealed with.
    /// - Returns: false when anything differs; `message` is then empty.
    public func open(_ message: inout [UInt8], nonce: [UInt8], associated: [UInt8] = []) -> Bool {
        guard nonce.count == Self.nonceBytes, message.count >= Self.tagBytes else {
            message = []
            return false
        }
        var tag = Array(message.suffix(Self.tagBytes))
        message.removeLast(Self.tagBytes)
        let text = message.count
        var count: Int32 = 0
        var rest = [UInt8](repeating: 0, count: Self.tagBytes)
        let works = message.withUnsafeMutableBufferPointer { bytes in
            EVP_DecryptInit_ex(opening, nil, nil, nil, nonce) == 1
                && (associated.isEmpty
                    || EVP_DecryptUpdate(opening, nil, &count, associated, Int32(associated.count)) == 1)
                && (text == 0
                    || EVP_DecryptUpdate(opening, bytes.baseAddress, &count, bytes.baseAddress, Int32(text)) == 1)
                && EVP_CIPHER_CTX_ctrl(opening, EVP_CTRL_AEAD_SET_TAG, Int32(Self.tagBytes), &tag) == 1
                && EVP_DecryptFinal_ex(opening, &rest, &count) == 1
        }
        if !works {
            ERR_clear_error()
            message = []
        }
        return works
    }
}

extension AEADKey: PreparedKey {
    /// Encrypts without allocating.
    public func encrypt(
        _ plaintext: UnsafeRawBufferPointer,
        nonce: UnsafeRawBufferPointer,
        associated: UnsafeRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer
    ) -> Bool {
        precondition(output.count == plaintext.count + Self.tagBytes, "the output has the wrong size")
        let tag = output.baseAddress?.advanced(by: plaintext.count)
        var count: Int32 = 0
        let succeeded =
            Self.process(plaintext, nonce, associated, into: output, with: sealing)
            && EVP_EncryptFinal_ex(sealing, tag, &count) == 1
            && EVP_CIPHER_CTX_ctrl(sealing, EVP_CTRL_AEAD_GET_TAG, Int32(Self.tagBytes), tag) == 1
        if !succeeded { ERR_clear_error() }
        return succeeded
    }

    /// Decrypts without allocating.
    public func decrypt(
        _ ciphertext: UnsafeRawBufferPointer,
        nonce: UnsafeRawBufferPointer,
        associated: UnsafeRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer
    ) -> Bool {
        precondition(ciphertext.count == output.count + Self.tagBytes, "the output has the wrong size")
        // OpenSSL only reads the tag, and GCM's final step writes nothing.
        let tag = UnsafeMutableRawPointer(mutating: ciphertext.baseAddress?.advanced(by: output.count))
        let text = UnsafeRawBufferPointer(rebasing: ciphertext[..<output.count])
        var (count, unused): (Int32, UInt8) = (0, 0)
        let succeeded =
            Self.process(text, nonce, associated, into: output, with: opening)
            && EVP_CIPHER_CTX_ctrl(opening, EVP_CTRL_AEAD_SET_TAG, Int32(Self.tagBytes), tag) == 1
            && EVP_DecryptFinal_ex(opening, &unused, &count) == 1
        if !succeeded { ERR_clear_error() }
        return succeeded
    }

    private static func process(
        _ input: UnsafeRawBufferPointer,
        _ nonce: UnsafeRawBufferPointer,
        _ associated: UnsafeRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer,
        with state: OpaquePointer
    ) -> Bool {
        precondition(nonce.count == nonceBytes, "a nonce has 12 bytes")
        var count: Int32 = 0
        // -1 keeps the direction.
        guard EVP_CipherInit_ex(state, nil, nil, nil, nonce.baseAddress, -1) == 1,
            associated.isEmpty
                || EVP_CipherUpdate(state, nil, &count, associated.baseAddress, Int32(associated.count)) == 1
        else { return false }
        return input.isEmpty
            || EVP_CipherUpdate(state, output.baseAddress, &count, input.baseAddress, Int32(input.count)) == 1
    }
}
