import EventModel
import Foundation
import NodeSettings
import RetainedModel
import SansIO

/// A tail of a retained bus, which goes from its start to the present and then follows the bus.
struct RetainedBusTail: TailSource {
    private static let secondsAtHead: Double = 0.4

    private var calls: SignedCalls
    private var input: JSONObject
    private var firstPage: JSONObject?
    private var isAtHead: Bool = false

    init(_ calls: SignedCalls, bus: String, pattern: String?, from: LogPoint?) {
        self.calls = calls.calling(.inspection)
        input = ["bus": .string(bus)]
        input["pattern"] = pattern.map(JSONValue.string)
        input["from"] = from == .start ? 0 : from?.seconds
    }

    var causesOfLoss: String {
        "they have expired or cannot be read, a policy hides them, or filtering exceeds a limit"
    }

    mutating func begin() throws -> String {
        do { firstPage = try calls.call("TailRetainedBus", input) } catch let failure as SignedCalls.Failure
            where failure.isMissing && input["from"] != nil
        {
            throw AdvisedFailure(failure.description, "--from needs a retained bus: see `busbar bus list`.")
        }
        // A bus that is deleted and created again has other positions.
        input["bus"] = firstPage?["bus"]
        return input["bus"]?.string ?? ""
    }

    mutating func next(wait: Int) throws -> (events: [String], lost: Int) {
        if isAtHead { Thread.sleep(forTimeInterval: Self.secondsAtHead) }
        let page: JSONObject = try firstPage ?? calls.call("TailRetainedBus", input)
        (firstPage, isAtHead) = (nil, page["isAtHead"] != false)
        input["from"] = nil
        input["after"] = page["cursor"]
        return ((page["events"]?.array ?? []).compactMap(\.string), page["lost"]?.integer ?? 0)
    }

    /// The time at which the bus took an event, and then the same as on a classic bus, or the content type and the data.
    func text(_ event: String) -> String {
        let bytes: [UInt8] = Array(event.utf8)
        guard let document = RetainedDocument(bytes[...]) else {
            // A policy hides fields, so there is only an envelope.
            return TailCommand.text(JSONObject(untrusted: bytes)?["Data"]?.text ?? event)
        }
        let time: String = TerminalText.escaped("\((document[.ingestionTime] ?? "-").prefix(19))Z")
        let data: String = String(decoding: document.data, as: UTF8.self)
        guard document.hasEnvelope else {
            return "\(time)  \(ShortText.cut(document[.contentType] ?? "-", to: 60))  \(TailCommand.line(data))"
        }
        return time + TailCommand.text(data).drop { $0 != " " }
    }
}
