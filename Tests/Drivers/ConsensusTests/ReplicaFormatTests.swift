import Consensus
import MemoryPorts
import Testing

/// A new kind of change is used when all members read it.
struct ReplicaFormatTests {
    private func restart(_ id: UInt64, reading format: UInt8, in net: ReplicaNet) throws {
        net.formats[id] = format
        net.kill(id, losesWrites: false)
        try net.start(id)
    }

    @Test func allMembersMustReadAFormat() throws {
        let net = try ReplicaNet(seed: 21)
        for id: UInt64 in 1...2 { try restart(id, reading: 2, in: net) }
        #expect(net.run { net.active != nil })
        net.shard.advance(by: .seconds(2))
        #expect(net.active?.replica?.commonFormat == 1)
        try restart(3, reading: 2, in: net)
        #expect(net.run { net.active?.replica?.commonFormat == 2 })
        #expect(net.problems.isEmpty)
    }

    /// A member that does not answer may still have the earlier version.
    @Test func aMissingMemberCountsAsBefore() throws {
        let net = try ReplicaNet(seed: 22)
        for id: UInt64 in 1...3 { try restart(id, reading: 2, in: net) }
        net.kill(3)
        #expect(net.run { net.active != nil })
        net.shard.advance(by: .seconds(2))
        let active = try #require(net.active?.replica)
        #expect(active.commonFormat == 1)
        #expect(active.format(of: 3) == nil)
        try net.start(3)
        #expect(net.run { active.commonFormat == 2 })
    }

    @Test func aFormatInUseStays() throws {
        let net = try ReplicaNet(seed: 23)
        for id: UInt64 in 1...3 { try restart(id, reading: 2, in: net) }
        #expect(net.run { net.active?.replica?.commonFormat == 2 })
        let index = try #require(net.submit([[1]]))
        #expect(net.waitForAll(index))
        for machine in net.machines.values {
            // Each member finds it in the log.
            machine.replica?.use(format: 2)
            machine.replica?.persisted(upTo: index)
        }
        let former = try #require(net.active).member.id
        net.kill(former)
        let heir = former % 3 + 1
        try restart(heir, reading: 2, in: net)
        #expect(net.machines[heir]?.replica?.usedFormat == 2)
        #expect(net.run { net.active != nil })
        #expect(net.active?.replica?.commonFormat == 2)
        #expect(net.active?.replica?.base(at: index)?.format == 2)
        #expect(net.problems.isEmpty)
    }
}
