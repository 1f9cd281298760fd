import Accounting
import Assembly
import BusFeeds
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

@testable import RetainedBuses

/// What subscribers cost the store when the log is not in memory, as after a change of leader.
@Suite struct FeedCostTests {
    private let scene: FeedScene

    init() throws { scene = try FeedScene() }

    /// Publishes events of these sizes, with a write for each list, and restarts the node.
    private func fill(_ writes: [[Int]]) throws {
        for sizes in writes {
            try scene.publish(sizes.map { FeedScene.entry("'\(String(repeating: "x", count: $0))'") })
        }
        try scene.restart()
    }

    private func client(at sequence: UInt64) throws -> FeedScene.Client {
        let position = BusPosition(epoch: try scene.log.head.epoch, next: sequence)
        return try scene.attach(scene.client(), at: .position(position))
    }

    private func trips(_ work: () throws -> Void) rethrows -> Int {
        let before = scene.disk.operations
        try work()
        return scene.disk.operations - before
    }

    @Test(arguments: 0..<6 as Range<UInt64>) func attachingAndTheFirstReadTakeFewRoundTrips(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let sizes: [ClosedRange<Int>] = [1...1, 1...2_000, 20_000...20_000]
        let (size, most) = (sizes[Int(seed) % 3], seed < 3 ? 1 : 8)
        var writes: [[Int]] = []
        while writes.joined().count < 256 {
            writes.append(
                (0..<Int.random(in: 1...most, using: &generator)).map { _ in .random(in: size, using: &generator) }
            )
        }
        // The end of the log says nothing about the size of the earlier events.
        try fill(writes + [Array(repeating: 1, count: 300)])
        for sequence in [255, UInt64.random(in: 2..<255, using: &generator)] {
            let client = try client(at: sequence)
            try scene.restart()
            let attaching = try trips {
                let status = try scene.perform(.attach(client.attachment, .position(client.position)), by: client).get()
                #expect(status.oldestTime != nil)
            }
            #expect(attaching <= 3)
            #expect(trips { scene.read(client) } <= 3)
            #expect(client.page?.events.first?.sequence == sequence)
        }
    }

    @Test func aStartAtATimeTakesARoundTripForEachHalving() throws {
        var times: [Timestamp] = []
        for number in 1...600 {
            scene.clock.advance(by: .milliseconds(2))
            times.append(scene.node.router.context.clock.wall)
            try scene.publish([number])
        }
        try scene.restart()
        for sequence in [1, 255, 256, 257, 500, 600] {
            let log = try scene.log
            let count = try trips {
                let found = try scene.wait { log.sequence(at: times[sequence - 1], completion: $0) }.get()
                #expect(found == sequence)
            }
            #expect(count <= 11)
        }
    }

    @Test(arguments: [20, 150, 2_000]) func pagesOfAnySizeReadEachBlockOnce(events: Int) throws {
        // These are ten blocks, which the first chunks do not cover.
        try fill([Array(repeating: 100, count: 2_500)])
        let clients = [try client(at: 100), try client(at: 1_000)]
        var sequences: [[UInt64]] = [[], []]
        let count = trips {
            for _ in 0..<2_500 / events + 10 {
                for (index, client) in clients.enumerated() where client.position.next <= 2_500 {
                    client.events = events
                    scene.read(client)
                    sequences[index] += client.page?.events.map(\.sequence) ?? []
                }
                scene.clock.advance(by: .milliseconds(300))
            }
        }
        #expect(sequences == [Array(100...2_500), Array(1_000...2_500)])
        #expect(count <= 10)
    }

    @Test func expandedEventsAreBoundedAndFreed() throws {
        try fill(Array(repeating: [40_000], count: 40))
        let memory = scene.node.router.ledger.memory
        memory.limits[.parsed] = 4 << 20
        let client = try client(at: 1)
        client.events = 3
        #expect(scene.drain(client) == Array(1...40))
        #expect((1...1 << 20).contains(memory.bytes(for: .parsed)))
        scene.clock.advance(by: ExpandedChunks.patience * 2)
        #expect(memory.bytes(for: .parsed) == 0)
    }

    @Test func statusesNeitherWaitForASlowStoreNorDelayReads() throws {
        try fill([Array(repeating: 1, count: 100)])
        let (reader, others) = (try client(at: 1), try (2...30).map { try client(at: $0) })
        try scene.restart()
        scene.disk.latency = .seconds(2)
        var statuses: [FeedStatus] = []
        for other in others {
            scene.readers.perform(.report(other.position), on: other.link) { statuses += (try? [$0.get()]) ?? [] }
        }
        scene.clock.run()
        scene.read(reader)
        scene.clock.advance(by: OldestTimes.patience)
        #expect(statuses.map(\.position) == others.map(\.position))
        scene.clock.advance(by: .seconds(2))
        #expect(reader.page?.events.count == 100)
        for other in others {
            #expect(try scene.perform(.report(other.position), by: other).get().oldestTime != nil)
        }
    }

    @Test func reportsWithoutNewsCostNothing() throws {
        // A node writes its clock and its metrics anyway.
        let (quiet, busy) = (try FeedCostTests().idle(reporting: false), try idle(reporting: true))
        #expect(busy == quiet)
    }

    /// The operations of the store in five minutes, with one subscriber behind and one at the head.
    private func idle(reporting: Bool) throws -> Int {
        try fill([Array(repeating: 1, count: 100)])
        let clients = [try client(at: 50), try client(at: 101)]
        return try trips {
            for _ in 1...10 {
                for client in clients where reporting {
                    _ = try scene.perform(.report(client.position), by: client).get()
                }
                scene.clock.advance(by: .seconds(30))
            }
        }
    }
}
