import HTTP2
import SansIO

/// Writes HTTP/1.1 request headers, one after the other.
///
/// Most requests differ from the one before only in their body. Then only the length of the body is written anew.
struct HTTP1RequestHead {
    /// The latest header.
    private(set) var bytes: [UInt8] = []
    /// The request that it belongs to, without the body; nil before the first one.
    private var latest: ClientRequest?
    /// The length of what does not depend on the body.
    private var fixedBytes = 0

    /// Writes the request line and the header fields, with `host` and `content-length` added.
    mutating func write(_ request: ClientRequest) {
        if latest?.hasHead(of: request) == true {
            bytes.removeLast(bytes.count - fixedBytes)
        } else {
            writeFields(request)
            fixedBytes = bytes.count
            latest = request
            latest?.body = []
        }
        if !request.body.isEmpty || ["POST", "PUT", "PATCH"].contains(request.method) {
            bytes.append(static: "content-length: ")
            bytes.appendDecimal(request.body.count)
            bytes.append(static: "\r\n")
        }
        bytes.append(static: "\r\n")
    }

    private mutating func writeFields(_ request: ClientRequest) {
        bytes.removeAll(keepingCapacity: true)
        bytes.append(contentsOf: request.method.utf8)
        bytes.append(static: " ")
        bytes.append(contentsOf: request.target.utf8)
        bytes.append(static: " HTTP/1.1\r\nhost: ")
        bytes.append(contentsOf: request.authority.utf8)
        bytes.append(static: "\r\n")
        for field in request.headers {
            guard HeaderRules.isUsableName(field.name), !HeaderRules.isConnectionSpecific(field.name) else { continue }
            // Only the case of ASCII letters can differ, so the spelling is a usable name too.
            let spelling: String? = request.spellings.first {
                $0.utf8.count == field.name.utf8.count
                    && $0.utf8.elementsEqual(field.name.utf8) { HeaderRules.lower($0) == $1 }
            }
            bytes.append(contentsOf: (spelling ?? field.name).utf8)
            bytes.append(static: ": ")
            bytes.appendFieldValue(field.value)
            bytes.append(static: "\r\n")
        }
    }
}
