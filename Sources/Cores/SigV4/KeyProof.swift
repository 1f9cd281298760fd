import EventModel

/// Lets a server prove that it has the secret behind a request before it sees the request.
///
/// The server gets only the string to sign. It computes the signature, and returns an HMAC of the key's account under that signature.
/// Whoever has the request can check the proof, but the proof signs nothing and is useless for another account.
package enum KeyProof {
    /// The proof that a server must return for a request.
    package static func expected(for signed: SignedRequest, account: AccountID, digest: some SigV4Digest) -> SHA256Hash
    {
        make(code: signed.signature, account: account, digest: digest)
    }

    /// The server's proof; nil if the text is not a string to sign.
    package static func make(
        stringToSign text: String,
        secret: String,
        account: AccountID,
        digest: some SigV4Digest
    ) -> SHA256Hash? {
        let lines = text.utf8.split(separator: ASCII.newline, maxSplits: 4)
        guard lines.count == 4 else { return nil }
        let scope = lines[2].split(separator: ASCII.slash, maxSplits: 4, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        guard scope.count == 4 else { return nil }
        let key = SigningKey.derive(secret: secret, date: scope[0], region: scope[1], service: scope[2], digest: digest)
        return make(code: Array(digest.authenticate(text, key: key).hexadecimal.utf8), account: account, digest: digest)
    }

    /// The proof for any code that only holders of the secret can compute, such as a bearer token.
    package static func make(code: [UInt8], account: AccountID, digest: some SigV4Digest) -> SHA256Hash {
        digest.authenticate("busbar-key-proof \(account)", key: code)
    }

    /// Compares a received proof in constant time.
    package static func matches(_ received: [UInt8], _ expected: SHA256Hash) -> Bool {
        received.count == 32 && SHA256Hash { $0.copyBytes(from: received) } == expected
    }
}
