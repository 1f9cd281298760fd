import Delivery
import EventModel
import Router
import SansIO
import StorePorts

/// Events of one archive that are written together.
final class ArchiveBatch {
    let archive: UInt64
    private(set) var events: [ArchivedEvent] = []
    private(set) var settling: [DeliveryRef] = []
    private(set) var finishing: [ParkedRef] = []
    private(set) var bytes = 0
    /// Those of the events that the archive may have already.
    private(set) var repeated = RepeatedEvents()
    /// How often the store has refused the events because of damage.
    var damages = 0
    /// When the first event was accepted.
    private(set) var begin = Timestamp.distantFuture
    /// Receive what became of the attempts that the delivery driver still counts.
    var reports: [(DeliveryOutcome) -> Void] = []
    /// The time in the last event, as its member and the quotation mark before it, and where that was. Most events of a batch have
    /// the same at the same place.
    private var last = (member: [UInt8](), place: 0, time: Timestamp.zero)

    private let clock: any ClockPort

    init(_ archive: UInt64, clock: any ClockPort) {
        self.archive = archive
        self.clock = clock
    }

    /// Adds events that are in the intake journal; false if one of them cannot be read.
    func add(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>, of target: UInt64) -> Bool {
        // With one copy of all envelopes, the memory of each event is free as soon as the event is delivered. The next events come
        // there while the processor still has it in its cache.
        var envelopes: [UInt8] = []
        envelopes.reserveCapacity(records.reduce(0) { $0 + $1.event.count })
        var ranges: [Range<Int>] = []
        ranges.reserveCapacity(records.count)
        for record in records {
            guard let head = StoredEvent.Head(of: record.event) else { return false }
            let start = envelopes.count
            envelopes.append(contentsOf: record.event[head.end...])
            ranges.append(start..<envelopes.count)
        }
        for ((record, sequence), range) in zip(zip(records, sequences), ranges) {
            add(envelopes, range, acceptedAt: record.acceptedAt)
            settling.append(DeliveryRef(event: sequence, target: target))
        }
        return true
    }

    /// Adds the event of an attempt; false if it cannot be read.
    func add(_ attempt: DeliveryAttempt) -> Bool {
        guard let head = StoredEvent.Head(of: attempt.event) else { return false }
        add(attempt.event, head.end..<attempt.event.count, acceptedAt: attempt.acceptedAt)
        switch attempt.source {
        case .intake:
            settling.append(attempt.ref)
            if attempt.mayRepeat, let event = events.last {
                repeated.add(event, attempt.ref, acceptedAt: attempt.acceptedAt)
            }
        case .parked(let parked): finishing.append(parked)
        case .unstored, .log: break
        }
        return true
    }

    /// Adds the event whose envelope is in a range of `text`.
    private func add(_ text: [UInt8], _ range: Range<Int>, acceptedAt: Timestamp) {
        let time = time(of: text, from: range.lowerBound) ?? clock.wallTime(of: acceptedAt)
        events.append(ArchivedEvent(time: time, bytes: text, in: range))
        bytes += range.count
        begin = min(begin, acceptedAt)
    }

    /// Notes that the archive may have all events, because a write that has failed may have taken effect.
    func doubt() {
        guard let first = (settling + finishing.map(\.ref)).min() else { return }
        for event in events { repeated.add(event, first, acceptedAt: begin) }
    }

    /// Takes in what was read of the archive, and drops the events that are there.
    func take(_ page: ArchivePage) {
        let known = repeated.take(page)
        if !known.isEmpty { events.removeAll { known.contains($0.envelope) } }
    }

    /// The time that an event has as its member.
    private func time(of event: [UInt8], from start: Int) -> Timestamp? {
        if hasLastTime(event, from: start) { return last.time }
        var found: JSONToken?
        EnvelopeMember.visitTexts(of: event, from: start) { member, value in
            if member == .time { found = value }
            return found == nil
        }
        guard let range = found?.range else { return nil }
        let text = Array(event[range])
        guard let time = Timestamp(rfc3339: text[...]) else { return nil }
        last = (Array(#""time":""#.utf8) + text + [UInt8(ascii: "\"")], range.lowerBound - 8 - start, time)
        return time
    }

    /// Whether an event has the same time as the last one at the same place, which is quicker than reading its members.
    private func hasLastTime(_ event: [UInt8], from start: Int) -> Bool {
        let place = start + last.place
        let end = place + last.member.count
        guard last.place > 0, end <= event.count else { return false }
        return event.withUnsafeBufferPointer { bytes in
            // A member with this name may be in another object, too. The processor compares many bytes at once if the loop does not
            // end early.
            var braces: UInt8 = 0
            for index in (start + 1)..<place { braces |= bytes[index] == UInt8(ascii: "{") ? 1 : 0 }
            guard braces == 0 else { return false }
            return last.member.withUnsafeBufferPointer { member in
                for index in 0..<member.count where bytes[place + index] != member[index] { return false }
                return true
            }
        }
    }
}
