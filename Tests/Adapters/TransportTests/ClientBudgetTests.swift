import HTTP2
import Testing

@testable import Transport

/// Whose bodies may take how much, across connections.
@Suite struct ClientBudgetTests {
    @Test func aBudgetOutlivesItsConnectionsWhileBytesAreHeld() {
        var budgets = ClientBudgets(limit: 100, total: 1000)
        var held = [HeldBytes(budgets.join("a"))]
        #expect(held[0].add(80))
        budgets.leave("a")
        held.append(HeldBytes(budgets.join("a")))
        #expect(!held[1].add(30) && held[1].add(20))
        #expect(budgets.held == 100)
        budgets.leave("a")
        held = []
        // Others' coming and going is when those without bytes are looked for.
        _ = budgets.join("b")
        budgets.leave("b")
        #expect(budgets.count == 0 && budgets.held == 0)
    }

    @Test func budgetsOfManyClientsAreForgotten() {
        var budgets = ClientBudgets(limit: 100, total: 100_000)
        var held: [HeldBytes] = []
        for number in 0..<500 {
            let bytes = HeldBytes(budgets.join("\(number)"))
            #expect(bytes.add(10))
            held.append(bytes)
            budgets.leave("\(number)")
        }
        #expect(budgets.count == 500)
        held = []
        for _ in 0..<500 {
            _ = budgets.join("other")
            budgets.leave("other")
        }
        #expect(budgets.count == 0 && budgets.held == 0)
    }

    @Test func whoTakesMuchLeavesHalfOfTheRest() {
        let all = ByteBudget(limit: 1000)
        let parts = (0..<4).map { all.part($0, limit: 800, assured: 50) }
        var held: [HeldBytes] = []
        let taken = parts.map { part in
            held.append(HeldBytes(part))
            while held[held.count - 1].add(10) {}
            return part.held
        }
        #expect(taken == [500, 250, 120, 60])
        #expect(!HeldBytes(parts[0]).add(1))
        // What is assured needs only room in the whole.
        held.append(HeldBytes(all.part(9, limit: 800, assured: 50)))
        #expect(held[4].add(50) && !held[4].add(1))
        #expect(all.held == 980)
        held = []
        #expect(all.held == 0)
    }

    /// Whoever names an account without proof takes nothing from those who have proved that they are the account.
    @Test func accountsHaveTheirOwnBudgetsBesidesTheAddress() {
        var budgets = ClientBudgets(limit: 400, total: 1600, assured: 10, knowsAccounts: true)
        let address = budgets.join("proxy")
        var held: [HeldBytes] = []
        func fill(_ budget: ByteBudget) -> Int {
            let before = budget.held
            let bytes = HeldBytes(budget)
            held.append(bytes)
            while bytes.add(10) {}
            return budget.held - before
        }
        #expect(fill(budgets.claimed(1, at: address)) == 200)
        #expect(fill(budgets.claimed(nil, at: address)) == 50)
        #expect(fill(budgets.claimed(2, at: address)) == 70)
        #expect(fill(budgets.account(1)) == 400)
        #expect(fill(budgets.account(2)) == 400)
    }
}
