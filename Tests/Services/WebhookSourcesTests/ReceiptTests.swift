import Assembly
import EventModel
import MemoryPorts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import RouterTestSupport
@testable import WebhookSources

@Suite struct ReceiptTests {
    @Test func aRepetitionWaitsForTheFirstWrite() throws {
        let source = try SourceScene()
        let replies = (0..<3).map { _ in source.begin(SourceScene.bytes("{'id':1}")) }
        #expect(replies.map(\.status) == [0, 0, 0])
        #expect(source.events().count == 1)
        #expect(replies.map { $0.text.contains("duplicate") } == [false, true, true])
    }

    @Test func aFailedWriteLeavesNoReceipt() throws {
        let source = try SourceScene()
        #expect(source.post("{'id':0}").status == 200)
        source.scene.store.faults.isFull = true
        let replies = (0..<2).map { _ in source.begin(SourceScene.bytes("{'id':1}")) }
        source.scene.shard.advance(by: .seconds(2))
        #expect(replies.map(\.status) == [503, 503])
        source.scene.store.faults.isFull = false
        source.scene.shard.advance(by: .seconds(2))
        source.crash()
        #expect(source.post("{'id':0}").text.contains("duplicate"))
        #expect(source.post("{'id':1}").text.contains("accepted"))
    }

    @Test(arguments: [0, 500, 5_000]) func receiptsSurviveACrash(milliseconds: Int) throws {
        let source = try SourceScene()
        for id in 0..<4 {
            #expect(source.post("{'id':\(id)}").text.contains("accepted"))
            source.scene.shard.advance(by: .milliseconds(milliseconds))
            if id % 2 == 1 { source.crash() }
        }
        for id in 0..<4 { #expect(source.post("{'id':\(id)}").text.contains("duplicate")) }
        #expect(source.events().count == 4)
        source.scene.shard.advance(by: .seconds(5))
        #expect(source.scene.store.statistics.unresolvedDeliveries == 0)
        try source.call("DeleteSource", "'Name':'s'")
        source.crash()
        #expect(source.scene.parts.webhookSources.receiptCounts.kept == 0)
    }

    @Test func theLargestSourceOfTheLargestAccountLosesReceiptsFirst() {
        let index = ReceiptIndex()
        index.limits = ReceiptIndex.Limits(retention: .seconds(10), perSource: 1_024, total: 2_500)
        let key = { ResourceKey(WebhookSource.kind, region: "r", account: $0, name: $1) }
        let (other, quiet, busy) = (key(RouterScene.b, "s"), key(RouterScene.a, "quiet"), key(RouterScene.a, "busy"))
        index.add([0], of: quiet, at: .zero)
        index.add(Array(0..<1_000), of: other, at: .zero)
        index.add(Array(0..<2_048), of: busy, at: .zero)
        #expect(!index.contains(1_023, of: busy) && index.contains(1_024, of: busy))
        for name in 0..<4 { index.add(Array(0..<600), of: key(RouterScene.a, "\(name)"), at: .zero) }
        #expect(index.count <= 2_500 && index.contains(0, of: other) && index.contains(0, of: quiet))
        for seconds in [10, 11] {
            index.expire(quiet, now: Timestamp.zero + .seconds(seconds))
            #expect(index.contains(0, of: quiet) == (seconds == 10))
        }
    }
}
