import EventModel
import SansIO
import ServiceKit
import SigV4

/// The headers by which a client marks the attempts of one call (spec: control §1.8).
///
/// They need not be signed, so the token also covers the principal and the request.
package struct RetryHeaders {
    private let id: HTTPField
    /// 0 if every repetition is a retry.
    private let attempt: Int
    /// Whether the id is an `Idempotency-Key`, which must not come with another request.
    private let isKey: Bool

    /// Nil without such headers. An SDK's id is useless without a number, which tells a retry from an equal call, unless the SDK is
    /// known to draw a new id for each call.
    package init?(_ request: HTTPRequest) {
        var invocation: HTTPField?
        var number: Int?
        // It compares lengths first, because every call comes here.
        for field in request.headers {
            switch field.name.utf8.count {
            case 15 where field.name == "idempotency-key" && !field.value.isEmpty:
                id = field
                attempt = 0
                isKey = true
                return
            case 15 where field.name == "amz-sdk-request": number = Self.attempt(in: field.value)
            case 21 where field.name == "amz-sdk-invocation-id" || field.name == "aws-sdk-invocation-id":
                invocation = field
            default: break
            }
        }
        guard let invocation, !invocation.value.isEmpty, let found: Int = number ?? Self.attempt(ofUnnumbered: request)
        else { return nil }
        id = invocation
        attempt = found
        isKey = false
    }

    /// The number in a text such as `ttl=20260101T000000Z; attempt=2; max=5`.
    private static func attempt(in text: String) -> Int? {
        var rest = text.utf8[...]
        while !rest.isEmpty, !rest.starts(with: "attempt=".utf8) {
            rest = rest.drop { $0 != UInt8(ascii: ";") }.dropFirst().drop { $0 == UInt8(ascii: " ") }
        }
        return leadingNumber(rest.dropFirst(8)).map { $0 == 0 ? CallToken.attemptNumberedZero : $0 }
    }

    /// PHP counts its retries in a header of its own, as `RETRIES/DELAY`. Ruby's default mode does not count, but draws a random
    /// UUID for each call.
    private static func attempt(ofUnnumbered request: HTTPRequest) -> Int? {
        if let text: String = request.header("aws-sdk-retry") { return leadingNumber(text.utf8[...]).map { $0 + 1 } }
        return request.header("user-agent")?.hasBytePrefix("aws-sdk-ruby3/") == true ? 0 : nil
    }

    private static func leadingNumber(_ text: Substring.UTF8View) -> Int? {
        let digits: Substring.UTF8View = text.prefix(6).prefix { $0 &- UInt8(ascii: "0") < 10 }
        return digits.isEmpty ? nil : digits.reduce(0) { 10 * $0 + Int($1 - UInt8(ascii: "0")) }
    }

    /// The token of a call. `target` and `body`, or a hash of the body, say what the call does, and to which resource.
    package func token(
        of call: APICall,
        operation: String,
        target: String,
        body: UnsafeRawBufferPointer,
        digest: any SigV4Digest
    ) -> CallToken {
        var text: [UInt8] = []
        text.reserveCapacity(256)
        func append(_ field: String) {
            var field = field
            field.withUTF8 { text.append(contentsOf: $0) }
            // No header, target or ARN contains a line feed.
            text.append(UInt8(ascii: "\n"))
        }
        func hash() -> UInt128 {
            var words: (UInt128, UInt128) = (0, 0)
            withUnsafeMutableBytes(of: &words) { result in text.withUnsafeBytes { digest.sha256($0, into: result) } }
            return UInt128(littleEndian: words.0)
        }
        append(call.caller.arn)
        append(call.region)
        append(operation)
        if let bytes: [UInt8] = id.opaqueBytes { text += bytes + [UInt8(ascii: "\n")] } else { append(id.value) }
        let key = isKey ? hash() : nil
        append(target)
        text.append(contentsOf: body)
        guard let key else { return CallToken(key: hash(), attempt: attempt) }
        return CallToken(key: key, attempt: 0, request: UInt64(truncatingIfNeeded: hash()))
    }
}
