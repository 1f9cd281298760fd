import AdminAPI
import ArgumentParser
import NodeSettings

/// Starts and restarts the systemd units of a group's cells on this machine.
struct GroupUnits {
    /// All cells of the group.
    private let names: [String]
    /// Those that this machine has.
    let cells: [CellGroup.Cell]
    private let patience: Duration

    /// The files of the machine must list `names` already.
    init(_ names: [String], on machine: GroupMachine, patience: Duration) throws {
        self.names = names
        self.patience = patience
        let group: CellGroup? = try names.first(where: machine.has).flatMap {
            try CellGroup.around(machine.file(of: $0))
        }
        cells = group?.cells.filter { names.contains($0.name) } ?? []
    }

    func client(_ name: String) throws -> AdminClient {
        guard let cell = cells.first(where: { $0.name == name }) else {
            throw JoinFailure("this machine runs no member of cell \(name)")
        }
        return try AdminOptions.parse(["--config", cell.file]).client(nil)
    }

    func isRunning(_ name: String) throws -> Bool { try client(name).isListening }

    private func stopped() throws -> [CellGroup.Cell] { try cells.filter { try !isRunning($0.name) } }

    /// The nodes that run with their share of another set of cells.
    private func outdated() throws -> [CellGroup.Cell] {
        try cells.filter { try client($0.name).ifAvailable(\.cell).map { $0.group != names } ?? false }
    }

    /// What an operator must run instead of `--start`, in this order.
    func commands() throws -> [String] {
        let units: String = try stopped().map(\.unit).joined(separator: " ")
        return try outdated().map {
            "sudo busbar cell may-restart --config \(ShellWord.quoted($0.file)) && sudo systemctl restart \($0.unit)"
        }
            + (units.isEmpty ? [] : ["sudo systemctl enable --now \(units)"])
    }

    func startStopped() throws {
        for cell in try stopped() { try Self.systemctl(["enable", "--now"], cell) }
    }

    /// Restarts the outdated nodes, one at a time. It leaves those that their cell cannot spare while another member is down.
    func restartOutdated() async throws {
        for cell in try outdated() {
            let unit: NodeUnit = try NodeUnit(cell, isMember: true, patience: patience)
            // A cell needs all members for a moment after each handover.
            let need: String? = try await unit.need(within: .seconds(5))
            // Until its first restart in a group, a node keeps the API port to itself.
            if let need, try unit.client.read(\.cell).group != nil {
                print(
                    "\(need). The node therefore keeps its former share of the memory. "
                        + "When all members run, run `busbar cluster grow --cells \(names.count) --start` here."
                )
                continue
            }
            if let need { print("\(need). It pauses during the restart, without which the new cells cannot start.") }
            try await unit.restart()
            try await wait(for: "\(cell.unit) has not read \(cell.file)") {
                try unit.client.ifAvailable(\.cell)?.group == names
            }
            print("Restarted \(cell.unit), which now takes its share of \(names.count) cells.")
        }
    }

    /// Waits until a new cell serves, and the issuing cell knows it as a gateway.
    func awaitFounded(_ name: String) async throws {
        let own: AdminClient = try client(name)
        let issuer: AdminClient = try client(names[0])
        try await wait(for: "cell \(name) does not serve") {
            try own.ifAvailable(\.settings, "") != nil
                && issuer.ifAvailable(\.registry)?.entries.contains { $0.name == name && $0.isGateway } == true
        }
    }

    func awaitLeader(of name: String) async throws {
        let client: AdminClient = try client(name)
        try await wait(for: "cell \(name) has no leader") { try client.ifAvailable(\.cell)?.active != nil }
    }

    private func wait(for problem: String, until isDone: () throws -> Bool) async throws {
        try await NodeUnit.wait(for: problem, within: patience, until: isDone)
    }

    static func systemctl(_ verb: [String], _ cell: CellGroup.Cell) throws {
        _ = StandardStreams.flush()
        guard ChildCommand.succeeds(["systemctl"] + verb + [cell.unit]) else {
            throw JoinFailure(
                "\(cell.unit) has not started; see `journalctl -u \(cell.unit)`, and run the command again"
            )
        }
    }
}
