import EventModel
import SansIO

/// The secret of an access key.
public struct SigV4Credential: Equatable, Sendable {
    /// The secret access key.
    public var secret: String
    /// The session of temporary credentials. Their requests need its token.
    public var session: SigV4Session?

    /// Creates a credential. Without `session` it is a long-term one, whose requests must not have a token.
    public init(secret: String, session: SigV4Session? = nil) {
        self.secret = secret
        self.session = session
    }
}

/// The session of temporary credentials.
public struct SigV4Session: Equatable, Sendable {
    /// The session token.
    public var token: String
    /// The end of the session.
    public var expiresAt: Timestamp

    /// Creates a session.
    public init(token: String, expiresAt: Timestamp) {
        self.token = token
        self.expiresAt = expiresAt
    }
}

/// The result of a verification.
public enum SigV4Verdict: Equatable, Sendable {
    /// The signature is valid: the request comes from the holder of the access key.
    case verified
    /// The request must be refused, for this reason.
    case refused(SigV4Failure)
}

/// Verifies signatures. Time, credential, digest and key cache are arguments.
///
/// Settings, which are fixed when the verifier is created:
/// - ``clockTolerance``: 15 minutes by default, in whole seconds. A request has expired if it was signed more than this
///   time ago, and is not valid yet if it was signed more than this time in the future. A higher value extends the time
///   in which a captured request can be repeated. A lower value refuses clients whose clocks are wrong.
/// - ``validRegions``: nil by default, which accepts every well-formed region; otherwise only these regions are
///   accepted.
/// - ``acceptsUnsignedPayload``: true by default. False refuses `X-Amz-Content-Sha256: UNSIGNED-PAYLOAD`, with which a
///   client excludes the body from the signature.
/// - ``requiresSignedAMZHeaders``: false by default. True refuses a request with an `x-amz-` header that is not signed.
public struct SigV4Verifier: Sendable {
    /// The tolerance for the time of signing in both directions, in whole seconds.
    public var clockTolerance: Duration
    /// The accepted regions, or nil for all.
    public var validRegions: [String]?
    /// Whether a client may exclude the body from the signature.
    public var acceptsUnsignedPayload: Bool
    /// Whether every `x-amz-` header must be signed.
    public var requiresSignedAMZHeaders: Bool

    /// Creates a verifier; see the type for the meaning of each setting.
    public init(
        clockTolerance: Duration = .seconds(900),
        validRegions: [String]? = nil,
        acceptsUnsignedPayload: Bool = true,
        requiresSignedAMZHeaders: Bool = false
    ) {
        precondition(clockTolerance >= .zero, "a clock tolerance is not negative")
        self.clockTolerance = clockTolerance
        self.validRegions = validRegions
        self.acceptsUnsignedPayload = acceptsUnsignedPayload
        self.requiresSignedAMZHeaders = requiresSignedAMZHeaders
    }

    /// Verifies one request.
    ///
    /// - Parameters:
    ///   - signed: the request with the claims of its signature.
    ///   - credential: the credential of the access key, or nil if there is no such key.
    ///   - now: the current time.
    ///   - expectedService: the required signing name in the scope, or nil to accept any.
    ///   - digest: the hash functions.
    ///   - keyCache: the signing keys of earlier requests.
    /// - Returns: the verdict.
    public func verify(
        _ signed: SignedRequest,
        credential: SigV4Credential?,
        now: Timestamp,
        expectedService: String?,
        digest: some SigV4Digest,
        keyCache: inout SigningKeyCache
    ) -> SigV4Verdict {
        guard let credential else { return .refused(.unknownAccessKey) }
        if let failure = tokenFailure(signed, credential, now) ?? scopeFailure(signed, expectedService)
            ?? timeFailure(signed, now) ?? headerFailure(signed)
        {
            return .refused(failure)
        }
        let payload: Payload
        switch payloadHash(signed, digest) {
        case .success(let value): payload = value
        case .failure(let failure): return .refused(failure)
        }
        let cached = keyCache.key(for: signed, secret: credential.secret)
        let key = cached ?? signed.deriveKey(secret: credential.secret, digest: digest)
        let text = signed.precomputed?.stringToSign ?? signed.stringToSign(payload: payload, digest: digest)
        guard digest.authenticate(text, key: key).isHexadecimal(signed.signature) else {
            return .refused(.wrongSignature)
        }
        if cached == nil {
            keyCache.insert(key, for: signed, secret: credential.secret)
        }
        return .verified
    }

    private func tokenFailure(
        _ signed: SignedRequest,
        _ credential: SigV4Credential,
        _ now: Timestamp
    ) -> SigV4Failure? {
        guard let session = credential.session else {
            return signed.sessionToken == nil ? nil : .invalidSessionToken
        }
        guard let token = signed.sessionToken,
            equalInConstantTime(token, session.token),
            signed.form != .header || signed.names.contains("x-amz-security-token")
        else { return .invalidSessionToken }
        return now < session.expiresAt ? nil : .expiredSessionToken
    }

    private func scopeFailure(_ signed: SignedRequest, _ expectedService: String?) -> SigV4Failure? {
        guard signed.terminator.hasSameBytes(as: SigningKey.terminator) else {
            return .wrongTerminator(signed.terminator)
        }
        if let expectedService, !signed.service.hasSameBytes(as: expectedService) {
            return .wrongService(expected: expectedService)
        }
        guard CredentialScope.isName(signed.region) else { return .wrongRegion(signed.region) }
        if let validRegions, !validRegions.contains(where: { $0.hasSameBytes(as: signed.region) }) {
            return .wrongRegion(signed.region)
        }
        guard CivilTime.isDate(signed.scopeDate, of: signed.signedAt.seconds) else {
            return .scopeDateMismatch(scope: signed.scopeDate, signedAt: signed.signedAt)
        }
        return nil
    }

    private func timeFailure(_ signed: SignedRequest, _ now: Timestamp) -> SigV4Failure? {
        let (signedAt, present) = (signed.signedAt.seconds, now.seconds)
        let tolerance = clockTolerance.milliseconds / 1000
        if signedAt > present + tolerance {
            return .notYetCurrent(signedAt: signed.signedAt, now: now, tolerance: clockTolerance)
        }
        var validity = clockTolerance
        if case .presigned(let expires) = signed.form {
            validity = expires
        }
        if signedAt < present - validity.milliseconds / 1000 {
            return .expired(signedAt: signed.signedAt, now: now, validity: validity)
        }
        return nil
    }

    private func headerFailure(_ signed: SignedRequest) -> SigV4Failure? {
        guard signed.names.contains("host") else { return .hostNotSigned }
        guard requiresSignedAMZHeaders else { return nil }
        for field in signed.request.headers
        where field.name.utf8.starts(with: "x-amz-".utf8) && !signed.names.contains(field.name) {
            return .headerNotSigned(field.name)
        }
        return nil
    }

    /// The last line of the canonical request. A hash from the client is compared with the body, because the signature
    /// only covers the text of the hash.
    private func payloadHash(_ signed: SignedRequest, _ digest: some SigV4Digest) -> Result<Payload, SigV4Failure> {
        guard let text = signed.request.header("x-amz-content-sha256") else {
            return .success(.hash(signed.bodyHash(digest)))
        }
        if text.hasSameBytes(as: "UNSIGNED-PAYLOAD"), acceptsUnsignedPayload {
            return .success(.literal(text))
        }
        let bytes = Array(text.utf8)
        guard bytes.count == 64, bytes.allSatisfy({ Hexadecimal.value($0) != nil }) else {
            return .failure(.unsupportedPayloadHash(text))
        }
        guard signed.bodyHash(digest).isHexadecimal(bytes.map(lowercased)) else {
            return .failure(.payloadHashMismatch)
        }
        return .success(.literal(text))
    }
}
