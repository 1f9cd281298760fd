import SansIO

/// The figures of one account in one minute.
public struct MetricFigures: Sendable {
    /// The figures of a subject.
    public struct Entry: Sendable {
        /// What they are about.
        public var subject: MetricSubject
        /// The metrics that have values.
        public var values: [Metric: MetricValue] = [:]
    }

    /// The entries in pieces that one turn of the shard can handle.
    public private(set) var pieces: [[Entry]] = []
    /// How many subjects got figures.
    public private(set) var count = 0
    private var places = SplitDictionary<MetricSubject, Int>()

    private static let pieceCount = 512

    /// The subjects that have figures, those first that came first.
    public var entries: some Collection<Entry> { pieces.joined() }

    /// Creates an empty set.
    public init() {}

    /// Adds the figures of a tally, also to the subjects that add up others.
    public mutating func add(_ tally: Tally) {
        let subject = tally.subject
        let sums = subject.sums
        for (metric, value) in tally.figures {
            if metric.subjects.contains(subject.kind) { add(metric, value, to: subject) }
            if subject.isLeftOutOfSums(metric) { continue }
            for sum in sums where metric.subjects.contains(sum.kind) { add(metric, value, to: sum) }
        }
    }

    private mutating func add(_ metric: Metric, _ value: MetricValue, to subject: MetricSubject) {
        let place = places[subject] ?? count
        let (piece, index) = place.quotientAndRemainder(dividingBy: Self.pieceCount)
        if place == count {
            places.insert(place, for: subject)
            if index == 0 { pieces.append([]) }
            pieces[piece].append(Entry(subject: subject))
            count += 1
        }
        pieces[piece][index].values[metric, default: MetricValue()].add(value)
    }

    /// The values of a subject.
    public subscript(subject: MetricSubject) -> [Metric: MetricValue] {
        places[subject].map { pieces[$0 / Self.pieceCount][$0 % Self.pieceCount].values } ?? [:]
    }

    /// Releases figures that nobody needs any more, a piece in each turn of the shard.
    public static func release(_ figures: some Collection<MetricFigures>, on clock: any ClockPort) {
        guard figures.reduce(0, { $0 + $1.count }) > pieceCount else { return }
        var rest = Array(figures)
        func goOn() {
            var removed = 0
            while removed < pieceCount, let last = rest.indices.last {
                let more = rest[last].places.removeSome() + (rest[last].pieces.popLast()?.count ?? 0)
                if more == 0 { rest.removeLast() }
                removed += more
            }
            if !rest.isEmpty { clock.yield(for: .node, then: goOn) }
        }
        // The caller lets go of the figures first.
        clock.yield(for: .node, then: goOn)
    }
}
