import EventModel
import SansIO
import XMLReader

/// The error in a response, whichever protocol carries it.
struct ErrorResponse {
    private static let maximumMessageBytes: Int = 2_000
    /// The call has had no effect, and may succeed soon.
    private static let transientCodes: [TextKey] = [
        "ConcurrentModification", "ConcurrentModificationException", "OperationAbortedException",
        "RequestLimitExceeded", "RequestThrottled", "Throttling", "ThrottlingException", "TooManyRequestsException",
    ]
    /// A status of 404 is not enough: an unknown operation and a wrong endpoint have it too.
    private static let missingCodes: [TextKey] = [
        "AWS.SimpleQueueService.NonExistentQueue", "NoSuchEntity", "NotFoundException", "QueueDoesNotExist",
        "ResourceNotFoundException",
    ]
    private static let conflictCodes: [TextKey] = [
        "AlreadyExistsException", "ConflictException", "DeleteConflict", "EntityAlreadyExists",
        "IllegalStatusException", "InvalidStateException", "KMSInvalidStateException", "LeaseHeldException",
        "PreconditionFailedException", "QueueAlreadyExists", "QueueDeletedRecently", "QueueNameExists",
        "ResourceAlreadyExistsException", "ResourceConflictException", "ResourceInUseException",
    ]
    private static let deniedCodes: [TextKey] = [
        "AccessDenied", "AccessDeniedException", "ExpiredToken", "ExpiredTokenException", "IncompleteSignature",
        "IncompleteSignatureException", "InvalidClientTokenId", "InvalidSignatureException",
        "MissingAuthenticationTokenException", "SignatureDoesNotMatch", "UnrecognizedClientException",
    ]

    let failure: CallFailure
    let isTransient: Bool

    init(_ response: HTTPResponse) {
        var type: String? = response.headers.first { $0.name == "x-amzn-errortype" }?.value
        var message: String?
        if XMLElement.isXML(response.body) {
            let error: XMLElement? = XMLElement.document(response.body).first("Error")
            type = error?.first("Code")?.text ?? type
            message = error?.first("Message")?.text
        } else if let object: JSONObject = JSONObject(untrusted: response.body) {
            type = type ?? object["__type"]?.string ?? object["code"]?.string
            message = object["message"]?.string ?? object["Message"]?.string
        }
        let code: TextKey = Self.code(in: type ?? "")
        let text: String = message.map(Self.withoutQuotes) ?? "The server responded with status \(response.status)."
        isTransient = response.status == 429 || Self.transientCodes.contains(code)
        let kind: CallFailure.Kind = isTransient ? .refused : Self.kind(of: code, status: response.status)
        failure = CallFailure(kind, code: code.text, text)
    }

    /// A type may have a namespace before `#`, and a URL after `:`.
    private static func code(in type: String) -> TextKey {
        let name: [UInt8] = Array(type.utf8.prefix { $0 != UInt8(ascii: ":") })
        let code: ArraySlice<UInt8> = name.split(separator: UInt8(ascii: "#")).last ?? []
        return TextKey(String(decoding: code.prefix(100), as: UTF8.self))
    }

    private static func kind(of code: TextKey, status: Int) -> CallFailure.Kind {
        if status >= 500 { return status == 501 ? .refused : .uncertain }
        if missingCodes.contains(code) { return .missing }
        if conflictCodes.contains(code) { return .conflict }
        return deniedCodes.contains(code) || status == 401 || (status == 403 && code != "OverLimit")
            ? .denied : .refused
    }

    /// Services repeat a request, which may hold a secret, in two places: an invalid value as `Value '…' at 'field'`, and a whole
    /// pattern or the signed headers after the first line.
    private static func withoutQuotes(_ message: String) -> String {
        let opening: [UInt8] = Array("Value '".utf8)
        let closing: [UInt8] = Array("' at '".utf8)
        var rest: ArraySlice<UInt8> = Array(message.utf8)[...]
        var kept: [UInt8] = []
        while let byte: UInt8 = rest.first, byte != UInt8(ascii: "\n"), kept.count < maximumMessageBytes {
            guard rest.starts(with: opening) else {
                kept.append(rest.removeFirst())
                continue
            }
            kept.append(contentsOf: "Value".utf8)
            while !rest.isEmpty, !rest.starts(with: closing) { rest.removeFirst() }
            rest = rest.dropFirst()
        }
        return String(decoding: kept, as: UTF8.self)
    }
}
