import HTTP2
import SansIO

/// Writes HTTP/1.1 response headers.
enum HTTP1ResponseHead {
    /// Appends the status line and the header fields, with `date`, `content-length` and `connection` added.
    ///
    /// - Returns: true when the body follows.
    static func append(
        _ response: HTTPResponse,
        for exchange: HTTP1Exchange,
        date: [UInt8],
        to bytes: inout [UInt8]
    ) -> Bool {
        if response.status == 200 {
            bytes.append(static: "HTTP/1.1 200 OK\r\n")
        } else {
            bytes.append(utf8: "HTTP/1.1 \(max(100, min(999, response.status))) \(reason(response.status))\r\n")
        }
        for field in response.headers {
            guard HeaderRules.isUsableName(field.name), !HeaderRules.isConnectionSpecific(field.name),
                !HeaderRules.equals(field.name, "date")
            else { continue }
            bytes.appendLowercased(field.name)
            bytes.append(static: ": ")
            bytes.appendFieldValue(field.value)
            bytes.append(static: "\r\n")
        }
        bytes.append(static: "date: ")
        bytes.append(contentsOf: date)
        let hasLength = response.status >= 200 && response.status != 204 && response.status != 304
        if hasLength {
            bytes.append(static: "\r\ncontent-length: ")
            bytes.appendDecimal(response.body.count)
        }
        if exchange.closesAfter {
            bytes.append(static: "\r\nconnection: close")
        } else if exchange.isVersion10 {
            bytes.append(static: "\r\nconnection: keep-alive")
        }
        bytes.append(static: "\r\n\r\n")
        return hasLength && !exchange.isHead && !response.body.isEmpty
    }

    /// The status code's name (RFC 9110 §15), empty when it has none here.
    static func reason(_ status: Int) -> StaticString {
        switch status {
        case 200: return "OK"
        case 201: return "Created"
        case 202: return "Accepted"
        case 204: return "No Content"
        case 304: return "Not Modified"
        case 400: return "Bad Request"
        case 401: return "Unauthorized"
        case 403: return "Forbidden"
        case 404: return "Not Found"
        case 405: return "Method Not Allowed"
        case 408: return "Request Timeout"
        case 409: return "Conflict"
        case 413: return "Content Too Large"
        case 415: return "Unsupported Media Type"
        case 429: return "Too Many Requests"
        case 431: return "Request Header Fields Too Large"
        case 500: return "Internal Server Error"
        case 501: return "Not Implemented"
        case 502: return "Bad Gateway"
        case 503: return "Service Unavailable"
        case 504: return "Gateway Timeout"
        default: return ""
        }
    }
}

extension [UInt8] {
    /// Appends a literal's bytes.
    @inline(__always)
    mutating func append(static text: StaticString) {
        append(contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    /// Appends a non-negative number in decimal digits.
    mutating func appendDecimal(_ number: Int) {
        precondition(number >= 0, "only sizes and status codes are written")
        var divisor = 1
        while number / divisor >= 10 { divisor *= 10 }
        while divisor > 0 {
            append(UInt8(ascii: "0") + UInt8(number / divisor % 10))
            divisor /= 10
        }
    }

    /// Appends text with ASCII capitals as small letters.
    mutating func appendLowercased(_ text: String) {
        let start = count
        append(utf8: text)
        withUnsafeMutableBufferPointer { bytes in
            for index in start..<bytes.count { bytes[index] = HeaderRules.lower(bytes[index]) }
        }
    }

    /// Appends a field value; control bytes become spaces, so that no value can end its line.
    mutating func appendFieldValue(_ text: String) {
        let start = count
        append(utf8: text)
        withUnsafeMutableBufferPointer { bytes in
            for index in start..<bytes.count {
                let byte = bytes[index]
                bytes[index] = byte < 0x20 || byte == 0x7F ? 0x20 : byte
            }
        }
    }
}
