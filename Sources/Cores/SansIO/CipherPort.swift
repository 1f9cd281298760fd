/// Authenticated encryption and key derivation: AES-256-GCM and HKDF-SHA-256 in production. Keys have 32 bytes.
public protocol CipherPort: Sendable {
    /// Unpredictable bytes; nil if the system has none.
    func randomBytes(_ count: Int) -> [UInt8]?
    /// Derives an independent key for each `context`; nil if the library fails.
    func derive(from key: [UInt8], context: [UInt8]) -> [UInt8]?
    /// Prepares a key for many messages; nil if it has the wrong size or the library fails.
    func prepare(_ key: [UInt8]) -> (any PreparedKey)?
}

/// A key with the state of its cipher. It belongs to one thread at a time.
public protocol PreparedKey: AnyObject {
    /// Writes the ciphertext and a tag of 16 bytes to `output`, which has exactly that size. The nonce has 12 bytes and must not
    /// repeat under this key. Returns false if the library fails.
    func encrypt(
        _ plaintext: UnsafeRawBufferPointer,
        nonce: UnsafeRawBufferPointer,
        associated: UnsafeRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer
    ) -> Bool

    /// The reverse of `encrypt`. Returns false if authentication fails; `output` must then be discarded.
    func decrypt(
        _ ciphertext: UnsafeRawBufferPointer,
        nonce: UnsafeRawBufferPointer,
        associated: UnsafeRawBufferPointer,
        into output: UnsafeMutableRawBufferPointer
    ) -> Bool
}

/// The sizes of ``CipherPort``, in bytes.
package enum CipherSize {
    package static let key: Int = 32
    package static let nonce: Int = 12
    package static let tag: Int = 16
    /// The random prefix of a sealed message: a salt, whose last bytes are also the nonce.
    fileprivate static let salt: Int = 24
}

extension CipherPort {
    /// Encrypts one message under a key derived from `key` and a random salt, so `key` can seal any number of messages. It adds 40
    /// bytes, and takes some microseconds. Returns nil if the library fails.
    public func seal(_ plaintext: [UInt8], key: [UInt8], associated: [UInt8]) -> [UInt8]? {
        guard let salt = randomBytes(CipherSize.salt), let prepared = derive(from: key, context: salt).flatMap(prepare)
        else { return nil }
        let count = plaintext.count + CipherSize.tag
        return Self.apply(prepared.encrypt, to: plaintext[...], salt, associated, count: count).map { salt + $0 }
    }

    /// The reverse of `seal`; nil if the message, the key or the associated data differ.
    public func open(_ sealed: [UInt8], key: [UInt8], associated: [UInt8]) -> [UInt8]? {
        let count = sealed.count - CipherSize.salt - CipherSize.tag
        let salt = Array(sealed.prefix(CipherSize.salt))
        guard count >= 0, let prepared = derive(from: key, context: salt).flatMap(prepare) else { return nil }
        return Self.apply(prepared.decrypt, to: sealed[CipherSize.salt...], salt, associated, count: count)
    }

    private static func apply(
        _ operation: (
            UnsafeRawBufferPointer, UnsafeRawBufferPointer, UnsafeRawBufferPointer, UnsafeMutableRawBufferPointer
        ) -> Bool,
        to input: ArraySlice<UInt8>,
        _ salt: [UInt8],
        _ associated: [UInt8],
        count: Int
    ) -> [UInt8]? {
        var output = [UInt8](repeating: 0, count: count)
        let succeeded = input.withUnsafeBytes { input in
            salt.suffix(CipherSize.nonce).withUnsafeBytes { nonce in
                associated.withUnsafeBytes { associated in
                    output.withUnsafeMutableBytes { operation(input, nonce, associated, $0) }
                }
            }
        }
        return succeeded ? output : nil
    }
}
