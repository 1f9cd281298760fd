/// A statistic of CloudWatch (spec: control §14).
public enum Statistic: Hashable, Sendable {
    case sampleCount
    case average
    case sum
    case minimum
    case maximum
    /// The value that so many percent of all values do not exceed.
    case percentile(Double)

    /// The names of the statistics that are no percentiles.
    public static let names = ["SampleCount", "Average", "Sum", "Minimum", "Maximum"]

    /// Reads a name such as `Sum` or `p99.9`; nil for statistics that Busbar does not have.
    public init?(_ text: String) {
        switch text {
        case "SampleCount": self = .sampleCount
        case "Average": self = .average
        case "Sum": self = .sum
        case "Minimum": self = .minimum
        case "Maximum": self = .maximum
        default:
            let digits = text.utf8.dropFirst()
            guard text.utf8.first == UInt8(ascii: "p"), digits.count <= 16,
                digits.allSatisfy({ (0x30...0x39).contains($0) || $0 == UInt8(ascii: ".") }),
                let percent = Double(text.dropFirst()), percent <= 100
            else { return nil }
            self = .percentile(percent)
        }
    }

    /// The statistic of the values of a period.
    public func callAsFunction(_ value: MetricValue) -> Double {
        switch self {
        case .sampleCount: Double(value.count)
        case .average: Double(value.sum) / Double(max(1, value.count))
        case .sum: Double(value.sum)
        case .minimum: Double(value.minimum)
        case .maximum: Double(value.maximum)
        case .percentile(let percent): value.percentile(percent)
        }
    }
}
