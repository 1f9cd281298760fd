import EventModel
import SansIO

/// The failure that a runtime reports in trailers, after it has begun to post a response (spec: control §17.7).
enum RuntimeFailure {
    private static let typeField: String = "lambda-runtime-function-error-type"
    private static let bodyField: String = "lambda-runtime-function-error-body"
    static let trailers: Set<String> = [typeField, bodyField]

    /// The error as JSON; nil if the request reports none. Runtimes may send the fields empty after a success.
    static func document(in request: HTTPRequest) -> String? {
        let value = { (name: String) in request.headers.last { $0.name == name && !$0.value.isEmpty }?.value }
        let (type, body) = (value(typeField), value(bodyField))
        guard type != nil || body != nil else { return nil }
        let raw = Array((body ?? "").utf8)
        let bytes = Base64.decode(raw.span) ?? raw
        let message: JSONObject = ["errorMessage": .string(String(decoding: bytes, as: UTF8.self))]
        var error = (try? JSONValue(parsing: bytes))?.object ?? message
        if error["errorType"] == nil { error["errorType"] = .string(type ?? "Runtime.Unknown") }
        return JSONValue.object(error).text
    }
}
