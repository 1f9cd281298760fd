import EventModel
import SansIO
import ServiceKit
import StorePorts

/// The present and earlier suspensions of an account (decision 84). Its data does not age during them. Times are steady.
struct SuspensionRecord: ResourceRecord, Equatable {
    struct Period: Equatable {
        var start: Timestamp
        var end: Timestamp
    }

    struct Current: Equatable {
        var reason: String
        var start: Timestamp
    }

    static let kind: ResourceKey.Kind = ResourceKey.Kind("suspension")
    static let restoration: Restoration = .staysLatestUnlessPurged
    static let pluralName: String = "records of suspensions"
    /// An account cannot escape a suspension by filling its memory.
    static let replacesResource: Bool = true
    static let maximumPeriods: Int = 32

    /// Nil once the account is resumed.
    var current: Current?
    /// The oldest first.
    private(set) var earlier: [Period] = []

    var object: JSONObject {
        let periods: [JSONValue] = earlier.map {
            .array([.integer($0.start.milliseconds), .integer($0.end.milliseconds)])
        }
        var object: JSONObject = ["earlier": .array(periods)]
        if let current {
            object["reason"] = .string(current.reason)
            object["since"] = .integer(current.start.milliseconds)
        }
        return object
    }

    /// Ends the present suspension. Beyond the limit, the oldest period is added to the next one, which only keeps data longer.
    mutating func resume(at now: Timestamp) {
        guard let start = current?.start else { preconditionFailure("only a suspended account is resumed") }
        current = nil
        earlier.append(Period(start: start, end: max(start, now)))
        guard earlier.count > Self.maximumPeriods else { return }
        let oldest: Period = earlier.removeFirst()
        earlier[0].start = earlier[0].start + (oldest.start - oldest.end)
    }

    /// The age at which data has spent `limit` outside of suspensions.
    func extending(_ limit: Duration, at now: Timestamp) -> Duration {
        var cursor: Timestamp = min(current?.start ?? now, now)
        var left: Duration = limit
        for period in earlier.reversed() {
            let active: Duration = cursor - min(period.end, cursor)
            guard active < left else { break }
            left -= active
            cursor = min(period.start, cursor)
        }
        return (now - cursor) + left
    }

    /// The record by the clock of another cell.
    func later(by offset: Duration) -> SuspensionRecord {
        var record: SuspensionRecord = self
        record.current = current.map { Current(reason: $0.reason, start: $0.start + offset) }
        record.earlier = earlier.map { Period(start: $0.start + offset, end: $0.end + offset) }
        return record
    }
}

/// The row of a suspension, for a store that no node runs.
extension Suspension {
    package static func key(of account: AccountID) -> String {
        ResourceKey(SuspensionRecord.kind, region: ResourceKey.global, account: account, name: "account").text
    }

    /// The account's record with this suspension; nil if the account is suspended already.
    package func row(replacing former: JSONObject?) -> [UInt8]? {
        assert(Self.isValid(reason: reason), "the row must be readable")
        // An unreadable record counts as a suspension.
        guard var record = former.map(SuspensionRecord.init) ?? SuspensionRecord(), record.current == nil else {
            return nil
        }
        record.current = SuspensionRecord.Current(reason: reason, start: since)
        return JSONValue.object(record.object).bytes
    }
}

extension SuspensionRecord {
    init?(_ object: JSONObject) {
        guard let periods = object["earlier"]?.array, periods.count <= Self.maximumPeriods else { return nil }
        self.init()
        for period in periods {
            guard let times = period.array, times.count == 2, let start = Self.time(times[0]),
                let end = Self.time(times[1]), start <= end
            else { return nil }
            earlier.append(Period(start: start, end: end))
        }
        guard object["reason"] != nil || object["since"] != nil else { return }
        guard let reason = object["reason"]?.string, Suspension.isValid(reason: reason),
            let start = object["since"].flatMap(Self.time)
        else { return nil }
        current = Current(reason: reason, start: start)
    }

    /// Another cell may have written the number, so it must leave room for arithmetic.
    private static func time(_ value: JSONValue) -> Timestamp? {
        guard let number = value.integer, number.magnitude < 1 << 52 else { return nil }
        return Timestamp(milliseconds: Int64(number))
    }
}
