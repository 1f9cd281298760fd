import Assembly
import BusFeeds
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

@testable import RetainedBuses

@Suite struct FeedHoldTests {
    @Test func theDefaultRetentionKeepsWhatASubscriberNeeds() throws {
        let scene = try FeedScene()
        let client = try scene.attach(scene.client())
        let time = scene.clock.now
        try scene.publish(1...3)
        try scene.skip(days: 30)
        let status = try scene.perform(.report(client.position), by: client).get()
        #expect(status.head.next == 4 && status.oldestTime == time && status.expiry == nil)
        #expect(scene.drain(client) == [1, 2, 3] && scene.hold() == 1)
        _ = try scene.perform(.detach, by: client).get()
        #expect(client.refusal == .unattached)
        #expect(try scene.log.first == 4)
    }

    @Test func aRetentionThatIsSetIsAnnouncedAndLeavesAGap() throws {
        let scene = try FeedScene(retentionDays: 2)
        let client = try scene.attach(scene.client())
        let time = scene.clock.now
        try scene.publish(1...3)
        let expiry = try #require(try scene.perform(.report(client.position), by: client).get().expiry)
        #expect((.seconds(2 * 86_400) ... .seconds(3 * 86_400)).contains(expiry - time))
        try scene.skip(days: 4)
        try scene.publish([4])
        scene.read(client)
        #expect(client.page?.gap?.sequences == 1..<4)
        #expect(scene.drain(client) == [4])
        #expect(try scene.perform(.seek(.time(time)), by: client).refusal == .invalid)
        #expect(try scene.perform(.seek(.horizon), by: client).get().position.next == 4)
    }

    @Test func aWithdrawnSubscriberHoldsTheLogForTwoWeeksUnlessSpaceIsShort() throws {
        let scene = try FeedScene()
        try scene.attach(scene.client())
        try scene.publish(1...3)
        #expect(scene.hold(isShortOfSpace: true) == 1)
        try scene.setPolicy()
        #expect(scene.hold() == 1 && scene.hold(isShortOfSpace: true) == nil)
        try scene.setPolicy(FeedScene.grant)
        #expect(scene.hold(isShortOfSpace: true) == 1)
        try scene.setPolicy()
        try scene.skip(days: 13)
        #expect(try scene.log.first == 1)
        try scene.skip(days: 2)
        #expect(try scene.log.first == 4)
    }

    @Test func anAccountThatNoCellHostsLosesItsHoldOnlyAfterTwoWeeksAndForWantOfSpace() throws {
        let scene = try FeedScene()
        let client = try scene.attach(scene.client(of: FeedScene.remote))
        try scene.publish(1...3)
        func hold(afterDays days: Int) throws -> UInt64? {
            try scene.skip(days: days)
            scene.clock.advance(by: SilentReaders.interval * 2 + .seconds(10))
            return scene.hold(isShortOfSpace: true)
        }
        #expect(try hold(afterDays: 0) == 1 && hold(afterDays: 13) == 1)
        _ = try scene.perform(.report(client.position), by: client).get()
        #expect(try hold(afterDays: 2) == 1 && hold(afterDays: 13) == 1)
        #expect(try hold(afterDays: 2) == nil && hold(afterDays: 300) == nil)
        #expect(try scene.hold() == 1 && scene.log.first == 1 && scene.drain(client) == [1, 2, 3])
    }

    @Test func aRewindIsDurableAndProgressIsStoredLazily() throws {
        let scene = try FeedScene()
        try scene.publish(1...5)
        let client = try scene.attach(scene.client())
        #expect(scene.hold() == 6)
        _ = try scene.perform(.seek(.horizon), by: client).get()
        _ = try scene.perform(.seek(.latest), by: client).get()
        try scene.restart()
        #expect(scene.hold() == 1)

        let writes = scene.writes
        _ = try scene.perform(.report(BusPosition(epoch: client.position.epoch, next: .max)), by: client).get()
        #expect(scene.hold() == 6 && scene.writes == writes)
        scene.clock.advance(by: ReaderRoster.savingDelay + .seconds(1))
        try scene.restart()
        #expect(scene.hold() == 6)
    }

    @Test func subscribersThatStandStillCauseNoWrites() throws {
        func writes(subscribers: Int) throws -> Int {
            let scene = try FeedScene()
            let clients = try (0..<subscribers).map { _ in try scene.attach(scene.client()) }
            // The backlog of the bus is a metric, whose minutes are written however many subscribers it has.
            scene.node.router.metrics.finish {}
            scene.clock.run()
            let before = scene.writes
            for number in 0..<5 {
                try scene.publish([number])
                for client in clients {
                    try scene.attach(client, at: .position(client.position))
                    _ = try scene.perform(.report(client.position), by: client).get()
                }
                scene.clock.advance(by: .seconds(70))
            }
            return scene.writes - before
        }
        #expect(try writes(subscribers: 50) == writes(subscribers: 0))
    }

    @Test func afterARestoreASubscriberAttachesAgainAndSkipsNoNewEvent() throws {
        let scene = try FeedScene()
        let client = try scene.attach(scene.client())
        try scene.publish(1...2)
        let earlier = scene.image
        try scene.publish(3...5)
        #expect(scene.drain(client) == [1, 2, 3, 4, 5])
        try scene.restore(earlier)
        try scene.publish(6...9)
        #expect(scene.drain(client) == [] && client.refusal == .unattached && scene.hold() == 1)
        _ = try scene.perform(.attach(client.attachment, .position(client.position)), by: client).get()
        #expect(scene.drain(client) == [3, 4, 5, 6])
    }

    @Test func aRestoreEndsAReplayWhereTheLostEventsBegan() throws {
        let scene = try FeedScene()
        let client = try scene.attach(scene.client())
        try scene.publish(1...2)
        let earlier = scene.image
        try scene.publish(3...5)
        client.liveFrom = try scene.log.head
        try scene.restore(earlier)
        try scene.publish(6...7)
        _ = try scene.perform(.attach(client.attachment, .position(client.position)), by: client).get()
        var marks: [Bool?] = []
        repeat {
            scene.read(client)
            marks += client.page?.events.map { $0.document?.isReplay } ?? []
        } while client.page != nil
        #expect(marks == [true, true, false, false])
    }

    @Test func theOwnerListsItsSubscribersInPagesWithTheirLag() throws {
        let scene = try FeedScene()
        var lags: [SubscriberARN: UInt64] = [:]
        for number in 0..<7 {
            lags[try scene.attach(scene.client()).link.subscriber] = UInt64(7 - number)
            try scene.publish([number])
        }
        let first = scene.readers.readers(of: scene.bus, limit: 4)
        let all = first + scene.readers.readers(of: scene.bus, after: first.last?.link.subscriber, limit: 4)
        #expect(all.map(\.link.subscriber) == lags.keys.sorted())
        #expect(all.allSatisfy { lags[$0.link.subscriber] == $0.lag && $0.isHolding })
    }

    @Test func aBusTakesTenThousandSubscribers() throws {
        let scene = try FeedScene()
        scene.store.replicate = nil
        let clients = try (0..<FeedRequests.maximumReaders).map { _ in try scene.attach(scene.client()) }
        let late = scene.client()
        #expect(try scene.refusal(toAttach: late) == .limit)
        #expect(try scene.refusal(toAttach: clients[0]) == nil)
        try scene.revoke(clients[0])
        #expect(try scene.refusal(toAttach: late) == nil)
    }
}
