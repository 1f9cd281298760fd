import ArgumentParser
import Monitoring

struct MetricsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "metrics",
        abstract: "Print alerts for Prometheus, or a dashboard for Grafana, that suit the metrics of this version."
    )

    enum File: String, EnumerableFlag {
        case alerts
        case dashboard

        static func help(for value: Self) -> ArgumentHelp? {
            switch value {
            case .alerts: "Rules for alerts: a file for 'rule_files' of Prometheus."
            case .dashboard: "A dashboard, for the import of Grafana."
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
