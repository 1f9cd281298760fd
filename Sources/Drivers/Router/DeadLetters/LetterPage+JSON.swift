import Delivery
import EventModel
import SansIO

extension LetterPage {
    /// The page as the admin API and the signed operations return it.
    package var json: JSONObject { json { _ in true } }

    /// The same for a reader who may see the data of only some letters.
    package func json(showsData: (StoredLetter) -> Bool) -> JSONObject {
        var members: JSONObject = [
            "groups": .array(groups.map { .object($0.json) }), "done": .integer(done), "received": .integer(received),
            "others": .integer(others), "isLast": .bool(isLast),
        ]
        if !letters.isEmpty {
            members["letters"] = .array(letters.map { .object(showsData($0) ? $0.json : $0.summary) })
        }
        members["remoteEnd"] = end.map { .string($0.text) }
        let response: String = waitFailure.map { ", which responds: \($0.message)" } ?? ""
        members["wait"] = wait.map { .string($0 + response) }
        members["cursor"] = cursor.map { .string($0.text) }
        return members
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
        ]
        members["retries"] = retries.map { .integer($0) }
        return members
    }

    fileprivate var json: JSONObject {
        var members = summary
        members["message"] = .string(message)
        members["event"] = event.map { .string(String(decoding: $0, as: UTF8.self)) }
        if event != body { members["payload"] = .string(String(decoding: body, as: UTF8.self)) }
        return members
    }
}
