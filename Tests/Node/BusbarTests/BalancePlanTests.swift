import SansIO
import Testing

@testable import AdminAPI

@Suite struct BalancePlanTests {
    /// One second of cells whose accounts have these rates.
    private func loads(_ rates: [[UInt64]]) -> [CellLoad] {
        rates.enumerated().map { cell, rates in
            CellLoad(
                cell: "\(cell)",
                leader: "n",
                trustDomain: "d",
                epoch: "e",
                uptime: 1_000,
                certificates: [["*.account.d"]],
                accounts: rates.enumerated().map {
                    .init(id: String(100_000_000_000 + cell * 100 + $0), operations: $1)
                }
            )
        }
    }

    @Test func aMoveThatItsCheckRefusesGivesWayToAnother() throws {
        let after = loads([[500, 400, 300], [0]])
        let best = try #require(try plan(after).moves.first)
        let other = try plan(after) { $0.account == best.account ? "no region" : nil }
        #expect(!other.moves.isEmpty && !other.moves.contains { $0.account == best.account })
        let none = try plan(after) { _ in "no region" }
        #expect(none.moves.isEmpty && none.notes.first?.hasSuffix("no region") == true)
    }

    private func plan(_ after: [CellLoad], check: (BalancePlan.Move) -> String? = { _ in nil }) throws -> BalancePlan {
        var before = after
        for cell in before.indices {
            (before[cell].uptime, before[cell].epoch) = (0, "e")
            for account in before[cell].accounts.indices { before[cell].accounts[account].operations = 0 }
        }
        return try BalancePlan.checked(before: before, after: after, limits: .init(), check: check)
    }

    @Test func cellsOfOneIssuerNeedNoCoverageInAdvance() throws {
        var after = loads([[500, 500], []])
        (after[0].issuer, after[1].certificates) = ("d/hub", [[]])
        #expect(try plan(after).moves.isEmpty)
        after[1].issuer = "d/hub"
        #expect(try plan(after).moves.count == 1)
    }

    @Test func equalAccountsAreSpread() throws {
        #expect(try plan(loads([[500, 500, 500], [], []])).cells.map(\.rateAfter) == [500, 500, 500])
    }

    @Test(arguments: [[[9_000], []], [[30, 30], []], [[500, 100], [500]], [[], []]] as [[[UInt64]]])
    func uselessMovesAreNotProposed(rates: [[UInt64]]) throws {
        #expect(try plan(loads(rates)).moves.isEmpty)
    }

    @Test func everyMemberMustCoverTheAccountAndItsOrganization() throws {
        var cells = loads([[500, 500], []])
        cells[1].certificates.append(["100000000001.account.d"])
        #expect(try plan(cells).moves.map(\.account) == ["100000000001"])
        cells[0].accounts[1].organization = "o-a1b2c3d4e5"
        cells[0].certificates[0].append("*.organization.d")
        let blocked = try plan(cells)
        #expect(blocked.moves.isEmpty && blocked.notes.count == 2)
    }

    @Test func aFailoverVoidsTheMeasurement() {
        var cells = loads([[500, 500], []])
        cells[1].epoch = "next"
        #expect(throws: BalancePlan.Failure.self) { try plan(cells) }
    }

    @Test func noPlanRaisesThePeakOrEmptiesACell() throws {
        var random = SeededGenerator(seed: 41)
        for _ in 0..<200 {
            let rates = (0..<4).map { _ in (0..<random.next() % 6).map { _ -> UInt64 in 1 + random.next() % 2_000 } }
            let cells = try plan(loads(rates)).cells
            let peak = cells.map(\.rate).max() ?? 0
            #expect(cells.allSatisfy { $0.rateAfter <= peak && ($0.rate == 0 || $0.rateAfter > 0) })
        }
    }
}
