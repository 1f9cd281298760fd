import EventModel
import SansIO
import SigV4

/// What a gateway reads from the credentials of a request that it cannot verify.
package enum ClaimedKey {
    /// The scope of a valid signature is far shorter.
    private static let maximumChallengeBytes: Int = 1_024

    /// The access key id in a signature, a presigned URL or a bearer token.
    package static func id(of request: HTTPRequest) -> String? {
        guard let value = request.header("authorization") else {
            return try? SigV4Request.parse(request).get().accessKeyID
        }
        return id(inAuthorization: value)
    }

    /// The same from the header fields alone.
    package static func id(in fields: [HTTPField]) -> String? {
        fields.first { $0.name.utf8.count == 13 && $0.name == "authorization" }.flatMap {
            id(inAuthorization: $0.value)
        }
    }

    /// The id in `AWS4-HMAC-SHA256 Credential=ID/DATE/...` or in a ``BearerToken``.
    private static func id(inAuthorization value: String) -> String? {
        let bytes = value.utf8.span
        let end = bytes.end(at: UInt8(ascii: "/"), in: bytes.indices)
        var start = end
        while start > 0, bytes[start - 1] != UInt8(ascii: "=") { start -= 1 }
        if start > 0, end < bytes.count { return String(decoding: bytes.extracting(start..<end)) }
        return APIFront.bearer(value).flatMap(BearerToken.parse)?.accessKeyID
    }

    /// The text from which a holder of the secret computes a ``KeyProof``, and the proof to expect for each account. The text is empty
    /// for a bearer token. Nil for malformed credentials.
    package static func challenge(
        for request: HTTPRequest,
        digest: any SigV4Digest
    ) -> (text: String, expected: (AccountID) -> SHA256Hash)? {
        if let token = request.header("authorization").flatMap(APIFront.bearer) {
            return ("", { KeyProof.make(code: Array(token.utf8), account: $0, digest: digest) })
        }
        guard let signed = request.prepared?.signed ?? (try? SigV4Request.parse(request).get()) else { return nil }
        let text = signed.stringToSign(digest: digest)
        guard text.utf8.count <= maximumChallengeBytes else { return nil }
        return (text, { KeyProof.expected(for: signed, account: $0, digest: digest) })
    }

    /// The proof of a key's holder for the text of a challenge.
    package static func proof(
        for text: String,
        id: String,
        key: AccessKeys.Key,
        digest: any SigV4Digest
    ) -> SHA256Hash? {
        let (secret, account) = (key.credential.secret, key.caller.account)
        guard text.isEmpty else {
            return KeyProof.make(stringToSign: text, secret: secret, account: account, digest: digest)
        }
        let token = BearerToken.make(accessKeyID: id, secret: secret, digest: digest)
        return KeyProof.make(code: Array(token.utf8), account: account, digest: digest)
    }
}

extension APIFront {
    /// The error of a refused signature, in the dialect of the request's service.
    package func error(_ failure: SigV4Failure, for request: HTTPRequest) -> AWSError {
        let service = try? SigV4Request.parse(request).get().service
        let route = services.route(request, target: request.header("x-amz-target"), signingName: service)
        let dialect = route.wire.isQuery ? .query : route.service?.model.signatureDialect ?? .json
        let isCustom = services.customRoutes.contains { $0.matches(request) }
        let kind = AWSErrorKind(failure.code(for: dialect), status: isCustom ? 401 : failure.httpStatus(for: dialect))
        return AWSError(kind, failure.message(for: dialect))
    }
}
