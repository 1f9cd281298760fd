import EventModel
import SansIO
import Scheduler

/// An occurrence of a schedule as the store has it until its target has the payload.
///
/// It has the form of a ``StoredEvent``. What an event has as hops is here the schedule's ARN, the time in milliseconds, the
/// occurrence's id and the seconds of its delay. Instead of an envelope there is the payload, with its context attributes.
package struct StoredOccurrence: Equatable {
    /// The ARN of the schedule.
    package var schedule: String
    /// The time that the expression gives.
    var time: Timestamp
    /// The occurrence's id.
    package var id: String
    /// How many seconds too late the occurrence came; 0 if it was on time.
    package var delay: Int

    package init(_ occurrence: Occurrence) {
        schedule = occurrence.address.arn
        time = occurrence.time
        id = occurrence.id
        delay = occurrence.lateBy
    }

    /// Reads the data before a payload; nil if it is not that of an occurrence.
    package init?(_ head: StoredEvent.Head) {
        guard head.hops.count == 4, let time = Int64(head.hops[1]), let delay = Int(head.hops[3]) else { return nil }
        (schedule, id) = (head.hops[0], head.hops[2])
        self.time = Timestamp(milliseconds: time)
        self.delay = delay
    }

    /// The bytes for the store.
    package func encoded(payload: [UInt8]) -> [UInt8] {
        let hops = [schedule, String(time.milliseconds), id, String(delay)]
        return StoredEvent(hops: hops, envelope: payload).encoded
    }

    /// The time as texts show it.
    package var timeText: String { CivilTime(time).iso8601 }

    /// The payload with its context attributes replaced (spec: patterns §8.6).
    ///
    /// - Parameters:
    ///   - payload: the payload as stored.
    ///   - attempt: the number of the attempt, from 1.
    /// - Returns: what the target gets.
    package func fill(_ payload: ArraySlice<UInt8>, attempt: UInt32) -> ArraySlice<UInt8> {
        Self.replaceAttributes(in: payload) { value(of: $0, attempt) }
    }

    /// The payload with a digit in the place of each context attribute, which can stand inside and outside of JSON strings.
    package static func example(_ payload: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        replaceAttributes(in: payload) { _ in "1" }
    }

    private static func replaceAttributes(
        in payload: ArraySlice<UInt8>,
        by value: (Attribute) -> String
    ) -> ArraySlice<UInt8> {
        var filled: [UInt8] = []
        var copied = payload.startIndex
        var position = copied
        while let opening = payload[position...].firstIndex(of: UInt8(ascii: "<")) {
            position = opening + 1
            let rest = payload[opening...]
            guard let attribute = Attribute.allCases.first(where: { rest.starts(with: $0.rawValue.utf8) }) else {
                continue
            }
            filled.append(contentsOf: payload[copied..<opening])
            filled.append(contentsOf: value(attribute).utf8)
            position = opening + attribute.rawValue.utf8.count
            copied = position
        }
        guard copied > payload.startIndex else { return payload }
        filled.append(contentsOf: payload[copied...])
        return filled[...]
    }

    /// A context attribute in an `Input`.
    private enum Attribute: String, CaseIterable {
        case schedule = "<aws.scheduler.schedule-arn>"
        case time = "<aws.scheduler.scheduled-time>"
        case id = "<aws.scheduler.execution-id>"
        case attempt = "<aws.scheduler.attempt-number>"
        /// Busbar's own.
        case delay = "<busbar.scheduler.late-by-seconds>"
    }

    private func value(of attribute: Attribute, _ attempt: UInt32) -> String {
        switch attribute {
        case .schedule: schedule
        case .time: timeText
        case .id: id
        case .attempt: String(attempt)
        case .delay: String(delay)
        }
    }
}

extension Occurrence {
    /// How many seconds too late the occurrence comes; 0 if it is on time.
    var lateBy: Int { delay.map { max(1, Int($0.milliseconds / 1_000)) } ?? 0 }

    /// The id of the event that the occurrence makes.
    package var eventID: String { OccurrenceID.eventID(of: id) }

    /// What an event of the occurrence has as its detail: nothing, or how late it is.
    private var detail: JSONObject { delay == nil ? [:] : ["late-by-seconds": .integer(lateBy)] }

    /// The event of a scheduled rule, after what the store has before it (spec: patterns §8.4).
    package func event(after head: [UInt8], standingFor gap: ScheduleGap? = nil) -> [UInt8] {
        var detail: JSONObject = detail
        detail["missed"] = gap.map { gap in
            let (from, until) = (CivilTime(gap.first).iso8601, CivilTime(gap.last).iso8601)
            return .object(["from": .string(from), "until": .string(until), "count": .integer(gap.count)])
        }
        let envelope = EventEnvelope(
            id: eventID,
            detailType: "Scheduled Event",
            source: "aws.events",
            account: address.account,
            time: time,
            region: address.region,
            resources: [address.arn]
        )
        return (try? envelope.bytes(detail: JSONValue.object(detail).bytes, after: head)) ?? head
    }

    /// The payload for the schedule's target, with the context attributes: `Input`, or a document like the event of a rule
    /// (spec: patterns §8.6).
    package func payload(input: String?) -> [UInt8] {
        if let input { return Array(input.utf8) }
        let document: JSONObject = [
            "version": "0", "id": .string(eventID), "detail-type": "Scheduled Event", "source": "aws.scheduler",
            "account": .string("\(address.account)"), "time": .string(CivilTime(time).iso8601),
            "region": .string(address.region), "resources": .array([.string(address.arn)]),
            "detail": .string(JSONValue.object(detail).text),
        ]
        return JSONValue.object(document).bytes
    }
}

/// The way between the id of an occurrence and that of its event. It leads back too: the event in an intake record tells after a
/// crash which occurrence it is.
package enum OccurrenceID {
    /// The id of the event. Other texts than 16 lower-case letters and digits get an id that leads nowhere.
    package static func eventID(of occurrence: String) -> String {
        let characters = Array(occurrence.utf8)
        guard characters.count == 16, let front = number(characters[..<8]), let rear = number(characters[8...]) else {
            var generator = SeededGenerator(seed: Fingerprint.of(characters))
            return EventID.make(using: &generator)
        }
        // Each half has 42 bits. Further bits of a fingerprint show that the event belongs to an occurrence.
        let check = Fingerprint.of(characters)
        let high = front << 22 | (check & 0x3F) << 16 | 0x4000 | check >> 6 & 0xFFF
        let low = 0x8000_0000_0000_0000 | rear << 20 | check >> 18 & 0xF_FFFF
        return EventID.text(high: high, low: low)
    }

    /// The id of the occurrence that an event belongs to; nil for any other event.
    package static func occurrence(ofEvent id: some Sequence<UInt8>) -> String? {
        let digits = id.filter { $0 != UInt8(ascii: "-") }
        guard digits.count == 32, let high = hexadecimal(digits[..<16]), let low = hexadecimal(digits[16...]) else {
            return nil
        }
        let occurrence = text(high >> 22) + text(low >> 20 & 0x3FF_FFFF_FFFF)
        return eventID(of: occurrence).utf8.elementsEqual(id) ? occurrence : nil
    }

    private static let digits = Array("0123456789abcdefghijklmnopqrstuvwxyz".utf8)

    /// The number that digits to the base 36 write.
    private static func number(_ characters: ArraySlice<UInt8>) -> UInt64? {
        characters.reduce(0) { number, character in
            guard let number, let digit = digits.firstIndex(of: character) else { return nil }
            return number * 36 + UInt64(digit)
        }
    }

    private static func text(_ number: UInt64) -> String {
        var rest = number
        var characters: [UInt8] = []
        for _ in 0..<8 {
            characters.append(digits[Int(rest % 36)])
            rest /= 36
        }
        return String(decoding: characters.reversed(), as: UTF8.self)
    }

    private static func hexadecimal(_ digits: ArraySlice<UInt8>) -> UInt64? {
        UInt64(String(decoding: digits, as: UTF8.self), radix: 16)
    }
}
