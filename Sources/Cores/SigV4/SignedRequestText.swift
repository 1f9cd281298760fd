import SansIO

/// The last line of a canonical request.
enum Payload {
    /// The value of `X-Amz-Content-Sha256`.
    case literal(String)
    /// The hash of the body.
    case hash(SHA256Hash)

    func append(to out: inout [UInt8]) {
        switch self {
        case .literal(let text): out.append(utf8: text)
        case .hash(let hash): hash.appendHexadecimal(to: &out)
        }
    }
}

extension SignedRequest {
    /// The canonical request, to explain why a signature does not match. It contains the values of signed headers,
    /// including session tokens.
    public func canonicalRequest(digest: some SigV4Digest) -> String {
        String(decoding: canonicalBytes(payload: payload(digest)), as: UTF8.self)
    }

    /// The string to sign, to explain why a signature does not match.
    public func stringToSign(digest: some SigV4Digest) -> String {
        String(decoding: stringToSign(payload: payload(digest), digest: digest), as: UTF8.self)
    }

    /// Does the hashing that needs no secret, so that verification takes only one HMAC.
    package mutating func precompute(digest: some SigV4Digest, bodyHash: SHA256Hash? = nil) {
        let hash = bodyHash ?? digest.hash(request.body)
        let payload = request.header("x-amz-content-sha256").map(Payload.literal) ?? .hash(hash)
        precomputed = (hash, stringToSign(payload: payload, digest: digest))
    }

    /// The hash of the body, which verification then does not compute again.
    package mutating func keepBodyHash(digest: some SigV4Digest) -> SHA256Hash {
        if precomputed == nil { precompute(digest: digest) }
        return bodyHash(digest)
    }

    func bodyHash(_ digest: some SigV4Digest) -> SHA256Hash { precomputed?.bodyHash ?? digest.hash(request.body) }

    private func payload(_ digest: some SigV4Digest) -> Payload {
        request.header("x-amz-content-sha256").map(Payload.literal) ?? .hash(bodyHash(digest))
    }

    func canonicalBytes(payload: Payload) -> [UInt8] {
        var canonical: [UInt8] = []
        canonical.reserveCapacity(1024)
        CanonicalRequest.append(request, names: names, payloadHash: { payload.append(to: &$0) }, to: &canonical)
        return canonical
    }

    func stringToSign(payload: Payload, digest: some SigV4Digest) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(192)
        SigningKey.appendStringToSign(
            signedAt: signedAt.seconds,
            date: scopeDate,
            region: region,
            service: service,
            hash: digest.hash(canonicalBytes(payload: payload)),
            to: &text
        )
        return text
    }

    func deriveKey(secret: String, digest: some SigV4Digest) -> SHA256Hash {
        SigningKey.derive(secret: secret, date: scopeDate, region: region, service: service, digest: digest)
    }
}
