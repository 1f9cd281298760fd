import SansIO

/// A request with what its signature claims. Nothing of it is verified yet.
public struct SignedRequest: Sendable {
    /// Where the signature was found.
    public enum Form: Hashable, Sendable {
        /// In the `Authorization` header.
        case header
        /// In the query; valid for this long after the time of signing.
        case presigned(expires: Duration)
    }

    /// A call copies its request many times, and each field of a structure would cost a reference count.
    private final class Claims: Sendable {
        let request: HTTPRequest
        let scope: CredentialScope
        let names: SignedHeaderNames
        let signature: [UInt8]
        let sessionToken: String?

        init(
            _ request: HTTPRequest,
            _ scope: CredentialScope,
            _ names: SignedHeaderNames,
            _ signature: [UInt8],
            _ sessionToken: String?
        ) {
            self.request = request
            self.scope = scope
            self.names = names
            self.signature = signature
            self.sessionToken = sessionToken
        }
    }

    private let claims: Claims
    /// Where the signature was found.
    public let form: Form
    /// When the request says it was signed, in whole seconds.
    public let signedAt: Timestamp
    /// Set by ``precompute(digest:bodyHash:)``.
    var precomputed: (bodyHash: SHA256Hash, stringToSign: [UInt8])?

    /// The request itself.
    public var request: HTTPRequest { _read { yield claims.request } }
    /// The access key id of the credential. Any text.
    public var accessKeyID: String { claims.scope.accessKeyID }
    /// The day of the credential scope, `YYYYMMDD` if well-formed.
    public var scopeDate: String { claims.scope.date }
    /// The region of the credential scope; it selects the region the request is for (spec: control §2.9). Any text.
    public var region: String { claims.scope.region }
    /// The service of the credential scope, a name of `a-z`, `0-9` and `-`.
    public var service: String { claims.scope.service }
    /// The session token of temporary credentials.
    public var sessionToken: String? { claims.sessionToken }
    /// The names of the signed headers: lower-case, in byte order, without repeats.
    public var signedHeaders: [String] { names.strings }

    var terminator: String { claims.scope.terminator }
    var names: SignedHeaderNames { claims.names }
    var signature: [UInt8] { claims.signature }

    init(
        request: HTTPRequest,
        form: Form,
        scope: CredentialScope,
        names: SignedHeaderNames,
        signature: [UInt8],
        signedAt: Int64,
        sessionToken: String?
    ) {
        claims = Claims(request, scope, names, signature, sessionToken)
        self.form = form
        self.signedAt = Timestamp(milliseconds: signedAt * 1000)
    }
}

/// The five parts of a credential, split at slashes.
struct CredentialScope {
    var accessKeyID: String
    var date: String
    var region: String
    var service: String
    var terminator: String

    init?(_ bytes: Span<UInt8>) {
        var start = 0
        guard let accessKeyID = bytes.text(from: &start, upTo: ASCII.slash),
            let date = bytes.text(from: &start, upTo: ASCII.slash),
            let region = bytes.text(from: &start, upTo: ASCII.slash),
            let service = bytes.text(from: &start, upTo: ASCII.slash),
            bytes.end(at: ASCII.slash, in: start..<bytes.count) == bytes.count, !accessKeyID.isEmpty,
            // The response to a wrong letter case names the service.
            Self.isName(service, ignoringCase: true)
        else { return nil }
        (self.accessKeyID, self.date, self.region, self.service) = (accessKeyID, date, region, service)
        terminator = String(decoding: bytes.extracting(droppingFirst: start))
    }

    /// True for the text of a region or service name. It ends up in ARNs, and in the string to sign between separators.
    static func isName(_ text: String, ignoringCase: Bool = false) -> Bool {
        let bytes = text.utf8.span
        guard !bytes.isEmpty, bytes.count <= 64 else { return false }
        for index in bytes.indices {
            let byte = ignoringCase ? lowercased(bytes[index]) : bytes[index]
            guard (byte >= 0x61 && byte <= 0x7A) || (byte >= 0x30 && byte <= 0x39) || byte == 0x2D else { return false }
        }
        return true
    }
}
