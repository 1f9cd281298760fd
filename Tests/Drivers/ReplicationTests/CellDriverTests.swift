import Consensus
import MemoryPorts
import Testing

@testable import Replication
@testable import Simulation

/// One failure at a time, in a simulated cell of three members under load.
@Suite final class CellDriverTests {
    private let world = World(seed: 1)
    private let workload = CellWorkload(faults: [])
    private let leader: CellSite

    init() throws {
        workload.prepare(world, nodes: 3)
        workload.begin()
        world.run(for: .seconds(7))
        let found = workload.sites.first(where: \.mayAnswer)
        leader = try #require(found)
    }

    deinit { world.end() }

    /// Expects that another member leads, and that all have every acknowledged change.
    private func expectFailover(checkpoints: Int = 0) {
        world.run(for: .seconds(4))
        workload.rest()
        world.run(for: .seconds(15))
        #expect(workload.checker.violationsOnceSettled(at: world) == [])
        #expect(!leader.mayAnswer)
        let figures = workload.checker.figures
        #expect(figures["checkpoints", default: 0] - figures["crashes within checkpoints", default: 0] == checkpoints)
    }

    @Test func pausedLeaderRestartsAsAStandby() {
        let life = leader.machine.life
        leader.machine.pause()
        world.run(for: .seconds(5))
        leader.machine.resume()
        expectFailover()
        #expect(leader.machine.life > life)
    }

    @Test func leaderHandsOverToTheNamedMember() throws {
        let successor = try #require(workload.sites.last { $0 !== leader })
        #expect(successor.process?.driver.beginHandOver(to: nil) == "this member is not the leader")
        #expect(leader.process?.driver.beginHandOver(to: "east-1") == "east-1 cannot become the leader")
        #expect(leader.process?.driver.beginHandOver(to: successor.name) == nil)
        expectFailover()
        #expect(successor.mayAnswer)
    }

    @Test func onlyCommittedEntriesAreRead() throws {
        let driver = try #require(leader.process?.driver)
        let log = try #require(driver.cellLog)
        for site in workload.sites where site !== leader { site.machine.pause() }
        world.run(for: .milliseconds(100))
        driver.beginCheckpoint()
        let committed = try #require(driver.replica?.commitIndex)
        try #require(log.firstIndex <= committed && committed < log.lastIndex)
        let all = try #require(try driver.committed(after: log.firstIndex - 1, bytes: .max))
        #expect(all.commitIndex == committed && log.firstIndex + UInt64(all.entries.count) == committed + 1)
        #expect(try driver.committed(after: log.lastIndex, bytes: .max)?.entries == [])
        #expect(try driver.committed(after: log.lastIndex + 1, bytes: .max) == nil)
        try #require(log.firstIndex > 1)
        #expect(try driver.committed(after: log.firstIndex - 2, bytes: .max) == nil)
    }

    @Test func stoppingLeaderHandsOver() {
        leader.process?.leave()
        expectFailover()
    }

    @Test func corruptStoreIsReplacedByACheckpoint() {
        leader.isCorrupt = true
        expectFailover(checkpoints: 1)
    }

    @Test func memberWithoutDataIsAddedAgain() {
        workload.replace(leader)
        expectFailover(checkpoints: 1)
    }

    @Test func memberWithAFullDiskWaitsForRoom() {
        leader.machine.store.faults.isFull = true
        world.run(for: .seconds(3))
        #expect(leader.process?.driver.setup.board.status.obstacle == "the disk is full")
        leader.machine.store.faults.isFull = false
        expectFailover()
    }
}
