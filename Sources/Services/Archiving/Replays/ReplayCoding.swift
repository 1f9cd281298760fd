import Authorization
import EventModel
import Router
import SansIO
import StorePorts

/// Replays as entries of the store.
enum ReplayCoding {
    static func encode(_ replay: Replay) -> [UInt8] {
        let request = replay.request
        var object: JSONObject = [
            "archive": .string(request.archive.arn),
            "number": .integer(replay.archive),
            "from": .integer(request.from.milliseconds),
            "before": .integer(request.before.milliseconds),
            "bus": .string(request.bus.arn),
            "created": .integer(replay.created.milliseconds),
            "seed": .integer(replay.seed),
            "state": .string(replay.state.rawValue),
            "events": .integer(replay.counts.events),
            "refused": .integer(replay.counts.refused),
            "damaged": .integer(replay.counts.damaged),
        ]
        if !request.rules.isEmpty { object["rules"] = .array(request.rules.map(JSONValue.string)) }
        object["description"] = request.description.map(JSONValue.string)
        object["pattern"] = request.pattern.map(JSONValue.string)
        object["rate"] = request.rate.map { .integer($0) }
        object["initiator"] = request.initiator?.json
        object["reason"] = replay.reason.map(JSONValue.string)
        object["refusal"] = replay.counts.refusal.map(JSONValue.string)
        object["ended"] = replay.ended.map { .integer($0.milliseconds) }
        object["lastMinute"] = replay.lastMinute.map { .integer($0) }
        object["cursor"] = replay.cursor.map { .string($0.description) }
        return JSONValue.object(object).bytes
    }

    static func decode(_ bytes: [UInt8]) -> Replay? {
        guard let object = (try? JSONValue(parsing: bytes))?.object, let request = request(object),
            let number = natural(object["number"]), let seed = natural(object["seed"]),
            let created = time(object["created"]),
            let state = object["state"]?.string.flatMap(Replay.State.init(rawValue:))
        else { return nil }
        var replay = Replay(request: request, archive: number, created: created, seed: seed)
        replay.state = state
        replay.reason = object["reason"]?.string
        replay.ended = time(object["ended"])
        replay.lastMinute = object["lastMinute"]?.integer.map(Int64.init)
        replay.cursor = object["cursor"]?.string.flatMap { ArchiveCursor($0) }
        replay.counts.events = object["events"]?.integer ?? 0
        replay.counts.refused = object["refused"]?.integer ?? 0
        replay.counts.damaged = object["damaged"]?.integer ?? 0
        replay.counts.refusal = object["refusal"]?.string
        return replay
    }

    private static func request(_ object: JSONObject) -> ReplayRequest? {
        guard let archive = object["archive"]?.string.flatMap(ArchiveAddress.init(arn:)),
            let from = time(object["from"]), let before = time(object["before"]),
            let bus = object["bus"]?.string.flatMap(BusAddress.init(arn:))
        else { return nil }
        var request = ReplayRequest(archive: archive, from: from, before: before, bus: bus)
        request.rules = (object["rules"]?.array ?? []).compactMap(\.string)
        request.description = object["description"]?.string
        request.pattern = object["pattern"]?.string
        request.rate = object["rate"]?.integer
        if let stored = object["initiator"] {
            guard let initiator = Initiator(json: stored) else { return nil }
            request.initiator = initiator
        }
        return request
    }

    private static func time(_ value: JSONValue?) -> Timestamp? {
        value?.integer.map { Timestamp(milliseconds: Int64($0)) }
    }

    /// A number that can be too large for an `Int`.
    private static func natural(_ value: JSONValue?) -> UInt64? {
        guard case .number(let lexeme)? = value else { return nil }
        return UInt64(lexeme)
    }
}
