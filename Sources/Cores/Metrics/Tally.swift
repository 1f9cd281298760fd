/// Counts for one subject, until the figures are taken.
///
/// Counting is cheap: a tally has one place for each metric of its family, and needs no name.
public final class Tally {
    /// What the figures are about.
    public let subject: MetricSubject
    private var values = [MetricValue](repeating: MetricValue(), count: Metric.familySize)

    /// Creates a tally without figures.
    public init(_ subject: MetricSubject) {
        self.subject = subject
    }

    /// Counts something that happened `times` times.
    public func count(_ metric: Metric, times: Int = 1) {
        assert(metric.family == subject.kind.family, "\(metric) does not exist for a \(subject.kind)")
        if times > 0 { values[metric.slot].add(times: UInt64(times)) }
    }

    /// Adds a value of a metric that has many.
    public func add(_ metric: Metric, _ value: Int) {
        assert(metric.family == subject.kind.family, "\(metric) does not exist for a \(subject.kind)")
        values[metric.slot].add(UInt64(max(0, value)))
    }

    /// The metrics that have values.
    var figures: [(metric: Metric, value: MetricValue)] {
        let first = subject.kind.family * UInt8(Metric.familySize)
        return values.indices.compactMap { slot in
            guard values[slot].count > 0, let metric = Metric(rawValue: first + UInt8(slot)) else { return nil }
            return (metric, values[slot])
        }
    }
}

extension MetricSubject.Kind {
    /// The family of the metrics that a subject of the kind can have.
    fileprivate var family: UInt8 {
        switch self {
        case .events, .bus, .rule: 0
        case .queue: 1
        case .scheduler, .scheduleGroup: 2
        case .mapping: 3
        case .pipe: 4
        case .retained, .retainedBus, .subscriber, .publisher: 5
        case .resource: 6
        }
    }
}
