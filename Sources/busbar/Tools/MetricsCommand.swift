import ArgumentParser
import Monitoring

struct MetricsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "metrics",
        abstract: "Print this version's Prometheus alerts or Grafana dashboard."
    )

    enum File: String, EnumerableFlag {
        case alerts
        case dashboard

        static func help(for value: Self) -> ArgumentHelp? {
            switch value {
            case .alerts: "Rules for alerts: a file for 'rule_files' of Prometheus."
            case .dashboard: "A dashboard to import into Grafana."
            }
        }
    }

    @Flag var file: File

    func run() {
        switch file {
        case .alerts: StandardStreams.printLines(AlertDeclaration.rules)
        case .dashboard: StandardStreams.printLines(DashboardPanel.dashboard)
        }
    }
}
