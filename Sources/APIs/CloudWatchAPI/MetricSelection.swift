import AWSWire
import EventModel
import Metrics
import Router
import SansIO

/// The values of one metric in periods of the same length.
struct MetricSelection {
    /// The name in the request.
    var name: String
    /// Nil if Busbar has no such metric, or none with these dimensions or this unit. Such a metric has no values.
    var found: (metric: Metric, subject: MetricSubject)?
    /// Seconds.
    var period: Int

    /// Reads the members that name a metric; `unit` is where its unit is asked for.
    init(_ input: MetricInput, unit: MetricInput, period: Int, of call: APICall) throws(AWSError) {
        let namespace = try input.required("Namespace", input.string("Namespace"))
        name = try input.required("MetricName", input.string("MetricName"))
        let dimensions = try input.dimensions()
        let unit = try unit.string("Unit")
        self.period = period
        guard let metric = Metric.named(name, in: namespace), unit ?? metric.unit == metric.unit,
            let subject = MetricSubject(
                namespace: namespace,
                dimensions: dimensions,
                account: call.caller.account,
                region: call.region
            ), metric.subjects.contains(subject.kind)
        else { return }
        found = (metric, subject)
    }

    /// The periods that have values, in order. Each begins at a multiple of its length.
    func read(
        _ metrics: MetricStore,
        _ times: (start: Timestamp, end: Timestamp),
        then: @escaping (Result<[(time: Int, value: MetricValue)], AWSError>) -> Void
    ) {
        guard let found else { return then(.success([])) }
        metrics.values(of: found.metric, found.subject, from: times.start, to: times.end) { [period] result in
            then(
                result.mapError(MetricService.error).map { minutes in
                    var periods: [(time: Int, value: MetricValue)] = []
                    for (time, value) in minutes {
                        let seconds = Int(time.seconds)
                        let start = seconds - seconds % period
                        if periods.last?.time == start {
                            periods[periods.count - 1].value.add(value)
                        } else {
                            periods.append((start, value))
                        }
                    }
                    return periods
                }
            )
        }
    }
}

extension Metric {
    /// The name of the unit.
    var unit: String { declaration.unit.rawValue }
}

extension JSONValue {
    /// A number with a point, as CloudWatch writes all values.
    static func value(_ number: Double) -> JSONValue { .number(String(number)) }
}
