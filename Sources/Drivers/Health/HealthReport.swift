import Delivery
import EventModel
import Router
import SansIO

/// What the cell of a bus tells a subscriber about its target. The subscriber's cell keeps it as a record of its own.
struct HealthReport {
    static let method: String = "events.reportHealth"

    let rule: String
    let id: String
    let time: Timestamp
    let condition: TargetCondition

    private static let maximumBytes: Int = 16 << 10

    var bytes: [UInt8] {
        let object: JSONObject = [
            "rule": .string(rule), "id": .string(id), "time": .time(time),
            "condition": .object(condition.object),
        ]
        return JSONValue.object(object).bytes
    }
}

extension HealthReport {
    init?(untrusted bytes: [UInt8]) {
        guard bytes.count <= Self.maximumBytes, let object = JSONObject(untrusted: bytes),
            let rule = object["rule"]?.string, let id = object["id"]?.string, id.utf8.count <= 64,
            let time = object["time"]?.time,
            let condition = object["condition"]?.object.flatMap({ TargetCondition($0) })
        else { return nil }
        self.init(rule: rule, id: id, time: time, condition: condition.forSubscriber(of: rule))
    }
}

extension TargetCondition {
    /// The condition without the owner's queues, and without anything of an event, to which the subscriber may have no right.
    func forSubscriber(of rule: String) -> TargetCondition {
        var shown: TargetCondition = self
        shown.sample = nil
        shown.schedule = nil
        shown.unattendedQueue = nil
        shown.heldFrom = nil
        shown.outage?.message = QuotingText(plain: outage?.message.withoutQuotes ?? "")
        shown.letters = []
        if let oldest = letters.map({ $0.oldest }).min() {
            let expires: Timestamp? = letters.compactMap { $0.expires }.min()
            shown.set(LetterTally(queue: rule, count: letterCount, oldest: oldest, expires: expires))
        }
        return shown
    }

    /// Only that the target fails, for a subscriber who may no longer learn how many events the bus has.
    var withoutTraffic: TargetCondition {
        var shown: TargetCondition = TargetCondition(target: target)
        shown.outage = outage
        shown.outage?.failures = 1
        shown.outage?.failedAt = outage?.since ?? .zero
        return shown
    }
}
