import EventModel
import SansIO

/// Parses the signature of a request (spec: control §2.1, §2.5).
public enum SigV4Request {
    /// Reads the claims of a signature from the `Authorization` header, or else from the query.
    ///
    /// A request whose body was dropped by the transport (`fault`) can be parsed, but its verification fails.
    ///
    /// - Parameter request: the request as received.
    /// - Returns: the claims, or the reason why there are none.
    public static func parse(_ request: HTTPRequest) -> Result<SignedRequest, SigV4Failure> {
        var fields = Fields()
        for index in request.headers.indices {
            fields.note(request.headers, index)
        }
        do {
            if let authorization = fields.authorization {
                return .success(try parseHeader(request, authorization, fields))
            }
            return .success(try parseQuery(request))
        } catch {
            return .failure(error)
        }
    }

    /// The first header of each relevant name, found in one pass.
    private struct Fields {
        var authorization: String?
        var basicDate: String?
        var date: String?
        var token: String?

        mutating func note(_ headers: [HTTPField], _ index: Int) {
            switch headers[index].name.utf8.count {
            case 4:
                if date == nil, headers[index].name == "date" { date = headers[index].value }
            case 10:
                if basicDate == nil, headers[index].name == "x-amz-date" { basicDate = headers[index].value }
            case 13:
                if authorization == nil, headers[index].name == "authorization" { authorization = headers[index].value }
            case 20:
                if token == nil, headers[index].name == "x-amz-security-token" { token = headers[index].value }
            default:
                break
            }
        }
    }

    private static func parseHeader(
        _ request: HTTPRequest,
        _ authorization: String,
        _ fields: Fields
    ) throws(SigV4Failure) -> SignedRequest {
        let bytes = authorization.utf8.span
        let scheme = bytes.extracting(first: bytes.end(at: ASCII.space, in: bytes.indices))
        let parameters = AuthorizationParameters(bytes, from: scheme.count)
        let isSupported = SigningKey.algorithm.hasBytes(scheme)
        if !isSupported, scheme.starts(with: "AWS4-") { throw .unsupportedAlgorithm(String(decoding: scheme)) }
        var missing: SigV4Parts = []
        if parameters.credential == nil { missing.insert(.credential) }
        if parameters.signature == nil { missing.insert(.signature) }
        if parameters.signedHeaders == nil { missing.insert(.signedHeaders) }
        if fields.basicDate == nil, fields.date == nil { missing.insert(.date) }
        guard missing.isEmpty, isSupported, let credential = parameters.credential,
            let signature = parameters.signature, let signedHeaders = parameters.signedHeaders
        else { throw .incompleteHeader(missing: missing, authorization: authorization) }
        return SignedRequest(
            request: request,
            form: .header,
            scope: try scope(bytes.extracting(credential)),
            names: try names(Array(copying: bytes.extracting(signedHeaders))),
            signature: Array(copying: bytes.extracting(signature)),
            signedAt: try date(fields),
            sessionToken: fields.token
        )
    }

    /// `X-Amz-Date` has priority over `Date`, even if it is invalid: a signature with one date must not be verified
    /// with another.
    private static func date(_ fields: Fields) throws(SigV4Failure) -> Int64 {
        if let text = fields.basicDate {
            guard let seconds = CivilTime.parseBasic(text) else { throw .malformedDate(text) }
            return seconds
        }
        let text = fields.date ?? ""
        guard let seconds = CivilTime.parseRFC1123(text) ?? CivilTime.parseBasic(text) else {
            throw .malformedDate(text)
        }
        return seconds
    }

    private static func parseQuery(_ request: HTTPRequest) throws(SigV4Failure) -> SignedRequest {
        let query = CanonicalQuery(target: request.target)
        let algorithm = query.value("X-Amz-Algorithm")
        let credential = query.value("X-Amz-Credential")
        let signature = query.value("X-Amz-Signature")
        guard algorithm != nil || credential != nil || signature != nil else { throw .missingAuthentication }
        let signedHeaders = query.value("X-Amz-SignedHeaders")
        let date = query.value("X-Amz-Date").map { String(decoding: $0, as: UTF8.self) }
        let expires = query.value("X-Amz-Expires")
        var missing: SigV4Parts = []
        if algorithm == nil { missing.insert(.algorithm) }
        if credential == nil { missing.insert(.credential) }
        if signature == nil { missing.insert(.signature) }
        if signedHeaders == nil { missing.insert(.signedHeaders) }
        if date == nil { missing.insert(.date) }
        if expires == nil { missing.insert(.expires) }
        guard let algorithm, let credential, let signature, let signedHeaders, let date, let expires else {
            throw .incompleteQuery(missing: missing)
        }
        guard SigningKey.algorithm.hasBytes(algorithm.span) else {
            throw .unsupportedAlgorithm(String(decoding: algorithm, as: UTF8.self))
        }
        guard let seconds = CivilTime.parseBasic(date) else { throw .malformedDate(date) }
        // The transport checks headers, but does not decode the query.
        let token: [UInt8]? = query.value("X-Amz-Security-Token")
        for part in [credential, signedHeaders, token ?? []] where CombiningMarks.exceedLimit(in: part.span) {
            throw .malformedCredential(CombiningMarks.excess)
        }
        return SignedRequest(
            request: request,
            form: .presigned(expires: .seconds(try expiry(expires))),
            scope: try scope(credential.span),
            names: try names(signedHeaders),
            signature: signature,
            signedAt: seconds,
            sessionToken: token.map { String(decoding: $0, as: UTF8.self) }
        )
    }

    private static func expiry(_ text: [UInt8]) throws(SigV4Failure) -> Int {
        var value = 0
        for digit in text where value <= 604_800 {
            guard digit >= 0x30, digit <= 0x39 else {
                value = 0
                break
            }
            value = value * 10 + Int(digit - 0x30)
        }
        guard (1...604_800).contains(value) else {
            throw .malformedExpiry(String(decoding: text, as: UTF8.self))
        }
        return value
    }

    private static func scope(_ text: Span<UInt8>) throws(SigV4Failure) -> CredentialScope {
        guard let scope = CredentialScope(text) else {
            throw .malformedCredential(String(decoding: text))
        }
        return scope
    }

    private static func names(_ text: [UInt8]) throws(SigV4Failure) -> SignedHeaderNames {
        guard let names = SignedHeaderNames(text) else {
            throw .malformedSignedHeaders(String(decoding: text, as: UTF8.self))
        }
        return names
    }
}

/// Where the `name=value` parts after the scheme are. They are separated by commas with or without spaces. Only the first one of
/// each name counts.
struct AuthorizationParameters {
    var credential: Range<Int>?
    var signedHeaders: Range<Int>?
    var signature: Range<Int>?

    init(_ text: Span<UInt8>, from first: Int) {
        var start = first
        while start < text.count {
            let end = text.end(at: ASCII.comma, in: start..<text.count)
            note(text, Self.trimmed(text, start..<end))
            start = end + 1
        }
    }

    private mutating func note(_ text: Span<UInt8>, _ part: Range<Int>) {
        let equals = text.end(at: ASCII.equals, in: part)
        guard equals + 1 < part.upperBound else { return }
        let name = text.extracting(part.lowerBound..<equals)
        let value = (equals + 1)..<part.upperBound
        if credential == nil, name.equals("Credential") {
            credential = value
        } else if signedHeaders == nil, name.equals("SignedHeaders") {
            signedHeaders = value
        } else if signature == nil, name.equals("Signature") {
            signature = value
        }
    }

    private static func trimmed(_ text: Span<UInt8>, _ part: Range<Int>) -> Range<Int> {
        var (start, end) = (part.lowerBound, part.upperBound)
        while start < end, text[start] == ASCII.space || text[start] == ASCII.tab { start += 1 }
        while start < end, text[end - 1] == ASCII.space || text[end - 1] == ASCII.tab { end -= 1 }
        return start..<end
    }
}
