import EventModel
import SansIO
import ServiceKit
import StorePorts

/// A stretch of events of which some were discarded. The bounds are the events' own times, as a replay takes them.
package struct MissingPeriod: Equatable, Sendable {
    package var from: Timestamp
    /// Later than the time of the last event.
    package var until: Timestamp
    package var count: Int
    /// When the latest of them was discarded, by the wall clock.
    package var discardedAt: Timestamp

    /// The whole second of one event.
    package init(eventAt time: Timestamp, discardedAt: Timestamp) {
        from = Timestamp(milliseconds: time.milliseconds - (time.milliseconds % 1_000 + 1_000) % 1_000)
        until = from + .seconds(1)
        count = 1
        self.discardedAt = discardedAt
    }

    fileprivate init?(_ value: JSONValue) {
        guard let object = value.object, let from = object["from"]?.integer, let until = object["until"]?.integer,
            let count = object["count"]?.integer, let discardedAt = object["discardedAt"]?.integer
        else { return nil }
        self.from = Timestamp(milliseconds: Int64(from))
        self.until = Timestamp(milliseconds: Int64(until))
        self.count = count
        self.discardedAt = Timestamp(milliseconds: Int64(discardedAt))
    }

    /// The form in the store and in responses, with times in milliseconds.
    package var json: JSONValue {
        .object([
            "from": .integer(from.milliseconds), "until": .integer(until.milliseconds), "count": .integer(count),
            "discardedAt": .integer(discardedAt.milliseconds),
        ])
    }

    fileprivate mutating func absorb(_ other: MissingPeriod) {
        from = min(from, other.from)
        until = max(until, other.until)
        count += other.count
        discardedAt = max(discardedAt, other.discardedAt)
    }
}

/// What one account has missed of one rule. The periods are in order, and cover every discarded event.
package struct MissingPeriods: ResourceRecord, Equatable {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("missing-periods")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "records of discarded events"
    /// A full account must not hide its losses.
    package static let replacesResource: Bool = true
    private static let maximumPeriods: Int = 8
    /// Periods that are closer are one.
    private static let minimumDistance: Duration = .seconds(600)

    package var periods: [MissingPeriod] = []

    package init() {}

    package init?(_ object: JSONObject) {
        guard let stored = object["periods"]?.array else { return nil }
        periods = stored.compactMap { MissingPeriod($0) }
        guard periods.count == stored.count else { return nil }
    }

    package var object: JSONObject { ["periods": .array(periods.map { $0.json })] }

    /// Adds a period, and joins the closest ones while they are too close or too many.
    package mutating func add(_ period: MissingPeriod) {
        periods.insert(period, at: periods.firstIndex { period.from < $0.from } ?? periods.count)
        while let index = periods.indices.dropLast().min(by: { distance(after: $0) < distance(after: $1) }),
            distance(after: index) < Self.minimumDistance || periods.count > Self.maximumPeriods
        {
            let next: MissingPeriod = periods.remove(at: index + 1)
            periods[index].absorb(next)
        }
    }

    private func distance(after index: Int) -> Duration { periods[index + 1].from - periods[index].until }
}
