import AdminAPI
import ArgumentParser
import NodeSupport

struct RetireCommand: ScopedCommand {
    static let scope: CommandScope = .firstCell
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "retire",
        abstract: "Remove another cell from the installation for good.",
        discussion: scope.help(
            """
            Run it in the cell that `busbar init` has made, after you have moved the other cell's accounts away. It revokes that \
            cell's nodes, tokens and recovery kits, releases its accounts, and makes all cells forget its addresses. It shows this \
            first, and asks. The name cannot be used again. If it is interrupted, run it again.
            """
        )
    )

    @Argument(help: "The name of the cell to retire.")
    var cell: String

    @Flag(help: "Retire it although it runs and hosts accounts, which it then cannot serve to other cells.")
    var force: Bool = false

    @Flag(help: "Do not ask.")
    var yes: Bool = false

    @OptionGroup var node: AdminOptions

    func run() async throws {
        let client: AdminClient = try node.client()
        var input: RetireInput = try RetireInput.with { $0.cell = cell }
        input.force = force ? true : nil
        let preview: RetireView = try client.call(\.retire, input)
        if !preview.isRetired {
            try Confirmation.ask(consequences: preview.consequences, question: "Retire cell \(cell)?", yes: yes)
        }
        input.confirm = true
        let warnings: [String] = try client.call(\.retire, input).warnings
        print(
            "Cell \(cell) is retired. Stop its nodes, and remove them from gossip.seeds and cells wherever you have listed them."
        )
        for warning in warnings { StandardStreams.say("Warning: \(warning)") }
    }
}
