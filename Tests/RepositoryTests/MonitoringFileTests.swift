import EventModel
import Foundation
import Metrics
import Monitoring
import Testing

/// The files for Prometheus and Grafana suit the metrics.
@Suite struct MonitoringFileTests {
    /// Every expression with its place.
    private static let expressions: [(String, String)] =
        AlertDeclaration.declared.map { ($0.name, $0.expression) }
        + DashboardPanel.declared.flatMap { panel in panel.lines.map { (panel.title, $0.expression) } }

    @Test(arguments: [("alerts.yaml", AlertDeclaration.rules), ("dashboard.json", DashboardPanel.dashboard)])
    func fileIsThatOfThisVersion(name: String, text: String) throws {
        let file = Repository.root.appending(path: "deploy/monitoring/\(name)")
        let option = name.prefix { $0 != "." }
        #expect(
            try String(contentsOf: file, encoding: .utf8) == text,
            "write it again: busbar metrics --\(option) > deploy/monitoring/\(name)"
        )
    }

    @Test func everySeriesExists() {
        var known = Set(SeriesDeclaration.declared.map(\.name))
        // Prometheus makes this one itself.
        known.insert("up")
        for (place, expression) in Self.expressions {
            let names = expression.matches(of: /\b(?:busbar|process)_\w+|\bup\b/).map { String($0.output) }
            #expect(!names.isEmpty, "\(place)")
            for name in names { #expect(known.contains(name), "\(place): \(name) does not exist") }
        }
    }

    /// The value of a counter alone says nothing, and the rate of a gauge neither.
    @Test func countersAreComparedOverTime() {
        for (place, whole) in Self.expressions {
            let expression = whole.matches(of: /increase\((.+?)\[(\w+)\]/).reduce(whole) { rest, part in
                let rise = AlertDeclaration.rise(of: String(part.output.1), in: String(part.output.2))
                return rest.replacing(rise, with: part.output.0)
            }
            for part in expression.matches(of: /(\w*)\(?\b(busbar_\w+)/) {
                for series in SeriesDeclaration.declared where part.output.2 == series.name {
                    let isOverTime = ["rate", "increase"].contains(part.output.1)
                    #expect(isOverTime == (series.kind == .counter), "\(place): \(series.name)")
                }
            }
        }
    }

    @Test func labelsExist() {
        for (place, expression) in Self.expressions {
            for part in expression.matches(of: /(busbar_\w+)\{(\w+)/) where part.output.2 != "instance" {
                let labels = SeriesDeclaration.named(String(part.output.1))?.labels ?? []
                #expect(labels.contains(String(part.output.2)), "\(place): \(part.output.0)")
            }
        }
    }

    @Test func dashboardIsJSON() throws {
        let value = try JSONValue(parsing: DashboardPanel.dashboard)
        #expect(value.object?["panels"]?.array?.count == DashboardPanel.declared.count)
    }

    /// docs/reference/alerts.md lists the alerts with the same words.
    @Test func alertsAreListed() throws {
        let page = Repository.root.appending(path: "docs/reference/alerts.md")
        let lines = try String(contentsOf: page, encoding: .utf8).split(separator: "\n").map(String.init)
        let rows = lines.filter { $0.hasPrefix("| `Busbar") }
        // Alerts name their pages relative to docs.
        #expect(rows == AlertDeclaration.declared.map { $0.row.replacing("](", with: "](../") })
    }
}
