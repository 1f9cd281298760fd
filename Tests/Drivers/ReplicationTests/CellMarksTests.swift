import Consensus
import MemoryPorts
import Testing

@testable import Replication

/// The marks between the changes in the log of a cell.
@Suite struct CellMarksTests {
    /// The disk of a member may have lost entries that the member had confirmed. Only a copy of the store that has them helps it.
    @Test func aCheckpointEndsBehindAllChanges() throws {
        let member = try LoneMember()
        let (log, replica) = (member.log, member.replica)
        let queue = RecordingQueue()
        let marks = CellMarks(clock: member.shard)
        for _ in 0..<2 { _ = try marks.submit([[1]], behind: marks.next(for: replica), to: replica, queue) }
        #expect(queue.markIndices.last == log.lastIndex - 2)
        marks.markEnd(of: replica, queue)
        #expect(queue.markIndices.last == log.lastIndex)
    }
}
