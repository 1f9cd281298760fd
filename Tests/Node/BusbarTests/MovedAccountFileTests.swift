import EventModel
import MemoryPorts
import Replication
import Testing

@testable import NodeSettings

/// An identity file that still has an account which has moved to another cell.
@Suite final class MovedAccountFileTests: TwoMembers {
    /// Returns the account as the other cell gets it.
    private func moveAway(_ account: String) throws -> [UInt8] {
        let id = try #require(AccountID(account))
        let moving = try command { try $0.exported(id) }
        try command { $0.release(id) }
        return moving
    }

    /// A move by 0.6.0 has left no mark of the account.
    @Test(arguments: [true, false]) func aKeyThatLeavesTheFileOfAMovedAccountIsRefusedUntilThatReturns(isMarked: Bool)
        throws
    {
        let (kept, dropped) = (try standby.addKey(first), try standby.addKey(first))
        try reload(standby)
        let moving = try moveAway(first)
        if !isMarked {
            let former = state
            state.set("departed/\(first)", to: nil)
            store.configure(try former.rowChanges(to: state)) { _ in }
        }
        #expect(try reload(standby).invalid.isEmpty)

        try IdentityFile.edit(standby.identities) { $0.accounts[0].keys.removeAll { $0.id == dropped } }
        try reload(standby, .note)
        for intent in [FileInput.Intent.apply, .confirm] {
            let refusals = Array(try reload(standby, intent, disowns: true).invalid.values)
            #expect(refusals.count == 1 && refusals.allSatisfy { $0.contains("`busbar key delete \(dropped)`") })
        }

        try command { try $0.take(moving, of: try #require(AccountID(first))) }
        #expect(try reload(standby).invalid.isEmpty && keys(leader) == [kept])
    }

    @Test func aFileNeitherChangesNorSilentlyRemovesAMovedAccount() throws {
        try standby.addKey(first)
        try reload(standby)
        let moving = try moveAway(first)
        try IdentityFile.edit(standby.identities) { $0.accounts[0].quotas = ["queues": 1] }
        #expect(try reload(standby, .confirm).invalid.values.contains { $0.contains("has moved to another cell") })
        #expect(state.entries["identity/\(first)"] == nil)

        try IdentityFile.edit(standby.identities) { $0.accounts = [] }
        for intent in [FileInput.Intent.apply, .confirm, .confirm] {
            let refusals = Array(try reload(standby, intent).invalid.values)
            #expect(refusals.count == 1 && refusals.allSatisfy { $0.contains("stays there with its keys") })
        }
        let verdict = try reload(standby, disowns: true)
        #expect(verdict.applied == ["account \(first): no longer follows the identity file, and keeps its keys"])
        #expect(try verdict.invalid.isEmpty && reload(standby).invalid.isEmpty)

        try command { try $0.take(moving, of: try #require(AccountID(first))) }
        #expect(try reload(standby).invalid.isEmpty && keys(leader).count == 1)
    }
}
