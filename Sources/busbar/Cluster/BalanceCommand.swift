import AdminAPI
import ArgumentParser
import NodeSupport

struct BalanceCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "balance",
        abstract: "Measure the load of cells, and propose account moves that even it out.",
        discussion: CommandScope.group.help(
            """
            Outside of a cell group, name one member of each cell that takes part. Load is the API calls, accepted events and deliveries per second. An account \
            pauses while it moves. If the cells have different tokens, give --token-file once for each --admin.
            """
        )
    )

    @Option(parsing: .singleValue, help: "The admin address of a member; repeat it for each cell.")
    var admin: [String] = []

    @Option(parsing: .upToNextOption, help: "Instead of --admin: the configuration files of members on this machine.")
    var config: [String] = []

    @OptionGroup var credentials: AdminCredentials

    @Option(help: "Seconds to measure.")
    var seconds: Int = 30

    @Option(help: "Percent by which a cell may exceed the mean load.")
    var tolerance: Int = BalancePlan.Limits().tolerance

    @Option(help: "Operations per second below which a cell keeps its accounts.")
    var minLoad: Int = BalancePlan.Limits().minimumRate

    @Option(help: "The maximum number of moves.")
    var maxMoves: Int = BalancePlan.Limits().maximumMoves

    @Option(parsing: .singleValue, help: "An account that must not move; repeat it for several.")
    var keep: [String] = []

    @Flag(help: "Run the moves, one at a time, and stop at the first that fails.")
    var apply: Bool = false

    @Flag(help: "Print the plan as JSON.")
    var json: Bool = false

    private static let tooFewCells: ValidationError = ValidationError(
        "Name at least two cells, either with --admin or with --config"
    )

    func validate() throws {
        guard admin.count + config.count != 1, admin.isEmpty || config.isEmpty else { throw Self.tooFewCells }
        for (name, value, range) in [
            ("seconds", seconds, 1...86_400), ("tolerance", tolerance, 1...1_000),
            ("min-load", minLoad, 0...1_000_000_000),
            ("max-moves", maxMoves, 1...1_000),
        ] where !range.contains(value) {
            throw ValidationError("--\(name) takes \(range.lowerBound) to \(range.upperBound)")
        }
    }

    func run() async throws {
        guard admin.isEmpty, config.isEmpty else { return try await balance(clients()) }
        guard let whole = try LocalGroup.find(credentials) else { throw Self.tooFewCells }
        let group: LocalGroup = whole.takingAccounts()
        CommandScope.announce("cells \(group.names.joined(separator: ", "))")
        let answers: GroupAnswers<AdminClient> = group.ask { cell in
            let client: AdminClient = try cell.client()
            _ = try client.call(\.load)
            return client
        }
        if !answers.found.isEmpty { try await balance(answers.found.map(\.value), repetitions: 3) }
        try answers.reportFailures()
    }

    /// The leaders of a group move by themselves after a machine has joined, so its measurement gets `repetitions`.
    private func balance(_ clients: [AdminClient], repetitions: Int = 0) async throws {
        let before = try clients.map { try $0.call(\.load) }
        if let twice = before.first(where: { load in before.count { $0.cell == load.cell } > 1 }) {
            throw ValidationError("Cell \(twice.cell) is named twice")
        }
        if let unknown = Set(keep).subtracting(before.flatMap(\.accounts).map(\.id)).min() {
            throw ValidationError("--keep names \(unknown), which none of these cells hosts")
        }
        StandardStreams.say("Measuring for \(seconds) s.")
        try await Task.sleep(for: .seconds(seconds))
        var limits = BalancePlan.Limits()
        (limits.tolerance, limits.minimumRate, limits.maximumMoves, limits.kept) = (
            tolerance, minLoad, maxMoves, Set(keep)
        )
        let after = try clients.map { try $0.call(\.load) }
        if repetitions > 0, let changed = zip(before, after).first(where: { $0.epoch != $1.epoch })?.1.cell {
            StandardStreams.say("The leader of \(changed) has changed.")
            return try await balance(clients, repetitions: repetitions - 1)
        }
        let plan = try BalancePlan.checked(before: before, after: after, limits: limits) { move in
            try zip(clients, before).first { $0.1.cell == move.from }.flatMap { try Self.objection(to: move, at: $0.0) }
        }
        for line in json ? [String(decoding: plan.jsonBytes, as: UTF8.self)] : lines(plan) { print(line) }
        guard apply else { return }
        _ = StandardStreams.flush()
        for move in plan.moves {
            for (client, load) in zip(clients, before) where load.cell == move.from {
                try await Self.run(move, at: client)
            }
        }
    }

    private func clients() throws -> [AdminClient] {
        guard admin.isEmpty else { return try ClusterCommand.Rotate.clients(admin, credentials) }
        return try config.map { file in
            let node = try LocalNode(file: file)
            guard let url = node.url else { throw ValidationError("admin.port is 0 in \(file): use --admin") }
            return try credentials.client(url, node: node)
        }
    }

    private static func objection(to move: BalancePlan.Move, at client: AdminClient) throws -> String? {
        let view: MoveCheckView? =
            try client.ifAvailable(\.checkMove, .with { ($0.account, $0.to) = (move.account, move.to) })
        for text in view?.warnings ?? ["cell \(move.from) could not check the settings of cell \(move.to)"] {
            StandardStreams.say("\(move.account): Warning: \(text).")
        }
        let reasons = (view?.obstacles ?? []) + (view?.gaps ?? [])
        return reasons.isEmpty ? nil : reasons.joined(separator: "; ")
    }

    private static func run(_ move: BalancePlan.Move, at client: AdminClient) async throws {
        let say = { (line: String) in StandardStreams.say("\(move.account): \(line)") }
        let advice =
            "The remaining moves were not begun. `busbar account move \(move.account) --to \(move.to)` at \(move.from) continues"
        do {
            let view = try await AccountCommand.Move.follow(move.account, to: move.to, at: client, report: say)
            guard view.state == .moved else { throw ExitCode(1) }
            for line in view.advice ?? [] { say(line) }
        } catch {
            StandardStreams.say("\(advice) this one.")
            throw error
        }
    }

    private func lines(_ plan: BalancePlan) -> [String] {
        let cells = plan.cells.map { [$0.cell, $0.leader, "\($0.accounts)", "\($0.rate)", "\($0.rateAfter)"] }
        let lines = TextTable.lines([["CELL", "LEADER", "ACCOUNTS", "LOAD", "AFTER"]] + cells) + plan.notes + [""]
        guard !plan.moves.isEmpty else { return lines + ["No move is proposed."] }
        let moves = plan.moves.map { [$0.account, $0.from, $0.to, "\($0.rate)", "\($0.storedBytes >> 20) MB"] }
        return lines + TextTable.lines([["ACCOUNT", "FROM", "TO", "LOAD", "DATA"]] + moves)
            + (apply ? [] : ["Nothing was changed. With --apply, the command measures again and moves the accounts."])
    }
}
