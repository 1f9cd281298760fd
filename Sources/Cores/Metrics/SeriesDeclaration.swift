/// A series as data: its name, kind, labels, unit and meaning.
///
/// One declaration is all that says what a series is. `/metrics`, the answers of CloudWatch and the check of the documentation
/// are made from it. The node's own series are in the module `Monitoring`, those of CloudWatch in ``Metric/declaration``. `/metrics` has the
/// latter too, added up over all accounts (``MetricTotals``).
public struct SeriesDeclaration: Sendable {
    /// How the values of a series behave.
    public enum Kind: String, Sendable {
        /// A number that only increases. In CloudWatch, what happened within a period.
        case counter
        /// A number that goes up and down.
        case gauge
        /// Many values, of which the sum, the extremes and the percentiles are of interest.
        case distribution
    }

    /// The unit of the values, by the name that CloudWatch has for it.
    public enum Unit: String, Sendable {
        case count = "Count"
        case bytes = "Bytes"
        case seconds = "Seconds"
        case milliseconds = "Milliseconds"
    }

    /// The name. A released name stays.
    public var name: String
    /// How the values behave.
    public var kind: Kind
    /// The labels, or the dimensions in CloudWatch.
    public var labels: [String]
    /// The unit of the values.
    public var unit: Unit
    /// What the series shows, as a sentence.
    public var meaning: String

    /// Creates a declaration.
    public init(_ name: String, _ kind: Kind, unit: Unit = .count, labels: [String] = [], _ meaning: String) {
        self.name = name
        self.kind = kind
        self.unit = unit
        self.labels = labels
        self.meaning = meaning
    }

}
