import Consensus
import Testing

@testable import Replication

@Suite struct CellRoomTests {
    @Test func aDiskAtTheLimitStaysFullForAWhile() throws {
        let member = try LoneMember()
        let replica = member.replica
        let queue = RecordingQueue()
        var free: UInt64 = 1000
        let room = CellRoom(minimum: 800) { free }
        let steps: [(UInt64, Bool)] = [(1000, false), (899, true), (950, true), (1000, false), (950, false)]
        for (bytes, isFull) in steps {
            free = bytes
            room.look(replica, queue)
            #expect(replica.isFull == isFull && queue.isFull == isFull, "\(bytes) bytes are free")
        }
        #expect(replica.roomBytes == 50 && queue.roomBytes == 50)
    }
}
