import Assembly
import Backups
import BusFeeds
import Delivery
import EventModel
import MemoryPorts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import RetainedBuses
@testable import RouterTestSupport
@testable import Subscribers

/// An owner that the test answers for.
private final class ScriptedFeed: BusFeed {
    let shard: VirtualShard
    var requests: [FeedRequest] = []
    private var pending: (read: FeedRead, completion: FeedCompletion<FeedPage>)?
    var from: BusPosition? { pending?.read.from }

    init(_ shard: VirtualShard) { self.shard = shard }

    func perform(_ request: FeedRequest, on link: FeedLink, completion: @escaping FeedCompletion<FeedStatus>) {
        requests.append(request)
        let position = BusPosition(epoch: 0, next: 1)
        shard.post { completion(.success(FeedStatus(position: position, head: position))) }
    }

    func read(_ read: FeedRead, completion: @escaping FeedCompletion<FeedPage>) { pending = (read, completion) }
    func cancelRead(on link: FeedLink) { pending = nil }
    func mayStillUse(_ page: FeedPage, readAt: Timestamp, on link: FeedLink) -> Bool { true }

    func answer(_ result: Result<FeedPage, FeedRefusal>) throws {
        let completion = try #require(pending).completion
        pending = nil
        completion(result)
        shard.advance(by: .seconds(2))
    }

    /// The data of each event is its sequence plus a hundred times the epoch.
    func answer(_ sequences: ClosedRange<UInt64>, epoch: UInt64) throws {
        let events = sequences.map { sequence in
            let entry = PublishedEntry(
                data: Array("\(epoch * 100 + sequence)".utf8)[...],
                contentType: "application/json"
            )
            return RetainedEvent(
                entry,
                id: "\(sequence)",
                publisher: RouterScene.a,
                sequence: sequence,
                time: shard.now
            )
        }
        let next = sequences.upperBound + 1
        try answer(.success(FeedPage(events: events, next: BusPosition(epoch: epoch, next: next), head: next)))
    }
}

@Suite struct RestoredOwnerTests {
    @Test func aRewindFromBeforeTheRestoreStillPassesTheWindowOfAFIFOQueue() throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe(to: scene.queue("q.fifo"))
        try scene.publish(4, groups: 4)
        scene.wait(1)
        try scene.update(arn) { $0.isRunning = false }
        _ = try scene.result { scene.subscribers.rewind(arn, to: .horizon, completion: $0) }.get()
        try StoreRenewal.renew(scene.node.store, origin: 2)
        scene.node.restart()
        try scene.update(arn) { $0.isRunning = true }
        scene.wait(5)
        #expect(try scene.status(arn).position.epoch > #require(scene.subscribers.record(arn)).run.head.epoch)
        #expect(scene.numbers(in: "q.fifo").sorted() == [1, 1, 2, 2, 3, 3, 4, 4])
    }

    @Test func aSubscriberAttachesAgainAndSkipsNoEventOfTheNewEpoch() throws {
        let scene = try SubscriberScene()
        let feed = ScriptedFeed(scene.node.shard)
        let host = PumpHost(scene.node.router, feed: feed)
        host.isServing = true
        let pump = SubscriberPump(scene.record("s", to: Script.arn), progress: nil, host: host)
        scene.node.router.context.subscribers.existing.insert(pump.record.rule)
        pump.poke()
        scene.wait(1)
        try feed.answer(1...5, epoch: 0)
        try feed.answer(.failure(FeedRefusal(.unattached, "unknown")))
        let position = BusPosition(epoch: 0, next: 6)
        #expect(feed.requests.last == .attach(pump.record.attachment, .position(position)) && feed.from == position)
        try feed.answer(3...4, epoch: 1)
        #expect(scene.script.delivered == [1, 2, 3, 4, 5, 103, 104] && feed.from == BusPosition(epoch: 1, next: 5))
        #expect(pump.reader.safePosition == BusPosition(epoch: 1, next: 5))
    }
}
