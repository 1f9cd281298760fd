import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import Glibc
import NodeSupport

struct TopCommand: ScopedCommand {
    static let scope: CommandScope = .group
    static let configuration = CommandConfiguration(
        commandName: "top",
        abstract: "Show live rates, backlogs and failing targets, worst first.",
        discussion: scope.help(
            """
            Rates cover the last interval. A target fails if its last attempt failed. `busbar dlq list` shows what was \
            given up. The key q ends the command.
            """
        )
    )

    @Option(help: "Only this account.")
    var account: String?
    @Option(help: "Seconds between updates.")
    var interval = 2
    @Flag(help: "Measure for one second, print, and exit.")
    var once = false
    @OptionGroup var output: FormatOptions
    @OptionGroup var node: AdminOptions

    func validate() throws {
        guard (1...3_600).contains(interval) else { throw ValidationError("--interval takes 1 to 3600 seconds.") }
    }

    func run() async throws {
        let client = try node.client()
        if let account { try AccountID.argument(account) }
        let request = try OverviewInput.with { $0.account = account }
        try await watch { Overviews(parts: [Overviews.Part(cell: "", view: try client.call(\.overview, request))]) }
    }

    func run(in group: LocalGroup) async throws {
        CommandScope.announce("cells \(group.names.joined(separator: ", "))")
        let request: OverviewInput = try .with { $0.account = account }
        try await watch {
            let answers: GroupAnswers<JSONObject> = group.ask { try $0.client().call(\.overview, request) }
            if answers.found.isEmpty { try answers.reportFailures() }
            return Overviews(
                parts: answers.found.map { Overviews.Part(cell: $0.cell.name, view: $0.value) },
                faults: answers.failed.map(\.description)
            )
        }
    }

    private func watch(_ sample: () throws -> Overviews) async throws {
        var view: Overviews = try sample()
        if once || output.isJSON || isatty(STDOUT_FILENO) != 1 || isatty(STDIN_FILENO) != 1 {
            repeat {
                try await Task.sleep(for: .seconds(once ? 1 : interval))
                let former: Overviews = view
                view = try sample()
                let screen: TopScreen = view.screen(since: former)
                for line in output.isJSON ? [JSONValue.object(screen.json).text] : screen.lines { print(line) }
                if !once, !output.isJSON { print() }
            } while !once && StandardStreams.flush()
            if !view.faults.isEmpty { throw ExitCode.failure }
            return
        }
        guard let terminal = Terminal() else { return }
        defer { terminal.restore() }
        var last: Overviews?
        while true {
            var screen: TopScreen = view.screen(since: last)
            let size = Terminal.size
            screen.width = size.width
            screen.height = size.height
            screen.hasColour = ProcessInfo.processInfo.environment["NO_COLOR"] == nil
            terminal.show(screen.lines)
            switch terminal.wait(last == nil ? .seconds(1) : .seconds(interval)) {
            case .quit: return
            case .resized: continue
            case .time: break
            }
            last = view
            view = try sample()
        }
    }
}
