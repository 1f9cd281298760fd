import AdminAPI
import NodeSupport

/// Chooses the cells for new tenants. Each goes to the cell with the least load, and is expected to add that of an average tenant.
struct TenantPlacement {
    struct Cell: Equatable {
        let name: String
        var accounts: Int
        /// Operations per second.
        var rate: Double
    }

    private(set) var cells: [Cell]
    private let usualRate: Double

    /// While no cell is busy, load is only noise, and the numbers of accounts decide.
    init(_ measured: [Cell]) {
        precondition(!measured.isEmpty, "a tenant needs a cell")
        let isBusy: Bool = measured.contains { $0.rate >= Double(BalancePlan.Limits().minimumRate) }
        cells = isBusy ? measured : measured.map { Cell(name: $0.name, accounts: $0.accounts, rate: 0) }
        usualRate = cells.reduce(0) { $0 + $1.rate } / Double(max(1, cells.reduce(0) { $0 + $1.accounts }))
    }

    /// The cell for the next tenant.
    mutating func next() -> String {
        var least: Int = 0
        for (index, cell) in cells.enumerated()
        where cell.rate < cells[least].rate || cell.rate == cells[least].rate && cell.accounts < cells[least].accounts {
            least = index
        }
        cells[least].accounts += 1
        cells[least].rate += usualRate
        return cells[least].name
    }

    /// Measures the cells that can take a tenant for a second, and names the others.
    static func measure(_ group: LocalGroup) async throws -> TenantPlacement {
        let start: ContinuousClock.Instant = .now
        let before: GroupAnswers<CellLoad> = group.takingAccounts().ask { cell in
            let client: AdminClient = try cell.client()
            guard try !client.call(\.cellDrainStatus).draining else {
                throw AdminClient.Failure(description: "it is drained")
            }
            return try client.call(\.load)
        }
        for fault in before.failed { StandardStreams.say("Warning: no tenant goes to \(fault)") }
        guard !before.found.isEmpty else {
            throw AdminClient.Failure(description: "No cell can take a tenant. Nothing was changed.")
        }
        try await Task.sleep(for: .seconds(1))
        let after: [CellLoad] = try before.found.map { try $0.cell.client().call(\.load) }
        let seconds: Double = (ContinuousClock.now - start) / .seconds(1)
        let operations: (CellLoad) -> Double = { $0.accounts.reduce(0) { $0 + Double($1.operations) } }
        return TenantPlacement(
            zip(before.found, after).map { first, last in
                let done: Double = max(0, operations(last) - operations(first.value))
                return Cell(name: first.cell.name, accounts: last.accounts.count, rate: done / seconds)
            }
        )
    }
}
