/// An alert for operators as data. The rules for Prometheus and the list in the documentation are made from it.
public struct AlertDeclaration: Sendable {
    /// How soon somebody must act.
    public enum Severity: String, Sendable {
        /// At once: data is refused or lost, or nobody is served.
        case critical
        /// On the next working day.
        case warning
    }

    /// The name, which stays.
    public var name: String
    /// How soon somebody must act.
    public var severity: Severity
    /// What is true while there is something to do, in Prometheus' language.
    public var expression: String
    /// How long that must be true before the alert fires, such as `5m`.
    public var time: String
    /// What has happened, as a sentence.
    public var summary: String
    /// What the operator does.
    public var advice: String
    /// The page of the documentation about it, within `docs`.
    public var page: String

    init(
        _ name: String,
        _ severity: Severity,
        when expression: String,
        for time: String,
        _ summary: String,
        _ advice: String,
        page: String
    ) {
        self.name = name
        self.severity = severity
        self.expression = expression
        self.time = time
        self.summary = summary
        self.advice = advice
        self.page = page
    }

    /// An expression for a counter that has risen. `increase` alone misses what was counted before the first scrape of a series, for
    /// example after a start or a failover. Looking back an hour keeps a failed scrape from making an old count look new.
    public static func rise(of counter: String, in time: String = "10m") -> String {
        "increase(\(counter)[\(time)]) > 0 or (\(counter) > 0 unless \(counter) == last_over_time(\(counter)[1h] offset \(time)))"
    }

    /// All alerts, the most general ones first.
    public static let declared: [AlertDeclaration] =
        nodeAlerts + eventAlerts + accountAlerts + certificateAlerts + fleetAlerts + encryptionAlerts + cellAlerts
        + peerAlerts + offsiteAlerts + mqttAlerts

    /// The row of this alert in the documentation.
    public var row: String {
        "| `\(name)` | \(severity.rawValue) | \(summary) | \(advice) [\(page.prefix { $0 != "#" })](\(page)) |"
    }

    /// A file with the rules of all alerts, for `rule_files` of Prometheus.
    public static var rules: String {
        var lines = [
            "# Alerts for Busbar, as `busbar metrics --alerts` prints them. Name this file in `rule_files` of Prometheus.",
            "groups:", "  - name: busbar", "    rules:",
        ]
        for alert in declared {
            lines += [
                "      - alert: \(alert.name)",
                "        expr: \(quoted(alert.expression))",
                "        for: \(alert.time)",
                "        labels: {severity: \(alert.severity.rawValue)}",
                "        annotations:",
                "          summary: \(quoted(alert.summary))",
                "          description: \(quoted(alert.advice))",
                "          page: docs/\(alert.page)",
            ]
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// A text in YAML. Between single quotes, only these mean something.
    private static func quoted(_ text: String) -> String {
        "'" + text.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "''") + "'"
    }
}
