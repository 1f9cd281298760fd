import Delivery
import EventModel
import Queues
import SansIO
import StorePorts

extension LetterPage {
    /// The page as the admin API and the signed operations return it.
    package func json(for viewer: PayloadViewer) -> JSONObject {
        var members: JSONObject = [
            "groups": .array(groups.map { .object($0.json) }), "done": .integer(done), "received": .integer(received),
            "others": .integer(others), "isLast": .bool(isLast),
        ]
        if !letters.isEmpty {
            members["letters"] = .array(
                letters.map { .object(!viewer.seesAll(of: $0) ? $0.summary : isExport ? $0.exported : $0.json) }
            )
        }
        if !found.isEmpty { members["found"] = .array(found.map(JSONValue.string)) }
        if withheld > 0 { members["withheld"] = .integer(withheld) }
        members["remoteEnd"] = end.map { .string($0.text) }
        let origin: PayloadViewer.Origin = waitBus.map { .delivery($0) } ?? .anyBus
        let response: String = waitFailure.map { ", which responds: \(viewer.show($0.message, from: origin))" } ?? ""
        members["wait"] = wait.map { .string($0 + response) }
        members["cursor"] = cursor.map { .string($0.text) }
        return members
    }
}

extension PayloadViewer {
    /// Whether no policy hides a field of a letter. A pipe can invoke a function with the events of any bus.
    package func seesAll(of letter: StoredLetter) -> Bool {
        letter.kind == .schedule || letter.kind == .message || seesEvents(of: letter.bus)
    }
}

extension LetterGroup {
    fileprivate var json: JSONObject {
        var members: JSONObject = [
            "reason": .string(reason), "target": .string(target), "rule": .string(rule), "count": .integer(count),
            "oldest": .integer(oldest.milliseconds),
        ]
        members["obstacle"] = obstacle.map(JSONValue.string)
        return members
    }
}

extension StoredLetter {
    /// What contains nothing of the event. The target's error can quote it.
    fileprivate var summary: JSONObject {
        var members: JSONObject = [
            "time": .string(CivilTime(sentAt).iso8601), "reason": .string(code), "rule": .string(rule),
            "target": .string(target), "isReceived": .bool(isReceived), "message": "Hidden by a policy.",
            "id": .string(content.id.description),
        ]
        members["retries"] = retries.map { .integer($0) }
        return members
    }

    fileprivate var exported: JSONObject {
        var members: JSONObject = json
        members["time"] = .string(CivilTime(sentAt).iso8601Milliseconds)
        members["traceHeader"] = content.traceHeader.map(JSONValue.string)
        if String(validating: body, as: UTF8.self) == nil { members["payloadBase64"] = .string(Base64.encode(body)) }
        members["accepted"] = kept.map { .string(CivilTime($0.acceptedAt).iso8601Milliseconds) }
        if let kept, kind == .rule {
            members["targetId"] = .string(kept.targetID)
            members["hops"] = .array(kept.event.hops.map(JSONValue.string))
        }
        var attributes: JSONObject = [:]
        for name in content.attributes.map(\.name) { attributes[name] = attribute(name).map(JSONValue.string) }
        members["attributes"] = .object(attributes)
        if kind == .message {
            members["messageGroup"] = content.groupID.map(JSONValue.string)
            members["messageAttributes"] = .object(messageAttributes)
        }
        return members
    }

    fileprivate var json: JSONObject {
        var members = summary
        members["message"] = .string(message.exposed(for: .viewer))
        members["deadLetterQueueError"] = attribute("DEAD_LETTER_QUEUE_ERROR").map(JSONValue.string)
        if let heading {
            members["eventId"] = .string(heading.id)
            members["source"] = .string(heading.source)
            members["detailType"] = .string(heading.detailType)
        }
        members["event"] = event.map { .string(String(decoding: $0, as: UTF8.self)) }
        if event != body { members["payload"] = .string(String(decoding: body, as: UTF8.self)) }
        return members
    }
}
