import AdminAPI
import ArgumentParser
import Glibc
import NodeSettings
import NodeSupport
import SansIO

struct ReplayCommand: ScopedCommand {
    static let scope: CommandScope = .account
    static let configuration = CommandConfiguration(
        commandName: "replay",
        abstract: "Replay archived events to a bus.",
        discussion: scope.help(
            """
            The replay survives an interrupted command and a restart. `aws --endpoint-url "$AWS_ENDPOINT_URL" events \
            cancel-replay` cancels it. Times are in UTC, written 2030-12-31, 2030-12-31T23:59 or 2030-12-31T23:59:00. \
            The exit status is 0 when the replay is complete.
            """
        )
    )

    @Argument(help: "The archive's name, or its ARN.")
    var archive: String
    @Option(help: "The start time.", transform: PeriodText.time)
    var from: Timestamp
    @Option(help: "The end time, exclusive. The default is now.", transform: PeriodText.time)
    var to: Timestamp?
    @Option(help: "A different bus, by name or ARN. Its policy must allow the archive's account.")
    var bus: String?
    @Option(help: "A rule that gets the events, by name or ARN. Repeat it for further rules; the default is all.")
    var rule: [String] = []
    @Option(help: "An event pattern that chooses events of the archive.")
    var pattern: String?
    @Option(help: "Maximum events per second.")
    var rate: Int?
    @Option(help: "The name of the replay, which the events have as replay-name.")
    var name: String?
    @Flag(help: "Deliver nothing, and count the events by rule and target.")
    var dryRun = false
    @OptionGroup var node: AdminOptions

    func cells(in group: LocalGroup) throws -> [GroupCell] {
        [try group.cell(ofArchive: archive)]
    }

    func run() async throws {
        StandardStreams.advise(onPattern: pattern)
        let client = try node.client()
        var view = try client.call(\.replay, request(now: .system))
        let address = String(view.path.dropFirst(AdminRoutes.shared.replayStatus.stem.count))
        if !dryRun { print("Replay \(view.name) goes to \(view.bus).") }
        var progress = ReplayProgress(isTerminal: isatty(STDOUT_FILENO) == 1)
        while !view.isOver {
            progress.show(view)
            try await Task.sleep(for: .milliseconds(200))
            view = try client.call(\.replayStatus, address)
        }
        progress.show(view)
        progress.end()
        for line in ReplayProgress.result(view) { print(line) }
        guard view.state == "COMPLETED" else { throw ExitCode(1) }
    }

    func request(now: Timestamp) throws -> ReplayInput {
        // The present second belongs to the period.
        let end = to ?? Timestamp(milliseconds: (now.seconds + 1) * 1_000)
        return try .with {
            ($0.archive, $0.from, $0.before, $0.dryRun) = (archive, from.milliseconds, end.milliseconds, dryRun)
            ($0.rules, $0.bus, $0.pattern, $0.rate, $0.name) = (rule.isEmpty ? nil : rule, bus, pattern, rate, name)
        }
    }
}
