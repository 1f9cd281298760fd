import AdminAPI
import ArgumentParser
import NodeSupport
import Trust

struct RetireCommand: ScopedCommand {
    static let scope: CommandScope = .firstCell
    static let needsAllCells: Bool = true
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "retire",
        abstract: "Remove another cell from the installation for good.",
        discussion: scope.help(
            """
            Run it in the cell that `busbar init` has made. It revokes the other cell's nodes, tokens and recovery kits, releases \
            its accounts, and makes all cells forget its addresses. It shows this first, and asks. The name cannot be used again. \
            If it is interrupted, run it again.

            For a cell of this machine's group, it first moves the accounts to the other cells and keeps the usage, and afterwards \
            stops the node on this machine. On another machine of the group, it then only does the latter. The accounts of any \
            other cell must be moved before.
            """
        )
    )

    @Argument(help: "The name of the cell to retire.")
    var cell: String

    @Flag(help: "Retire it although it runs and hosts accounts, without moving them.")
    var force: Bool = false

    @Flag(help: "Do not ask.")
    var yes: Bool = false

    @OptionGroup var node: AdminOptions

    func run(in group: LocalGroup) async throws {
        guard cell != group.names[0], group.record?.state(of: cell) != nil else {
            return try await run(on: group.first)
        }
        try await CellRemoval(of: cell, from: group, isForced: force, isAgreed: yes).run()
    }

    func run() async throws {
        let client: AdminClient = try node.client()
        var input: RetireInput = try RetireInput.with { $0.cell = cell }
        input.force = force ? true : nil
        let preview: RetireView = try client.call(\.retire, input)
        if !preview.isRetired {
            try Confirmation.review(preview.plan, question: "Retire cell \(cell)?", yes: yes)
        }
        input.confirm = true
        let warnings: [String] = try client.call(\.retire, input).warnings
        print(
            "Cell \(cell) is retired. Stop its nodes, and remove them from gossip.seeds and cells wherever you have listed them."
        )
        for warning in warnings { StandardStreams.say("Warning: \(warning)") }
    }
}

extension RetireView {
    /// A retirement cannot be undone, so it always needs a confirmation.
    var plan: ChangePlan {
        var plan: ChangePlan = ChangePlan()
        plan.steps = consequences.map { $0.hasSuffix(".") ? String($0.dropLast()) : $0 }
        plan.losses = ["the cell is gone for good, and cannot be recovered from its backups"]
        return plan
    }
}
