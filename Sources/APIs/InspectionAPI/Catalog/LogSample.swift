import AWSWire
import EventModel
import RetainedBuses
import Router
import SansIO
import StorePorts

/// A bounded read of a log, from its head backwards: the newest events, and then runs that are spread evenly over the rest.
final class LogSample {
    /// Takes a run of events, the newest first. Each stands for `weight` events of the log. It calls `next` to go on.
    typealias Take = (_ events: [RetainedEvent], _ weight: Double, _ next: @escaping (AWSError?) -> Void) -> Void

    /// A larger event is counted, but its fields are not read. Its tree can take 30 times its size.
    static let largestParsed: Int = 256 << 10
    private static let reads: Int = 16
    private static let adjacentReads: Int = 6
    private static let bytesPerRead: Int = 256 << 10
    private static let eventsPerRead: Int = 200

    private let log: BusLog
    private let reader: AccountID
    private let take: Take
    private let completion: (AWSError?) -> Void
    private var rest: Range<UInt64> = 0..<0
    private var readsLeft: Int = reads
    /// The average size in the latest run. The first run is short, because nothing is known yet.
    private var eventBytes: Int = bytesPerRead / 8

    /// Reads the events that the bus took since a wall time, or all.
    static func read(
        _ log: BusLog,
        since time: Timestamp?,
        for access: OwnerAccess,
        take: @escaping Take,
        completion: @escaping (AWSError?) -> Void
    ) {
        let reader: AccountID = access.context.hosts(access.asker.account) ? access.asker.account : log.bus.account
        let sample: LogSample = LogSample(log, reader: reader, take: take, completion: completion)
        guard let time else { return sample.begin(at: log.first) }
        log.sequence(at: time) { result in
            switch result {
            case .success(let sequence): sample.begin(at: sequence)
            case .failure(let error): sample.fail(error)
            }
        }
    }

    private init(_ log: BusLog, reader: AccountID, take: @escaping Take, completion: @escaping (AWSError?) -> Void) {
        (self.log, self.reader, self.take, self.completion) = (log, reader, take, completion)
    }

    private func begin(at sequence: UInt64) {
        rest = min(sequence, log.head.next)..<log.head.next
        readNext()
    }

    private func readNext() {
        guard !rest.isEmpty, readsLeft > 0 else { return completion(nil) }
        let count: Int = min(rest.count, Self.eventsPerRead, max(1, Self.bytesPerRead / eventBytes))
        let isAdjacent: Bool = Self.reads - readsLeft < Self.adjacentReads
        let span: Int = isAdjacent ? count : max(count, (rest.count + readsLeft - 1) / readsLeft)
        let run: Range<UInt64> = rest.suffix(count)
        (rest, readsLeft) = (rest.dropLast(span), readsLeft - 1)
        log.read(from: run.lowerBound, bytes: 2 * Self.bytesPerRead, for: reader) { [self] result in
            switch result {
            case .failure(let error): fail(error)
            case .success(let page):
                let events: [RetainedEvent] = page.events.filter { run.contains($0.sequence) }
                guard !events.isEmpty else { return readNext() }
                eventBytes = max(1, events.reduce(0) { $0 + $1.stored.count } / events.count)
                take(events.reversed(), Double(span) / Double(events.count)) { [self] error in
                    if let error { completion(error) } else { readNext() }
                }
            }
        }
    }

    private func fail(_ error: StoreError) {
        completion(AWSError(.illegalStatus, "The events of \(log.bus.name) cannot be read: \(error.reason)"))
    }
}

extension ArraySlice<UInt8> {
    /// The tree of a part of a stored event; nil if it is too large.
    var sampledValue: JSONValue? {
        guard count <= LogSample.largestParsed,
            case .success(let value) = Result(catching: { try JSONValue(parsing: Array(self)) })
        else { return nil }
        return value
    }
}
