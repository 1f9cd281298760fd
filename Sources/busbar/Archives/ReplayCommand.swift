import AdminAPI
import ArgumentParser
import EventModel
import Glibc
import NodeSettings
import NodeSupport
import SansIO

struct ReplayCommand: SharedCommand {
    static let scope: CommandScope = .account
    static let configuration = CommandConfiguration(
        commandName: "replay",
        abstract: "Replay archived events to a bus.",
        discussion: scope.help(
            """
            It first shows which rules and targets would get how many events, and asks if it runs at a terminal. \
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
    @Option(help: "An event pattern that chooses events of the archive. Only for operators.")
    var pattern: String?
    @Option(help: "Maximum events per second. Only for operators.")
    var rate: Int?
    @Option(help: "The name of the replay, which the events have as replay-name.")
    var name: String?
    @Flag(help: "Deliver nothing, and count the events by rule and target.")
    var dryRun = false
    @Flag(help: "Begin at once, without the count and the question.")
    var yes: Bool = false
    @Flag(help: "Print the result as JSON.")
    var json: Bool = false
    @OptionGroup var node: AdminOptions
    @OptionGroup var tenant: TenantOptions

    var impliedCaller: Caller? { pattern != nil || rate != nil ? .operator : nil }

    func cells(in group: LocalGroup) throws -> [GroupCell] {
        [try group.cell(ofArchive: archive)]
    }

    func run() async throws {
        StandardStreams.advise(onPattern: pattern)
        var replayer: any Replayer =
            try tenantCalls(region: ARN(archive)?.region).map { TenantReplayer(calls: $0) }
            ?? OperatorReplayer(client: node.client())
        let input: ReplayInput = try request(now: .system)
        if !dryRun, !yes { try await review(input, with: &replayer) }
        var view: ReplayView = try naming(archive, as: [.archive]) { try replayer.start(input) }
        if !dryRun, !json { print("Replay \(view.name) goes to \(view.bus).") }
        var progress: ReplayProgress? = json ? nil : ReplayProgress(isTerminal: isatty(STDOUT_FILENO) == 1)
        view = try await follow(view, with: &replayer) { progress?.show($0) }
        progress?.end()
        var result: JSONObject = view.json
        for field in ["path", "isOver"] { result[field] = nil }
        let ending: [String] = dryRun ? ["This was a dry run. Nothing was sent."] : []
        CommandOutput.show(result, as: ReplayProgress.result(view) + ending, isJSON: json)
        guard view.state == "COMPLETED" else { throw ExitCode(1) }
    }

    /// Shows who would get what. A script is not asked.
    private func review(_ input: ReplayInput, with replayer: inout any Replayer) async throws {
        var counting: ReplayInput = input
        (counting.dryRun, counting.rate) = (true, nil)
        let isTerminal: Bool = isatty(STDIN_FILENO) == 1
        var lines: [String]
        do {
            let begun: ReplayView = try naming(archive, as: [.archive]) { try replayer.start(counting) }
            if isTerminal { StandardStreams.say("Counting who would get the events…") }
            lines = ReplayProgress.preview(try await follow(begun, with: &replayer) { _ in })
        } catch let failure as SignedCalls.Failure where failure.isMissing {
            throw failure
        } catch let failure as AdminClient.Failure where failure.status == 400 {
            throw failure
        } catch {
            // A replay can be allowed where a dry run is not.
            let receivers: String = rule.isEmpty ? "all rules of the bus" : rule.joined(separator: ", ")
            lines = ["The events cannot be counted: \(error)", "They would go to \(receivers)."]
        }
        if isTerminal, rule.isEmpty { lines.append("To leave some out, choose the rules with --rule.") }
        try Confirmation.ask(consequences: lines, question: "Replay them?", yes: !isTerminal)
    }

    private func follow(_ begun: ReplayView, with replayer: inout any Replayer, show: (ReplayView) -> Void)
        async throws -> ReplayView
    {
        var view: ReplayView = begun
        while true {
            show(view)
            if view.isOver { return view }
            try await Task.sleep(for: .milliseconds(200))
            view = try replayer.status(of: view)
        }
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
