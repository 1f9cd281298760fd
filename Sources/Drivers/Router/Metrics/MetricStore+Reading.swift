import Accounting
import EventModel
import Metrics
import SansIO
import StorePorts

extension MetricStore {
    /// A subject that had figures lately.
    public struct ActiveSubject: Sendable {
        /// What it is, and which metrics it had.
        public var entry: MetricDirectory.Entry
        /// The end of the last hour in which it had figures.
        public var lastActive: Timestamp
    }

    /// Reads the values of a metric.
    ///
    /// - Parameters:
    ///   - metric: the metric.
    ///   - subject: what it is about.
    ///   - start: the first time that counts.
    ///   - end: the first time that does not count any more.
    ///   - completion: receives the minutes that have values, in order, each with its beginning.
    public func values(
        of metric: Metric,
        _ subject: MetricSubject,
        from start: Timestamp,
        to end: Timestamp,
        completion: @escaping (Result<[(time: Timestamp, value: MetricValue)], StoreError>) -> Void
    ) {
        collect { [self] in
            let oldest = (presentMinute / Self.minutesPerDay - Self.days) * Self.minutesPerDay
            // The start counts from the beginning of its minute (spec: control §14).
            let first = max(oldest, start.milliseconds / 60_000)
            let last = min(presentMinute, (end.milliseconds + 59_999) / 60_000 - 1)
            guard first <= last else { return completion(.success([])) }
            let reading = MetricReading(metric, subject, first...last, self)
            for minute in unwritten + [writing].compactMap(\.self) where first...last ~= minute.number {
                if let value = minute.accounts[subject.account]?[subject][metric] {
                    reading.unwritten[minute.number, default: MetricValue()].add(value)
                }
            }
            reading.run(completion: completion)
        }
    }

    /// Receives what all accounts had together since the process started.
    public func readTotals(completion: @escaping (MetricTotals) -> Void) {
        collect { [self] in completion(totals) }
    }

    /// Lists what had figures in a region of an account in the last 15 days.
    public func subjects(
        of account: AccountID,
        region: String,
        completion: @escaping (Result<[ActiveSubject], StoreError>) -> Void
    ) {
        unwrittenSubjects(of: account) { [self] fresh in
            let today = presentMinute / Self.minutesPerDay
            let days = Array((today - Self.days...today).reversed())
            readRows(days.map { Self.directoryKey(account, day: $0) }, for: account) { result in
                completion(
                    result.map { rows in
                        var found = ActiveSubjects(region: region)
                        for (day, row) in zip(days, rows) {
                            if let row, let directory = MetricDirectory(row.value, of: account) {
                                found.add(directory, day: day)
                            }
                        }
                        // These come last, so that the order of the pages does not change with each minute.
                        found.add(fresh, day: today)
                        return found.subjects
                    }
                )
            }
        }
    }

    /// An estimate for a full directory, or for the row of a busy hour.
    private static let rowBytes: Int = 128 << 10

    /// Reads rows, and decodes them in a turn of the account.
    fileprivate func readRows(
        _ keys: [String],
        for account: AccountID,
        completion: @escaping StoreCompletion<[ConfigurationEntry?]>
    ) {
        context.ledger.memory[account].reserveRead(keys.count * Self.rowBytes) {
            [store = context.store, clock = context.clock] reservation in
            store.configuration(keys: keys) { result in
                clock.runOrYield(for: reservation.owner, as: "metrics query") {
                    withExtendedLifetime(reservation) { completion(result) }
                }
            }
        }
    }

    /// Lists the subjects of the figures in memory.
    private func unwrittenSubjects(of account: AccountID, then: @escaping (MetricDirectory) -> Void) {
        collect { [self] in
            let pieces = (unwritten + [writing].compactMap(\.self)).flatMap { minute in
                let hour = Int(minute.number % Self.minutesPerDay / 60)
                return (minute.accounts[account]?.pieces ?? []).map { (entries: $0, hour: hour) }
            }
            var fresh = MetricDirectory()
            context.clock.inPieces(pieces[...], for: .account(account), of: 2) { piece in
                for entry in piece.entries { _ = fresh.number(of: entry, hour: piece.hour) }
            } then: {
                then(fresh)
            }
        }
    }
}

/// Subjects of several days, each once, in the order in which they were added.
private struct ActiveSubjects {
    let region: String
    private(set) var subjects: [MetricStore.ActiveSubject] = []
    private var places: [MetricSubject: Int] = [:]

    init(region: String) {
        self.region = region
    }

    mutating func add(_ directory: MetricDirectory, day: Int64) {
        for entry in directory.entries where entry.subject.region.utf8.elementsEqual(region.utf8) {
            let hours = day * 24 + Int64(entry.lastHour) + 1
            let end = Timestamp(milliseconds: hours * 3_600_000)
            if let place = places[entry.subject] {
                subjects[place].entry.join(entry)
                subjects[place].lastActive = max(end, subjects[place].lastActive)
                continue
            }
            places[entry.subject] = subjects.count
            subjects.append(MetricStore.ActiveSubject(entry: entry, lastActive: end))
        }
    }
}

/// Reads the values of one metric, a day at a time.
private final class MetricReading {
    typealias Completion = (Result<[(time: Timestamp, value: MetricValue)], StoreError>) -> Void

    private let metric: Metric
    private let subject: MetricSubject
    private let minutes: ClosedRange<Int64>
    private let metrics: MetricStore
    /// The values in memory, by their minutes.
    var unwritten: [Int64: MetricValue] = [:]
    private var values: [(minute: Int64, value: MetricValue)] = []

    init(_ metric: Metric, _ subject: MetricSubject, _ minutes: ClosedRange<Int64>, _ metrics: MetricStore) {
        self.metric = metric
        self.subject = subject
        self.minutes = minutes
        self.metrics = metrics
    }

    func run(completion: @escaping Completion) {
        let (first, last) = (minutes.lowerBound, minutes.upperBound)
        let days = Array(first / MetricStore.minutesPerDay...last / MetricStore.minutesPerDay)
        let keys = days.map { MetricStore.directoryKey(subject.account, day: $0) }
        metrics.readRows(keys, for: subject.account) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let rows):
                var found: [(day: Int64, number: Int)] = []
                for (day, row) in zip(days, rows) {
                    let directory = row.flatMap { MetricDirectory($0.value, of: subject.account) }
                    if let number = directory?.number(of: subject) { found.append((day, number)) }
                }
                read(found[...], completion)
            }
        }
    }

    private func read(_ days: ArraySlice<(day: Int64, number: Int)>, _ completion: @escaping Completion) {
        guard let (day, number) = days.first else { return completion(.success(ordered)) }
        let group = number / MetricRow.subjects
        let hours = (0..<24).map { day * 24 + $0 }.filter { hour in
            minutes.overlaps(hour * 60...hour * 60 + 59)
        }
        let keys = hours.map { MetricStore.rowKey(subject.account, day: day, hour: Int($0 - day * 24), group: group) }
        metrics.readRows(keys, for: subject.account) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let rows):
                for (hour, row) in zip(hours, rows) {
                    guard let row else { continue }
                    take(MetricRow(row.value), of: number % MetricRow.subjects, hour: hour)
                }
                read(days.dropFirst(), completion)
            }
        }
    }

    private func take(_ row: MetricRow?, of place: Int, hour: Int64) {
        row?.read(metric, of: place) { minute, writer, value in
            let number = hour * 60 + Int64(minute)
            guard minutes.contains(number) else { return }
            // The minute was written since the question began.
            if writer == metrics.writer { unwritten[number] = nil }
            values.append((number, value))
        }
    }

    private var ordered: [(time: Timestamp, value: MetricValue)] {
        values += unwritten.map { ($0.key, $0.value) }
        return values.sorted { $0.minute < $1.minute }.map { minute, value in
            (Timestamp(milliseconds: minute * 60_000), value)
        }
    }
}
