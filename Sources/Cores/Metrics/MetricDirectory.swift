import EventModel
import SansIO

/// The subjects of an account that had figures on a day, as a row. The place of a subject in the row is its number on this day.
///
/// The number of subjects is limited. Those that come later that day have no figures of their own, but the sums include them.
public struct MetricDirectory: Sendable {
    /// A subject with what is known of it.
    public struct Entry: Equatable, Sendable {
        /// The subject.
        public var subject: MetricSubject
        /// A bit for each metric of its family that had values.
        var metrics: UInt32
        /// The last hour of the day in which it had values.
        public var lastHour: Int

        /// Whether a metric had values.
        public func has(_ metric: Metric) -> Bool {
            metric.subjects.contains(subject.kind) && metrics & 1 << UInt32(metric.slot) != 0
        }

        /// Adds the metrics that the subject had on another day.
        public mutating func join(_ other: Entry) { metrics |= other.metrics }
    }

    /// The most subjects of an account on a day. Sums may use as many places again.
    public static let limit = 1_000
    private static let version: UInt8 = 1

    /// The subjects, by their numbers.
    public private(set) var entries: [Entry] = []
    /// Whether the row must be written again.
    public private(set) var isChanged = false
    private var numbers: [MetricSubject: Int] = [:]

    /// Creates an empty directory.
    public init() {}

    /// Reads a row; nil stands for none. A row of a later version counts as empty, and nil tells that it must stay as it is.
    public init?(_ row: [UInt8]?, of account: AccountID) {
        guard let row else { return }
        var reader = ByteReader(row)
        guard reader.byte() == Self.version else { return nil }
        while reader.remaining > 0 {
            guard let kind = reader.byte().flatMap(MetricSubject.Kind.init), let region = reader.text(),
                let bus = reader.text(), let name = reader.text(), let metrics = reader.compact(),
                let hour = reader.byte()
            else { return nil }
            let subject = MetricSubject(kind, account: account, region: region, name: name, bus: bus).restored
            numbers[subject] = entries.count
            entries.append(Entry(subject: subject, metrics: UInt32(truncatingIfNeeded: metrics), lastHour: Int(hour)))
        }
    }

    /// The number of a subject, if it has one.
    public func number(of subject: MetricSubject) -> Int? { numbers[subject] }

    /// The number of a subject that has values in an hour; nil if there is no room for it.
    public mutating func number(of entry: MetricFigures.Entry, hour: Int) -> Int? {
        let metrics = entry.values.keys.reduce(UInt32(0)) { $0 | 1 << UInt32($1.slot) }
        if let number = numbers[entry.subject] {
            guard entries[number].lastHour != hour || entries[number].metrics | metrics != entries[number].metrics
            else { return number }
            entries[number].metrics |= metrics
            entries[number].lastHour = hour
            isChanged = true
            return number
        }
        guard entries.count < (entry.subject.isSum ? 2 * Self.limit : Self.limit) else { return nil }
        numbers[entry.subject] = entries.count
        entries.append(Entry(subject: entry.subject, metrics: metrics, lastHour: hour))
        isChanged = true
        return entries.count - 1
    }

    /// The row.
    public var encoded: [UInt8] {
        var row = [Self.version]
        for entry in entries {
            let subject = entry.subject.stored
            row.append(subject.kind.rawValue)
            for text in [subject.region, subject.bus, subject.name] { row.append(text: text) }
            row.append(compact: UInt64(entry.metrics))
            row.append(UInt8(truncatingIfNeeded: entry.lastHour))
        }
        return row
    }
}

/// The kinds after `scheduleGroup` are stored as queues with the name `KIND/NAME` or `KIND/BUS/NAME`, which no queue has.
extension MetricSubject {
    fileprivate var stored: MetricSubject {
        guard kind.rawValue > Kind.scheduleGroup.rawValue else { return self }
        let path: String = kind.isOnRetainedBus ? "\(bus)/\(name)" : name
        return MetricSubject(.queue, account: account, region: region, name: "\(kind.rawValue)/\(path)")
    }

    fileprivate var restored: MetricSubject {
        guard kind == .queue, let slash = name.utf8.firstIndex(of: UInt8(ascii: "/")),
            let real = UInt8(name[..<slash]).flatMap(Kind.init)
        else { return self }
        let path: Substring = name[slash...].dropFirst()
        let bus: Substring = real.isOnRetainedBus ? path.prefix { $0 != "/" } : ""
        let own: Substring = real.isOnRetainedBus ? path.dropFirst(bus.count + 1) : path
        return MetricSubject(real, account: account, region: region, name: String(own), bus: String(bus))
    }
}
