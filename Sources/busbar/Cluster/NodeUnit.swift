import AdminAPI
import ArgumentParser
import NodeSettings

/// The systemd unit of one node on this machine.
struct NodeUnit {
    let cell: CellGroup.Cell
    /// False for a single node and an edge.
    let isMember: Bool
    let client: AdminClient
    private let patience: Duration

    init(_ cell: CellGroup.Cell, isMember: Bool, patience: Duration) throws {
        self.cell = cell
        self.isMember = isMember
        self.patience = patience
        client = try AdminOptions.parse(["--config", cell.file]).client(nil)
    }

    var name: String { cell.unit }

    /// Waits until the cell can spare this member for a restart. Returns why it cannot; nil if it can.
    func need(within limit: Duration) async throws -> String? {
        let own: SpareWatch.Member = SpareWatch.Member(title: "Cell \(cell.name)", name: cell.node, client: client)
        return try await SpareWatch.awaitSpare([own], during: .restart, within: limit)
    }

    /// A leader hands over as it stops. `busbar cell hand-over` would also suspend the cell's preference for it.
    func restart() async throws {
        try GroupUnits.systemctl(["restart"], cell)
        try await awaitReturn()
    }

    /// Returns when the node serves, and its leader counts on it.
    func awaitReturn() async throws {
        try await Self.wait(for: "\(cell.node) is not back in cell \(cell.name)", within: patience) {
            guard isMember else { return try client.ifAvailable(\.accounts) != nil }
            guard let view = try client.ifAvailable(\.members), view.serving != false else { return false }
            return view.members.contains { $0.name == cell.node && $0.trouble == nil }
        }
    }

    static func wait(for problem: String, within patience: Duration, until isDone: () throws -> Bool) async throws {
        let deadline: ContinuousClock.Instant = .now + patience
        while try !isDone() {
            guard .now < deadline else {
                throw JoinFailure(
                    "\(problem) after \(patience.components.seconds) s; `busbar doctor` shows why. Then run the command again"
                )
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}
