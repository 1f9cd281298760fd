import Delivery
import EventModel
import Router
import SansIO

// The form in the store, and in the reports to subscribers. Readers skip unknown fields.

extension JSONValue {
    static func time(_ time: Timestamp) -> JSONValue { .integer(time.milliseconds) }

    /// Another cell may have written the value, so it is kept far from the limits of arithmetic.
    var time: Timestamp? { integer.map { Timestamp(milliseconds: Int64(min(max(0, $0), 1 << 46))) } }
    var tally: UInt64? { integer.map { UInt64(min(max(0, $0), 1 << 46)) } }
}

extension Outage {
    fileprivate init?(_ object: JSONObject) {
        guard let since = object["since"]?.time, let code = object["code"]?.string,
            let text = object["message"]?.string, let failedAt = object["failedAt"]?.time
        else { return nil }
        var failure: DeliveryFailure = DeliveryFailure(code: code, message: "", isRetryable: true)
        failure.message = object["mayQuote"]?.bool == false ? QuotingText(plain: text) : QuotingText(text, code: code)
        self.init(failure, at: failedAt)
        self.since = since
        failures = object["failures"]?.tally ?? 0
        isOver = object["isOver"]?.bool == true
        isLasting = object["isLasting"]?.bool == true
        concernsEvents = object["concernsEvents"]?.bool == true
        hasFailedBatch = object["hasFailedBatch"]?.bool == true
        role = object["role"]?.string
        isPaused = object["isPaused"]?.bool == true
    }

    fileprivate var object: JSONObject {
        var object: JSONObject = [
            "since": .time(since), "code": .string(code), "message": .string(message.exposed(for: .record)),
            "mayQuote": .bool(message.mayQuote), "failedAt": .time(failedAt), "failures": .integer(failures),
            "isOver": .bool(isOver), "isLasting": .bool(isLasting), "concernsEvents": .bool(concernsEvents),
            "hasFailedBatch": .bool(hasFailedBatch),
        ]
        object["role"] = role.map(JSONValue.string)
        if isPaused { object["isPaused"] = true }
        return object
    }
}

extension LetterTally {
    fileprivate init?(_ value: JSONValue) {
        guard let object = value.object, let queue = object["queue"]?.string, let count = object["count"]?.tally,
            let oldest = object["oldest"]?.time
        else { return nil }
        self.init(queue: queue, count: count, oldest: oldest, expires: object["expires"]?.time)
    }

    var json: JSONValue {
        var object: JSONObject = ["queue": .string(queue), "count": .integer(count), "oldest": .time(oldest)]
        object["expires"] = expires.map(JSONValue.time)
        return .object(object)
    }
}

extension EventHeading {
    fileprivate init?(stored object: JSONObject) {
        guard let id = object["id"]?.string, let source = object["source"]?.string,
            let detailType = object["detailType"]?.string
        else { return nil }
        self.init(id: id, source: source, detailType: detailType)
    }

    var json: JSONValue { .object(["id": .string(id), "source": .string(source), "detailType": .string(detailType)]) }
}

extension TargetCondition {
    init?(_ object: JSONObject) {
        guard let target = object["target"]?.string else { return nil }
        self.init(target: target)
        outage = object["outage"]?.object.flatMap { Outage($0) }
        hasRecovered = object["hasRecovered"]?.bool == true
        waiting = object["waiting"]?.tally ?? 0
        letters = object["letters"]?.array?.compactMap { LetterTally($0) } ?? []
        keptAt = object["keptAt"]?.time
        uncountedQueue = object["uncountedQueue"]?.string
        discarded = object["discarded"]?.tally ?? 0
        discardedAt = object["discardedAt"]?.time
        sample = object["sample"]?.object.flatMap { EventHeading(stored: $0) }
        schedule = object["schedule"]?.string
        brokenFields = [BrokenField](stored: object["brokenFields"])
        unattendedQueue = object["unattendedQueue"]?.string
        heldFrom = object["heldFrom"]?.time
    }

    var object: JSONObject {
        var object: JSONObject = ["target": .string(target)]
        object["outage"] = outage.map { .object($0.object) }
        if hasRecovered { object["hasRecovered"] = .bool(true) }
        if waiting > 0 { object["waiting"] = .integer(waiting) }
        if !letters.isEmpty { object["letters"] = .array(letters.map { $0.json }) }
        object["keptAt"] = keptAt.map(JSONValue.time)
        object["uncountedQueue"] = uncountedQueue.map(JSONValue.string)
        if discarded > 0 { object["discarded"] = .integer(discarded) }
        object["discardedAt"] = discardedAt.map(JSONValue.time)
        object["sample"] = sample?.json
        object["schedule"] = schedule.map(JSONValue.string)
        object["brokenFields"] = brokenFields.stored
        object["unattendedQueue"] = unattendedQueue.map(JSONValue.string)
        object["heldFrom"] = heldFrom.map(JSONValue.time)
        return object
    }
}
