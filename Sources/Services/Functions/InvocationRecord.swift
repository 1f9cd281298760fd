import Accounting
import EventModel
import Router
import SansIO

/// An asynchronous invocation that has ended, and what its destinations get of it (spec: functions §4).
struct InvocationRecord {
    enum Condition: String {
        case success = "Success"
        case retriesExhausted = "RetriesExhausted"
        case eventAgeExceeded = "EventAgeExceeded"
    }

    /// What queues, buses and functions take at most, less the other fields of a record.
    private static let maximumPayloadBytes: Int = (1 << 20) - 4_096
    private static let maximumMessageBytes: Int = 1_024

    let invocation: Invocation
    let condition: Condition
    let invokeCount: Int
    /// The version that has run.
    let version: String
    /// The function's response or its error; nil if the last attempt has not run it.
    let response: [UInt8]?
    /// Why it has failed; empty after a success.
    var message: String = ""

    /// The delivery for one destination. Its hops are the qualifier or an empty text, and for a dead letter the values of its
    /// attributes, which ``attributes(in:)`` reads. The last one is the ``SourceKey``, if there is one.
    func entry(_ kind: ResultKind, now: Timestamp, work: WorkBudget) -> InvocationQueues.Entry {
        var hops: [String] = [invocation.function.qualifier ?? ""]
        if kind == .deadLetter {
            let text: String = String(decoding: message.utf8.prefix(Self.maximumMessageBytes), as: UTF8.self)
            // Lambda's statuses for an error of the function, and for one that could not run.
            hops += [response == nil ? "429" : "200", text, invocation.requestID]
        }
        if let key = invocation.sourceKey { hops.append(key.hop) }
        let body: [UInt8] = kind == .deadLetter ? Array(invocation.payload) : json(now: now)
        work.charge(body.count / 4)
        let event: StoredEvent = StoredEvent(hops: hops, traceHeader: invocation.traceHeader, envelope: body)
        return InvocationQueues.Entry(targetID: kind.rawValue, event: event)
    }

    /// The message attributes of a dead letter.
    static func attributes(in hops: [String]) -> [(name: String, value: String)] {
        zip(["ErrorCode", "ErrorMessage", "RequestID"], hops.dropFirst()).map { (name: $0, value: $1) }
    }

    private func json(now: Timestamp) -> [UInt8] {
        let reference: FunctionReference = invocation.function
        let request: JSONObject = [
            "requestId": .string(invocation.requestID),
            "functionArn": .string("\(reference.function.arn):\(reference.qualifier ?? FunctionVersion.latest)"),
            "condition": .string(condition.rawValue), "approximateInvokeCount": .integer(invokeCount),
        ]
        let head: JSONObject = [
            "version": "1.0", "timestamp": .string(CivilTime(now).iso8601Milliseconds),
            "requestContext": .object(request),
        ]
        var bytes: [UInt8] = Array(JSONValue.object(head).bytes.dropLast())
        bytes += #","requestPayload":"#.utf8
        bytes += Self.embedded(Array(invocation.payload))
        if let response {
            let text: [UInt8]? = response.count <= Self.maximumPayloadBytes ? Self.embedded(response) : nil
            let fitting: [UInt8]? = text.flatMap { bytes.count + $0.count <= Self.maximumPayloadBytes ? $0 : nil }
            var context: JSONObject = ["statusCode": 200, "executedVersion": .string(version)]
            if condition != .success { context["functionError"] = "Unhandled" }
            if fitting == nil { context["omittedPayloadBytes"] = .integer(response.count) }
            bytes += #","responseContext":"#.utf8
            bytes += JSONValue.object(context).bytes
            bytes += #","responsePayload":"#.utf8
            bytes += fitting ?? Self.embedded([])
        }
        return bytes + [UInt8(ascii: "}")]
    }

    /// JSON stays as it is, and any other payload becomes a string.
    private static func embedded(_ payload: [UInt8]) -> [UInt8] {
        guard !payload.isEmpty else { return JSONValue.null.bytes }
        guard JSONReader.firstError(in: payload) != nil else { return payload }
        return JSONValue.string(String(decoding: payload, as: UTF8.self)).bytes
    }
}
