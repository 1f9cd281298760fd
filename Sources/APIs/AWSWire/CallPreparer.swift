import EventModel
import SansIO
import SigV4

/// The work on a call that an I/O loop has done for ``APIFront``. Nothing in it is verified.
package final class PreparedCall: Sendable {
    let signed: SignedRequest
    /// The result of the operation's own parser.
    let parsed: (any AnyObject & Sendable)?
    /// The fields of a JSON body, if they are too few to count for ``ParsedInputs``.
    let input: JSONObject?

    init(_ signed: SignedRequest, parsed: (any AnyObject & Sendable)? = nil, input: JSONObject? = nil) {
        self.signed = signed
        self.parsed = parsed
        self.input = input
    }
}

extension HTTPRequest {
    var prepared: PreparedCall? { preparation as? PreparedCall }
}

/// Hashes and parses calls on any thread. It decides nothing: what is invalid or unusually large is left to ``APIFront``, so a call
/// has the same result with and without preparation.
package struct CallPreparer: Sendable {
    /// Parses the JSON body of one operation, or returns nil. The result must not take much more memory than the body.
    package typealias BodyParser = @Sendable ([UInt8]) -> (any AnyObject & Sendable)?

    /// Larger bodies are parsed only after their signature is verified.
    static let maximumParsedBytes: Int = 256 << 10
    /// The tree of a shorter body is small enough to build it before its values are counted.
    private static let shortBytes: Int = 2 << 10

    private let digest: any SigV4Digest & Sendable
    /// By the value of `X-Amz-Target`.
    private var parsers: [String: BodyParser] = [:]

    package init(_ outlines: [ServiceModel], digest: any SigV4Digest & Sendable) {
        self.digest = digest
        for outline in outlines {
            for case .json(_, let prefix, _) in outline.protocols {
                for (name, parser) in outline.bodyParsers { parsers["\(prefix).\(name)"] = parser }
            }
        }
    }

    /// The value for `HTTPRequest.preparation`; nil for a request without a signature.
    package func prepare(_ request: HTTPRequest) -> PreparedCall? {
        guard request.fault == nil, case .success(var signed) = SigV4Request.parse(request) else { return nil }
        signed.precompute(digest: digest)
        guard request.body.count <= Self.maximumParsedBytes, let target = request.header("x-amz-target") else {
            return PreparedCall(signed)
        }
        if let parsed = parsers[target]?(request.body) { return PreparedCall(signed, parsed: parsed) }
        return PreparedCall(signed, input: Self.smallInput(request.body))
    }

    private static func smallInput(_ body: [UInt8]) -> JSONObject? {
        guard body.count <= shortBytes || hasFewTokens(body),
            let input = try? JSONValue(parsing: body, maximumDepth: ParsedInputs.uncountedValues).object
        else { return nil }
        return ParsedInputs.isUncounted(input) ? input : nil
    }

    private static func hasFewTokens(_ body: [UInt8]) -> Bool {
        var reader = JSONReader(body)
        // A value has at most three tokens of its own: a key, a start and an end.
        for _ in 0...(3 * ParsedInputs.uncountedValues) {
            guard let token = try? reader.next() else { return false }
            if token.kind == .end { return true }
        }
        return false
    }
}
