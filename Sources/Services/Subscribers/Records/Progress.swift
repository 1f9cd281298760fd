import BusFeeds
import EventModel
import RetainedModel
import SansIO

/// Which events of its bus a subscriber needs no more.
struct Progress: Equatable {
    private static let mostGaps: Int = 8

    /// The number of the ``SubscriberRun``.
    let run: Int
    /// Rises with each write. Of two rows with different runs or epochs, the one with the higher version counts.
    var version: Int = 0
    private(set) var position: BusPosition
    /// What has ended behind the position, while earlier events have not.
    private(set) var done: RangeSet<UInt64> = RangeSet()
    /// Whether the position is at the subscriber's `EndPoint`.
    var hasEnded: Bool = false
    private(set) var gaps: [FeedGap] = []
    /// What the consumers of a pull queue have received. Messages that have ended count no more.
    var receipts: [StoredReceipt] = []
    /// Whether a pull queue has lost the rows that this run reads again.
    var hasReplacedRows: Bool = false

    /// The beginning of a run.
    init(_ run: SubscriberRun, after former: Progress?) {
        (self.run, position) = (run.number, run.origin)
        (version, gaps) = (former?.version ?? 0, former?.gaps ?? [])
    }

    func contains(_ sequence: UInt64) -> Bool { sequence < position.next || done.contains(sequence) }

    mutating func finish(_ sequences: Range<UInt64>) {
        guard !sequences.isEmpty, sequences.upperBound > position.next else { return }
        guard sequences.lowerBound <= position.next else { return done.insert(contentsOf: sequences) }
        position.next = sequences.upperBound
        while let first = done.ranges.first, first.lowerBound <= position.next {
            position.next = max(position.next, first.upperBound)
            done.remove(contentsOf: first)
        }
    }

    /// Adds what another row knows to have ended, if its sequences name the same deliveries.
    mutating func include(_ other: Progress) {
        guard other.run == run, other.position.epoch == position.epoch else { return }
        for sequences in [0..<other.position.next] + other.done.ranges { finish(sequences) }
    }

    /// What two rows of a subscriber say together.
    func joined(with other: Progress) -> Progress {
        var later: Progress = other.version >= version ? other : self
        later.include(other.version >= version ? self : other)
        return later
    }

    /// Goes on in the history of a restored bus. What has ended behind the position may be other events there.
    mutating func enter(_ position: BusPosition) {
        self.position = position
        done = RangeSet()
        receipts = []
    }

    /// Returns false if the gap costs the subscriber nothing, or is known.
    mutating func note(_ gap: FeedGap) -> Bool {
        let needed: Range<UInt64> = gap.sequences.clamped(to: position.next..<UInt64.max)
        guard !RangeSet(needed).isSubset(of: done) else { return false }
        if let last = gaps.last, last.sequences.overlaps(needed) || last.sequences.upperBound == needed.lowerBound {
            let lower: UInt64 = min(last.sequences.lowerBound, needed.lowerBound)
            let sequences: Range<UInt64> = lower..<max(last.sequences.upperBound, needed.upperBound)
            gaps[gaps.count - 1] = FeedGap(sequences: sequences, before: max(last.before, gap.before))
        } else {
            gaps = gaps.suffix(Self.mostGaps - 1) + [FeedGap(sequences: needed, before: gap.before)]
        }
        return true
    }

    /// The row of a pull queue is written at each receive and can have many ranges, so it has them as small numbers.
    func bytes(isPulled: Bool) -> [UInt8] {
        var object: JSONObject = ["run": .integer(run), "version": .integer(version), "position": position.stored]
        if isPulled, !done.isEmpty {
            let bounds: [UInt64] = done.ranges.flatMap { [$0.lowerBound, $0.upperBound] }
            object["steps"] = .array(zip(bounds, [position.next] + bounds).map { .integer($0 - $1) })
        } else if !done.isEmpty {
            object["done"] = .array(done.ranges.map { $0.stored })
        }
        if !receipts.isEmpty { object["receipts"] = .array(receipts.map { $0.stored }) }
        if hasReplacedRows { object["hasReplacedRows"] = true }
        if hasEnded { object["hasEnded"] = true }
        if !gaps.isEmpty { object["gaps"] = .array(gaps.map { .array([$0.sequences.stored, $0.before.stored]) }) }
        return JSONValue.object(object).bytes
    }

    init?(bytes: [UInt8]) {
        guard case .success(let value) = Result(catching: { try JSONValue(parsing: bytes) }), let object = value.object,
            let run = object["run"]?.integer, let version = object["version"]?.integer,
            let position = BusPosition(stored: object["position"])
        else { return nil }
        (self.run, self.version, self.position) = (run, version, position)
        hasEnded = object["hasEnded"]?.bool ?? false
        for item in object["done"]?.array ?? [] {
            guard let sequences = Range<UInt64>(stored: item) else { return nil }
            finish(sequences)
        }
        var bounds: [UInt64] = [position.next]
        for item in object["steps"]?.array ?? [] {
            guard let step = item.integer, (1..<1 << 50).contains(step), bounds[bounds.count - 1] < 1 << 50 else {
                return nil
            }
            bounds.append(bounds[bounds.count - 1] + UInt64(step))
            if !bounds.count.isMultiple(of: 2) { finish(bounds[bounds.count - 2]..<bounds[bounds.count - 1]) }
        }
        for item in object["receipts"]?.array ?? [] {
            guard let receipt = StoredReceipt(stored: item) else { return nil }
            receipts.append(receipt)
        }
        hasReplacedRows = object["hasReplacedRows"]?.bool ?? false
        for item in object["gaps"]?.array ?? [] {
            guard let sequences = Range<UInt64>(stored: item.array?.first),
                let before = Timestamp(stored: item.array?.last)
            else { return nil }
            gaps.append(FeedGap(sequences: sequences, before: before))
        }
    }
}
