import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import Glibc
import NodeSupport

struct TopCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "top",
        abstract: "Show live rates, backlogs and failing targets, worst first.",
        discussion: CommandScope.cell.help(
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
    @Option(name: [.customShort("o"), .customLong("output")], help: "text, or json for one object in each line.")
    var format = TailCommand.Format.text
    @OptionGroup var node: AdminOptions

    func validate() throws {
        guard (1...3_600).contains(interval) else { throw ValidationError("--interval takes 1 to 3600 seconds.") }
    }

    func run() async throws {
        let client = try node.client()
        let request = try OverviewInput.with { $0.account = account }
        var former = try client.call(\.overview, request)
        if once || format == .json || isatty(STDOUT_FILENO) != 1 || isatty(STDIN_FILENO) != 1 {
            repeat {
                try await Task.sleep(for: .seconds(once ? 1 : interval))
                let view = try client.call(\.overview, request)
                let screen = TopScreen(view: view, former: former)
                for line in format == .json ? [JSONValue.object(screen.json).text] : screen.lines { print(line) }
                if !once, format == .text { print() }
                former = view
            } while !once && StandardStreams.flush()
            return
        }
        guard let terminal = Terminal() else { return }
        defer { terminal.restore() }
        let hasColour = ProcessInfo.processInfo.environment["NO_COLOR"] == nil
        var (view, last) = (former, Optional<JSONObject>.none)
        while true {
            let size = Terminal.size
            let screen = TopScreen(
                view: view,
                former: last,
                width: size.width,
                height: size.height,
                hasColour: hasColour
            )
            terminal.show(screen.lines)
            switch terminal.wait(last == nil ? .seconds(1) : .seconds(interval)) {
            case .quit: return
            case .resized: continue
            case .time: break
            }
            former = view
            view = try client.call(\.overview, request)
            last = former
        }
    }
}
