import Replication
import Testing

@testable import NodeSettings

/// A cell that is restored while an earlier file suspends a key.
@Suite final class RestoredSuspensionTests: TwoMembers {
    @Test func onlyANewFileDeletesTheKey() throws {
        try leader.addKey(first)
        try reload(leader)
        let earlier = try TextFile.read(leader.identities)
        let suspended = "identity/\(first)/key/\(try leader.addKey(first))"
        try reload(leader)
        try DurableFile.write(earlier, to: leader.identities)
        try reload(leader)
        members = [2]
        for _ in 0..<3 { try reload(leader) }
        #expect(try reload(leader).invalid.keys.sorted() == [suspended])
        #expect(state.entries[suspended] != nil && state.isSuspended(suspended))

        try leader.addKey(second)
        #expect(try reload(leader).invalid.isEmpty && state.entries[suspended] == nil)
    }
}
