import Consensus
import MemoryPorts
import Testing

/// Members tell the active one when their disks have too little room.
struct ReplicaRoomTests {
    private let net: ReplicaNet
    private let active: Replica
    private let others: [(id: UInt64, replica: Replica)]

    init() throws {
        let net = try ReplicaNet(seed: 31)
        #expect(net.run { net.active != nil })
        let active = try #require(net.active?.replica)
        let machines = net.machines.values.sorted { $0.member.id < $1.member.id }
        others = machines.compactMap { machine in machine.replica.map { (machine.member.id, $0) } }
            .filter { $0.1 !== active }
        (self.net, self.active) = (net, active)
    }

    @Test func aCellIsFullWhenMostDisksAre() {
        others[0].replica.isFull = true
        #expect(net.run { active.isFull(others[0].id) })
        #expect(!active.isCellFull, "two members have room")
        others[1].replica.isFull = true
        #expect(net.run { active.isCellFull })
        others[0].replica.isFull = false
        #expect(net.run { !active.isCellFull })
    }

    @Test func theRoomOfACellIsThatOfMostDisks() {
        active.roomBytes = 3_000
        #expect(active.cellRoomBytes > 3_000, "nobody has told of a disk with less")
        others[0].replica.roomBytes = 10
        others[1].replica.roomBytes = 2_000
        #expect(net.run { active.cellRoomBytes == 2_000 })
        others[1].replica.roomBytes = 5
        #expect(net.run { active.cellRoomBytes == 10 })
        others[0].replica.roomBytes = 9_000
        #expect(net.run { active.cellRoomBytes == 3_000 })
    }

    @Test func theLeaderLearnsOfCorruptStores() {
        others[0].replica.isCorrupt = true
        #expect(net.run { active.isCorrupt(others[0].id) })
        #expect(!active.areOthersCorrupt)
        others[1].replica.isCorrupt = true
        #expect(net.run { active.areOthersCorrupt })
    }

    @Test func aSilentMemberIsNoSuccessor() {
        #expect(net.run { active.successors.count == 2 })
        others[0].replica.stop()
        #expect(net.run { active.successors.map(\.id) == [others[1].id] })
    }
}
