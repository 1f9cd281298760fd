import HTTP2
import NIOCore
import NIOHTTP1
import SansIO

/// An HTTP/1.1 request with a complete header, whose body may be incomplete.
struct PartialRequest {
    /// Without its body.
    var request: HTTPRequest
    /// Kept apart, because `HTTPRequest.body` has an observer, and each change from another module would copy it.
    var body: [UInt8] = []
    let isVersion10: Bool
    /// The connection closes after the answer.
    var closesAfter: Bool
    /// The client waits for `100 Continue` before it sends the body.
    var expectsContinue: Bool
    /// The body's bytes in the client's budget.
    private(set) var heldBytes: HeldBytes?
    /// The header's bytes there; nil if the connection's own memory is enough.
    var heldHeader: HeldBytes?
    /// The body's length when it was declared, else 0.
    let declaredBytes: Int
    /// Whether the body comes in chunks.
    let isChunked: Bool
    /// Set once the body counts as an upload.
    private var uploadLimit: Int?
    /// Chunks below ``smallChunkBytes`` so far.
    private var smallChunks = 0
    /// Chunks with fewer bytes cost more than their content.
    private static let smallChunkBytes = 64

    /// Nil when the request must be refused.
    init?(_ head: HTTPRequestHead, _ info: HTTPConnectionInfo) {
        let target: String = DecoderInput.restored(":path", head.uri).value
        let fields: [HTTPField] = head.headers.map {
            DecoderInput.restored(Self.lowercased($0.name), Self.trimmed($0.value))
        }
        guard !CombiningMarks.exceedLimit(in: target),
            fields.allSatisfy({ HeaderRules.isUsableName($0.name) && !CombiningMarks.exceedLimit(in: $0.value) })
        else { return nil }
        self.init(head.method.rawValue, target, fields, isVersion10: head.version.minor == 0, info)
        // The decoder reads nothing after a request for another protocol, and this server supports none.
        if !head.isKeepAlive || head.method == .CONNECT { closesAfter = true }
    }

    /// Makes the checks that neither reader of headers makes: ambiguous framing (RFC 9112 §6.3), and exactly one `host` field (RFC
    /// 9112 §3.2). The authority of a target in absolute form replaces the value of that field (§3.2.2).
    ///
    /// - Returns: nil when the request must be refused.
    init?(_ method: String, _ target: String, _ fields: [HTTPField], isVersion10: Bool, _ info: HTTPConnectionInfo) {
        var (target, headers, framing) = (target, fields, Framing())
        for index in fields.indices where !framing.note(fields[index]) { return nil }
        self.isVersion10 = isVersion10
        guard framing.isSound(isVersion10: isVersion10) else { return nil }
        declaredBytes = framing.contentLength ?? 0
        isChunked = framing.transferEncodings > 0
        expectsContinue = framing.expectsContinue && !isVersion10
        closesAfter = framing.asksForUpgrade
        if let parts = Authority.split(target, method: method) {
            guard !parts.authority.isEmpty, Authority.isValid(parts.authority) else { return nil }
            target = parts.rest
            let field = HTTPField("host", parts.authority)
            if let index = headers.firstIndex(where: { $0.name == "host" }) {
                headers[index] = field
            } else {
                headers.append(field)
            }
        }
        request = HTTPRequest(method: method, target: target, headers: headers, body: [], connection: info)
        if let length = framing.contentLength { body.reserveCapacity(min(length, 64 << 10)) }
    }

    /// The result of adding a part of the body.
    enum AppendResult {
        case taken
        /// The body would exceed its limit.
        case tooLong
        /// The client's budget has no room for it.
        case noRoom
        /// The body has come in too many small chunks.
        case tooManyChunks
    }

    /// Adds a part of the body, if it stays within the limits and the budget, which `budget` finds by the header fields.
    mutating func append(
        _ bytes: ByteBuffer,
        _ limits: HTTPServerConfiguration,
        budget: ([HTTPField]) -> HeldBytes,
        uploadBudget: ([HTTPField]) -> ByteBudget
    ) -> AppendResult {
        let size = body.count + bytes.readableBytes
        if uploadLimit == nil, max(size, declaredBytes) > limits.maximumBodyBytes {
            let limit = limits.bodyLimit(request.method, request.target)
            guard size <= limit else { return .tooLong }
            let held = HeldBytes(uploadBudget(request.headers))
            guard held.add(body.count) else { return .noRoom }
            (heldBytes, uploadLimit) = (held, limit)
        }
        if let uploadLimit {
            guard size <= uploadLimit else { return .tooLong }
            // Growing by steps would copy tens of megabytes on the event loop.
            if size > Upload.largeBytes { body.reserveCapacity(isChunked ? uploadLimit : declaredBytes) }
        }
        if isChunked, bytes.readableBytes < Self.smallChunkBytes {
            smallChunks += 1
            guard smallChunks <= limits.maximumSmallChunks else { return .tooManyChunks }
        }
        let held = heldBytes ?? budget(request.headers)
        heldBytes = held
        guard held.add(bytes.readableBytes) else { return .noRoom }
        bytes.withUnsafeReadableBytes { body.append(contentsOf: $0) }
        return .taken
    }

    private static func lowercased(_ name: String) -> String {
        var text = name
        return text.withUTF8 { source in
            guard source.contains(where: { HeaderRules.lower($0) != $0 }) else { return name }
            return String(unsafeUninitializedCapacity: source.count) { bytes in
                for index in source.indices { bytes[index] = HeaderRules.lower(source[index]) }
                return source.count
            }
        }
    }

    private static func trimmed(_ value: String) -> String {
        let bytes = value.utf8
        func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }
        guard let first = bytes.first, let last = bytes.last, isSpace(first) || isSpace(last) else { return value }
        guard let start = bytes.firstIndex(where: { !isSpace($0) }),
            let end = bytes.lastIndex(where: { !isSpace($0) })
        else { return "" }
        return String(value[start...end])
    }
}

/// The fields of a header list that decide where its message ends.
private struct Framing {
    var contentLength: Int?
    var transferEncodings = 0
    var hosts = 0
    var expectsContinue = false
    var asksForUpgrade = false

    /// Takes one field.
    ///
    /// - Returns: false when the field makes the request invalid.
    mutating func note(_ field: HTTPField) -> Bool {
        switch (field.name.utf8.count, field.name) {
        case (14, "content-length"):
            let digits = field.value.utf8
            guard contentLength == nil, !digits.isEmpty, digits.allSatisfy({ $0 >= 0x30 && $0 <= 0x39 }),
                let length = Int(field.value)
            else { return false }
            contentLength = length
        case (17, "transfer-encoding"):
            guard HeaderRules.equals(field.value, "chunked") else { return false }
            transferEncodings += 1
        case (4, "host"):
            hosts += 1
            return Authority.isValid(field.value)
        case (6, "expect"):
            if HeaderRules.equals(field.value, "100-continue") { expectsContinue = true }
        case (7, "upgrade"):
            asksForUpgrade = true
        default:
            break
        }
        return true
    }

    /// True when the fields are not ambiguous.
    func isSound(isVersion10: Bool) -> Bool {
        if transferEncodings > 0, contentLength != nil || transferEncodings > 1 || isVersion10 { return false }
        return hosts == 1 || (isVersion10 && hosts == 0)
    }
}
