import Consensus
import MemoryPorts
import SansIO
import TestSupport
import Testing

struct ReplicaTests {
    @Test func oneMemberBecomesActiveAndCommits() throws {
        let net = try ReplicaNet(seed: 1)
        #expect(net.run { net.active != nil })
        let index = try #require(net.submit([[1], [2], [3]]))
        #expect(net.waitForAll(index))
        #expect(net.committed[index]?.data == [3])
        #expect(net.active?.replica?.leaseEnd ?? 0 > net.shard.uptime.milliseconds)
        #expect(net.problems.isEmpty)
    }

    @Test func anotherMemberTakesOverFromADeadOne() throws {
        let net = try ReplicaNet(seed: 2)
        #expect(net.run { net.active != nil })
        let index = try #require(net.submit([[1]]))
        #expect(net.run { net.committed[index] != nil })
        let dead = try #require(net.active).member.id
        net.kill(dead)
        let begin = net.shard.uptime.milliseconds
        #expect(net.run { net.active != nil })
        #expect(net.shard.uptime.milliseconds - begin < 4000)
        let next = try #require(net.submit([[2]]))
        #expect(next > index)
        try net.start(dead)
        #expect(net.waitForAll(next))
        #expect(net.problems.isEmpty)
    }

    @Test func anIsolatedActiveMemberLosesItsRole() throws {
        let net = try ReplicaNet(seed: 3)
        #expect(net.run { net.active != nil })
        let old = try #require(net.active)
        net.isolated = [old.member.id]
        let uncommitted = try #require(net.submit([[9]]))
        #expect(net.run { net.active.map { $0.member.id != old.member.id } ?? false })
        let index = try #require(net.submit([[1], [2]]))
        #expect(old.replica?.role == .standby(active: nil))
        #expect(throws: Replica.Refusal.notActive) { try old.replica?.submit([[3]]) }
        net.isolated = []
        #expect(net.waitForAll(index))
        #expect(net.committed[uncommitted]?.data != [9])
        #expect(net.problems.isEmpty)
    }

    @Test(arguments: [20, 21, 22] as [UInt64])
    func aStandbyThatComesBackDeposesNobody(seed: UInt64) throws {
        let net = try ReplicaNet(seed: seed)
        #expect(net.run { net.active != nil })
        let old = try #require(net.active)
        let roles = old.roles
        let standby = try #require(net.machines.values.first { $0.member.id != old.member.id })
        net.isolated = [standby.member.id]
        _ = net.run(.seconds(10)) { false }
        #expect(standby.replica?.role == .standby(active: nil))
        net.isolated = []
        _ = net.run(.seconds(3)) { false }
        #expect(standby.replica?.role == .standby(active: old.member))
        let index = try #require(net.submit([[1]]))
        #expect(net.waitForAll(index))
        #expect(old.roles == roles)
        #expect(net.problems.isEmpty)
    }

    @Test func aCellThatLostPowerGoesOn() throws {
        let net = try ReplicaNet(seed: 4)
        #expect(net.run { net.active != nil })
        var last: UInt64 = 0
        for value in 0..<50 {
            last = try #require(net.submit([[UInt8(value)]]))
            net.shard.advance(by: .milliseconds(1))
        }
        #expect(net.run { net.committed[last] != nil })
        for id in net.machines.keys.sorted() { net.kill(id) }
        for id in net.machines.keys.sorted() { try net.start(id) }
        #expect(net.run { net.active != nil })
        #expect(net.waitForAll(last))
        #expect(net.problems.isEmpty)
    }

    @Test func aMemberAloneGoesOnAfterACrash() throws {
        let net = try ReplicaNet(seed: 5, members: 1)
        #expect(net.run { net.active != nil })
        let index = try #require(net.submit([[1]]))
        #expect(net.waitForAll(index))
        #expect(net.active?.replica?.leaseEnd == .max)
        net.kill(1)
        try net.start(1)
        #expect(net.run { net.active != nil })
        #expect(net.waitForAll(index))
        #expect(net.problems.isEmpty)
    }

    @Test func aMemberHandsOver() throws {
        let net = try ReplicaNet(seed: 6)
        #expect(net.run { net.active != nil })
        let old = try #require(net.active)
        let index = try #require(net.submit([[1]]))
        #expect(net.waitForAll(index))
        let next = old.member.id % 3 + 1
        try old.replica?.handOver(to: next)
        #expect(old.replica?.leaseEnd == 0)
        #expect(throws: Replica.Refusal.notActive) { try old.replica?.submit([[3]]) }
        #expect(net.run(.milliseconds(500)) { net.active?.member.id == next })
        #expect(net.problems.isEmpty)
    }

    /// The member may still get what it has missed when it is asked.
    @Test(arguments: TestScale.seeds(4, long: 40)) func aMemberThatHasJustComeBackTakesOver(seed: UInt64) throws {
        let net = try ReplicaNet(seed: seed)
        #expect(net.run { net.active != nil })
        let old = try #require(net.active)
        let heir = old.member.id % 3 + 1
        net.kill(heir, losesWrites: false)
        let submit = {
            _ = net.submit([[1], [UInt8](repeating: 2, count: 2000)])
            return false
        }
        _ = net.run(.milliseconds(1000 + net.upTo(2000)), until: submit)
        try net.start(heir)
        _ = net.run(.milliseconds(net.upTo(600)), until: submit)
        try old.replica?.handOver(to: heir)
        #expect(net.run(.seconds(1)) { net.active?.member.id == heir }, "\(net.machines.mapValues { $0.roles })")
        #expect(net.problems.isEmpty)
    }

    @Test(arguments: [2, 3] as [UInt64], [true, false])
    func aSuccessorWaitsForThePredecessorThatItsQuorumNeeds(members: UInt64, returns: Bool) throws {
        let net = try ReplicaNet(seed: 6, members: members)
        #expect(net.run { net.active != nil })
        let old = try #require(net.active)
        let next = old.member.id % members + 1
        #expect(net.waitForAll(try #require(net.submit([[1]]))))
        if members == 3 { net.kill(next % 3 + 1) }
        try old.replica?.handOver(to: next)
        #expect(net.run { net.active?.member.id == next })
        let successor = try #require(net.active?.replica)
        let role = successor.role
        net.kill(old.member.id, losesWrites: false)
        #expect(!net.run(.seconds(5)) { successor.role != role })
        #expect(successor.leaseEnd < net.shard.uptime.milliseconds)
        if returns { try net.start(old.member.id) }
        #expect(net.run(.seconds(8)) { successor.role != role } == !returns)
        #expect((successor.leaseEnd > net.shard.uptime.milliseconds) == returns)
        #expect(net.problems.isEmpty)
    }

    @Test func aHandOverToADeadMemberFails() throws {
        let net = try ReplicaNet(seed: 7)
        #expect(net.run { net.active != nil })
        let old = try #require(net.active)
        let dead = old.member.id % 3 + 1
        #expect(net.run { old.replica?.lastIndex(of: dead) == old.log?.lastIndex })
        net.kill(dead)
        try old.replica?.handOver(to: dead)
        #expect(net.run { net.active?.replica?.leaseEnd ?? 0 > net.shard.uptime.milliseconds })
        #expect(net.submit([[1]]) != nil)
        #expect(net.problems.isEmpty)
    }

    @Test func aLargeEntryPasses() throws {
        let net = try ReplicaNet(seed: 8)
        #expect(net.run { net.active != nil })
        let large = [UInt8](repeating: 7, count: 5 << 20)
        let index = try #require(net.submit([[1], large, [2], large, [3]]))
        #expect(net.waitForAll(index))
        #expect(net.committed[index - 1]?.data == large)
        #expect(net.problems.isEmpty)
    }

    @Test func aFullDiskEndsAMember() throws {
        let net = try ReplicaNet(seed: 9)
        #expect(net.run { net.active != nil })
        let old = try #require(net.active)
        old.files.failure = LogError(.full, "no room")
        #expect(throws: Replica.Refusal.notActive) { try old.replica?.submit([[1]]) }
        #expect(old.failures.map(\.code) == [.full])
        #expect(old.roles.last == .standby(active: nil))
        #expect(net.run { net.active != nil && net.active !== old })
        #expect(net.problems.isEmpty)
    }

    /// libraft asserts that it knows the terms of the entries whose fsync is reported.
    @Test func aPurgeMayOvertakeASlowFsyncOfTheLog() throws {
        let net = try ReplicaNet(seed: 10)
        #expect(net.run { net.active != nil })
        let leader = try #require(net.active)
        let replica = try #require(leader.replica)
        leader.fsyncDelay = .milliseconds(300)
        let index = try #require(net.submit([[1], [2], [3]]))
        #expect(net.run { leader.applied >= index })
        #expect(replica.storedIndex + 1 < index)
        replica.firstWanted = .max
        replica.persisted(upTo: index)
        #expect(net.run { replica.storedIndex >= index })
        #expect(net.waitForAll(try #require(net.submit([[4]]))) && net.problems.isEmpty)
    }

    @Test func aDiskThatFailsWhenTheLogBecomesShorterEndsAMember() throws {
        let net = try ReplicaNet(seed: 10)
        #expect(net.run { net.active != nil })
        let index = try #require(net.submit([[1]]))
        #expect(net.waitForAll(index))
        let old = try #require(net.active)
        old.files.failure = LogError(.failed, "the disk is gone")
        old.replica?.persisted(upTo: index)
        #expect(old.failures.map(\.code) == [.failed])
        #expect(old.roles.last == .standby(active: nil))
    }
}
