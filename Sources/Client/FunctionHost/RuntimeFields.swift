import EventModel
import SansIO

/// What a program gets with an event.
struct RuntimeFields {
    var list: [HTTPField]
    var payload: [UInt8]

    init(_ invocation: JSONObject, id: String, deadline: Timestamp) {
        payload = Array((invocation["Payload"]?.string ?? "{}").utf8)
        // Runtimes expect a trace, also for an event without one.
        let digits = id.filter { $0 != "-" }
        let trace = "Root=1-\(digits.prefix(8))-\(digits.suffix(24));Sampled=0"
        list = [
            HTTPField("content-type", "application/json"),
            HTTPField("lambda-runtime-aws-request-id", id),
            HTTPField("lambda-runtime-deadline-ms", String(deadline.milliseconds)),
            HTTPField("lambda-runtime-invoked-function-arn", invocation["FunctionArn"]?.string ?? ""),
            HTTPField("lambda-runtime-trace-id", Self.plain(invocation["TraceHeader"]?.string) ?? trace),
        ]
        let context = invocation["ClientContext"]?.string.flatMap { Base64.decode(Array($0.utf8).span) }
        if let context = context.flatMap({ Self.plain(String(decoding: $0, as: UTF8.self)) ?? Self.escaped($0) }) {
            list.append(HTTPField("lambda-runtime-client-context", context))
        }
    }

    /// The same JSON on one line and in ASCII; nil if it is not JSON.
    private static func escaped(_ json: [UInt8]) -> String? {
        (try? JSONValue(parsing: json))?.text.utf16.map { unit in
            unit < 0x7F
                ? String(UnicodeScalar(UInt8(unit))) : "\\u" + Hexadecimal.text([UInt8(unit >> 8), UInt8(unit & 0xFF)])
        }.joined()
    }

    /// A text that a header can hold; nil for any other.
    private static func plain(_ text: String?) -> String? {
        text.flatMap { $0.utf8.allSatisfy { (0x20..<0x7F).contains($0) } ? $0 : nil }
    }
}
